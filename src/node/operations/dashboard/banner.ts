/** Sums up the miners' verdicts for the top of the page. */
import { countOf } from '../../../domain/text.ts';
import type { Incident } from '../../monitoring/alerts/incident.ts';
import type { Verdict } from '../../monitoring/verdict/api.ts';

export interface Banner {
	readonly level: 'ok' | 'warning' | 'critical' | 'unknown';
	readonly title: string;
	readonly reason: string;
}

export function bannerOf(all: readonly Verdict[], incidents: readonly Incident[]): Banner {
	// A miner without sectors has no power that could be in doubt.
	const verdicts = all.filter(({ cause }) => cause !== 'no-sectors');
	const reasonOf = ({ miner, reason }: Verdict): string => (all.length > 1 ? `${miner}: ${reason}` : reason);
	const atRisk = verdicts.find(({ state }) => state === 'at-risk');
	if (atRisk !== undefined) return { level: 'critical', title: 'Your power is at risk', reason: reasonOf(atRisk) };
	const unknown = verdicts.find(({ state }) => state === 'unknown');
	if (unknown !== undefined)
		return { level: 'unknown', title: 'Your power is not confirmed safe', reason: reasonOf(unknown) };
	const [first] = verdicts;
	if (first === undefined) return { level: 'unknown', title: 'Nothing to prove', reason: 'No miner has live sectors.' };
	const warnings = incidents.filter(({ causedBy }) => causedBy === undefined).length;
	if (warnings > 0) {
		const reason = `${countOf(warnings, 'warning')} ${warnings === 1 ? 'needs' : 'need'} your attention.`;
		return { level: 'warning', title: 'Your power is safe for now', reason };
	}
	const isAlike = verdicts.every(({ reason }) => reason === first.reason);
	return {
		level: 'ok',
		title: 'Your power is safe',
		reason: isAlike ? first.reason : 'Every miner has a tested path.',
	};
}
