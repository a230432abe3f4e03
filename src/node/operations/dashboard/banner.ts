/** Sums up the miners' verdicts for the top of the page. */

import { countOf } from '../../../text/format.ts';
import { minersText } from '../../../text/lists.ts';
import { groupsOf, leadOf, severityOf } from '../../monitoring/alarms/group.ts';
import { headline, type Incident } from '../../monitoring/alarms/incident.ts';
import { isAboutPastLoss, jointRescueAdvice, type Verdict } from '../../monitoring/verdict/api.ts';

export interface Banner {
	readonly level: 'ok' | 'warning' | 'critical' | 'unknown';
	readonly title: string;
	readonly reason: string;
	/** The total power at stake of the miners with the worst verdict, if it is known. */
	readonly powerBytes?: number;
	/** The least time that one of them has left for a repair. */
	readonly leftMs?: number;
	readonly leftFor?: string;
	/** The id of the incident that `reason` describes, if the most pressing one may be another. */
	readonly incident?: string | undefined;
}

const POWER_TITLES = {
	critical: 'Your power is at risk',
	unknown: 'Your power is not confirmed safe',
	warning: 'Your power is safe for now',
	ok: 'Your power is safe',
};
/** Without a chain node, or before Curio's first request, the mesh knows only whether it could answer a request. */
const REQUEST_TITLES = {
	critical: 'The mesh is not ready for requests',
	unknown: 'The mesh is not confirmed ready for requests',
	warning: 'The mesh is ready for requests, with warnings',
	ok: 'The mesh is ready for requests',
};

/**
 * Shows the first that applies: miners at risk, miners whose verdict is unknown, a critical alarm that does not
 * threaten the next deadline, warnings, or that all is well.
 */
export function bannerOf(all: readonly Verdict[], incidents: readonly Incident[]): Banner {
	// A miner without sectors has no power that could be in doubt.
	const verdicts = all.filter(({ cause }) => cause !== 'no-sectors');
	const atRisk = verdicts.filter(({ state }) => state === 'at-risk');
	const worst = atRisk.length > 0 ? atRisk : verdicts.filter(({ state }) => state === 'unknown');
	// Whether the title can speak only of being ready for requests, and not of power.
	const isAboutRequests = all.some((one) => one.requestsOnly || (one.awaitsRequest && worst.length === 0));
	const titles = isAboutRequests ? REQUEST_TITLES : POWER_TITLES;
	const banner = (level: Banner['level'], reason: string): Banner => ({ level, title: titles[level], reason });
	if (worst.length > 0) {
		const urgent = worst.reduce((a, b) => ((b.leftMs ?? Infinity) < (a.leftMs ?? Infinity) ? b : a));
		const cause = all.length > 1 ? fleetReason(urgent, worst) : urgent.reason;
		const reason = [cause, jointRescueAdvice(worst) ?? []].flat().join(' ');
		const level = atRisk.length > 0 ? 'critical' : 'unknown';
		return { ...banner(level, reason), ...stakesOf(worst, urgent), incident: urgent.causes[0] };
	}
	const [first] = verdicts;
	if (first === undefined) return { level: 'unknown', title: 'Nothing to prove', reason: 'No miner has live sectors.' };
	const groups = groupsOf(incidents);
	const critical = groups.find((group) => severityOf(group) === 'critical');
	if (critical !== undefined) {
		const reason = `${headline(leadOf(critical))}. This does not threaten the next deadline.`;
		return { level: 'warning', title: `${titles.ok}, but an alarm is critical`, reason, incident: critical.cause.id };
	}
	const losses = incidents.filter(({ component }) => component === 'power');
	if (groups.length > 0) return { ...banner('warning', warningsText(groups.length, losses)), incident: losses[0]?.id };
	const hasOneReason = verdicts.every(({ reason }) => reason === first.reason);
	return banner('ok', hasOneReason ? first.reason : 'The mesh can prove every miner.');
}

/** Counts the warnings. If some are about lost power, it describes the first, and names the miners of the others. */
function warningsText(count: number, [firstLoss, ...otherLosses]: readonly Incident[]): string {
	const summary = `${countOf(count, 'warning')} ${count === 1 ? 'needs' : 'need'} your attention.`;
	const otherMiners = otherLosses.flatMap(({ miners = [] }) => miners);
	const more = otherLosses.length > 0 && `Sectors of ${minersText(otherMiners)} are faulty too.`;
	return [summary, firstLoss?.detail, more].filter(Boolean).join(' ');
}

/** Adds to one verdict's reason which miners share it, and which have another. */
function fleetReason({ reason }: Verdict, verdicts: readonly Verdict[]): string {
	const { same = [], other } = Object.groupBy(verdicts, (one) => (one.reason === reason ? 'same' : 'other'));
	const names = (group: readonly Verdict[]): string => minersText(group.map(({ miner }) => miner));
	const rest = other === undefined ? '' : ` Another cause affects ${names(other)}.`;
	return `${reason} This affects ${names(same)}.${rest}`;
}

/** What the time left is for. */
export function leftFor(verdict: Verdict): string {
	return isAboutPastLoss(verdict) ? 'to declare a recovery' : 'to repair it';
}

function stakesOf(verdicts: readonly Verdict[], urgent: Verdict): Pick<Banner, 'powerBytes' | 'leftMs' | 'leftFor'> {
	const powerBytes = verdicts.reduce((sum, one) => sum + (one.powerBytes ?? 0), 0);
	const { leftMs } = urgent;
	return { ...(powerBytes > 0 && { powerBytes }), ...(leftMs !== null && { leftMs, leftFor: leftFor(urgent) }) };
}
