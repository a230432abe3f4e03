/** Sums up the miners' verdicts for the top of the page. */
import { minersText } from '../../../domain/miner-list.ts';
import { countOf } from '../../../domain/text.ts';
import type { Incident } from '../../monitoring/alarms/incident.ts';
import type { Verdict } from '../../monitoring/verdict/api.ts';

export interface Banner {
	readonly level: 'ok' | 'warning' | 'critical' | 'unknown';
	readonly title: string;
	readonly reason: string;
}

const POWER = {
	critical: 'Your power is at risk',
	unknown: 'Your power is not confirmed safe',
	warning: 'Your power is safe for now',
	ok: 'Your power is safe',
};
/** Without a chain node, the mesh knows only whether it could answer a request. */
const REQUESTS = {
	critical: 'The mesh is not ready for requests',
	unknown: 'The mesh is not confirmed ready for requests',
	warning: 'The mesh is ready for requests, with warnings',
	ok: 'The mesh is ready for requests',
};

export function bannerOf(all: readonly Verdict[], incidents: readonly Incident[]): Banner {
	const titles = all.some(({ requestsOnly }) => requestsOnly) ? REQUESTS : POWER;
	const banner = (level: Banner['level'], reason: string): Banner => ({
		level,
		title: titles[level],
		reason,
	});
	// A miner without sectors has no power that could be in doubt.
	const verdicts = all.filter(({ cause }) => cause !== 'no-sectors');
	const reasonOf = ({ reason }: Verdict): string => {
		const miners = verdicts.filter((one) => one.reason === reason).map(({ miner }) => miner);
		return all.length > 1 ? `${minersText(miners)}: ${reason}` : reason;
	};
	const atRisk = verdicts.find(({ state }) => state === 'at-risk');
	if (atRisk !== undefined) return banner('critical', reasonOf(atRisk));
	const unknown = verdicts.find(({ state }) => state === 'unknown');
	if (unknown !== undefined) return banner('unknown', reasonOf(unknown));
	const [first] = verdicts;
	if (first === undefined) return { level: 'unknown', title: 'Nothing to prove', reason: 'No miner has live sectors.' };
	const warnings = incidents.filter(({ causedBy }) => causedBy === undefined).length;
	if (warnings > 0) {
		const reason = `${countOf(warnings, 'warning')} ${warnings === 1 ? 'needs' : 'need'} your attention.`;
		return banner('warning', reason);
	}
	const isAlike = verdicts.every(({ reason }) => reason === first.reason);
	return banner('ok', isAlike ? first.reason : 'Every miner has a tested path.');
}
