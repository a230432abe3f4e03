/** Decides a miner's verdict. It is never safe on missing or old evidence. */

import type { Severity } from '../../../domain/alarms.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { brokenBy, componentOf, isAftermath, minersOf, stoppedRoles } from '../alarms/faults.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { MinerSummary } from '../observations/sectors/api.ts';
import type { Verdict } from './api.ts';
import { allOf, type Check, type Doubt, type Unknown, unknown } from './path/checks.ts';
import { MinerPath } from './path/miner-path.ts';
import { isSubmitting, isUnfollowed, type Situation } from './path/situation.ts';
import { provesOnRequest, wholePath } from './whole-path.ts';

export interface Standing {
	readonly inRoster: boolean;
	readonly synced: boolean;
	/** Why the miner's plan gives no assurance. Undefined if it fits. */
	readonly planDoubt: Unknown | undefined;
	/** The epochs that have passed since this node last saw a new one. */
	readonly stalledEpochs: number;
	/** The plan fits, but only with a reserve slot. */
	readonly fitsWithReserve: boolean;
}

export interface Decision {
	readonly verdict: Verdict;
	/** The faults of single members, by incident id. Null while the path cannot tell whether they are covered. */
	readonly severities: ReadonlyMap<string, Severity | null>;
	/** The verdict is unknown, and the operator has not chosen that. */
	readonly isBlind: boolean;
}

type ById = ReadonlyMap<string, Incident>;

/** The operator has chosen these, or hears of them through another alarm. */
const KNOWN_DOUBTS: readonly Doubt[] = ['rehearsal-off', 'earlier-release', 'no-adapter', 'no-sectors'];
const ON_RESERVE = ' The deadlines fit only with a reserve slot.';

const isMemberFault = (incident: Incident): boolean => stoppedRoles(incident) !== undefined;
/** Proving goes on, so it has no power or time of its own. */
const sparesPower = (incident: Incident): boolean => componentOf(incident) === 'debt';

export function decide(situation: Situation, miner: ActorId, standing: Standing): Decision {
	const path = new MinerPath(situation, miner);
	const { incidents, summary } = path;
	const checks = [...ownChecks(standing), ...wholePath(path, standing.fitsWithReserve)];
	const whole = allOf(checks);
	const broken = whole.state === 'failed' ? whole.incidents : [];
	const byId = new Map(incidents.map((incident) => [incident.id, incident]));
	const critical = incidents
		.filter((incident) => incident.severity === 'critical' && !isMemberFault(incident))
		// A block that was lost says nothing about the next deadline.
		.filter((incident) => componentOf(incident) !== 'block')
		.sort((a, b) => urgencyOf(b, byId) - urgencyOf(a, byId));
	// Other members ignore a node that is not in the roster, so its incidents describe only itself.
	const causes = standing.inRoster ? withRoots([...broken, ...critical], byId) : [];
	const isStopped = causes.some((cause) => stopsAll(cause, byId));
	// A fault that stops all proofs also stops some rehearsals, and their old evidence must not make other faults critical.
	const isTested = isStopped || checks.every(({ state }) => state !== 'unknown');
	const uncovered = [...causes, ...checks.flatMap((check) => (check.state === 'unknown' && check.incidents) || [])];
	const severities = new Map(
		incidents
			.filter(isMemberFault)
			.map((fault) => [fault.id, uncovered.includes(fault) ? 'critical' : isTested ? 'warning' : null] as const),
	);
	const safe: Verdict = {
		miner: path.address,
		state: 'safe',
		cause: null,
		reason: safeReason(path) + untestedCallers(path) + (standing.fitsWithReserve ? ON_RESERVE : ''),
		advice: null,
		powerBytes: null,
		epochsLeft: null,
		leftMs: null,
		evidenceAgeMs: whole.state === 'passed' ? Math.round(whole.ageMs) : null,
		...(isUnfollowed(situation, miner) && { requestsOnly: true }),
		causes: causes.map(({ id }) => id),
		warnings: incidents.filter((incident) => !causes.includes(incident)).map(({ id }) => id),
	};
	const [root] = causes;
	if (root !== undefined) {
		const lost = isStopped ? Infinity : whole.state === 'failed' ? whole.sectors : 0;
		const costly = causes.filter((cause) => !sparesPower(cause));
		const lacksChain = causes.some((cause) => ['full-node', 'head'].includes(brokenBy(cause) ?? ''));
		const epoch = situation.epoch + (lacksChain && situation.epoch >= 0 ? standing.stalledEpochs : 0);
		const stakes = costly.length === 0 ? {} : stakesOf({ ...situation, epoch }, summary, costly, lost);
		const named = { cause: root.code, reason: `${headline(root)}.`, advice: root.fix };
		return { verdict: { ...safe, state: 'at-risk', ...named, ...stakes }, severities, isBlind: false };
	}
	const doubts = checks.filter((check) => check.state === 'unknown');
	const first = doubts.length > 0 ? (allOf(doubts) as Unknown) : standing.planDoubt;
	if (first === undefined) return { verdict: safe, severities, isBlind: false };
	const { doubt: cause, reason, advice } = first;
	const isBlind = !doubts.some(({ doubt }) => KNOWN_DOUBTS.includes(doubt));
	return { verdict: { ...safe, state: 'unknown', cause, reason, advice }, severities, isBlind };
}

function ownChecks({ inRoster, synced }: Standing): readonly Check[] {
	if (!inRoster) {
		const reason = 'This node is not in the roster, so the other members ignore it.';
		return [unknown('not-synced', reason, 'Ask a member, or add this node with `poster-node roster invite`.')];
	}
	const advice = 'If this lasts, run `poster-node doctor`.';
	return synced ? [] : [unknown('not-synced', 'This node is still syncing with the other members.', advice)];
}

/** Faulty sectors and fee debt can last for days, and must not hide a new fault. */
function urgencyOf(incident: Incident, all: ById): number {
	if (stopsAll(incident, all)) return 1;
	return sparesPower(incident) || isAftermath(incident) ? -1 : 0;
}

/** A consequence has the stakes of its cause, if that is among the miner's incidents. */
function stopsAll(incident: Incident, all: ById): boolean {
	return brokenBy(incident) !== null && !isMemberFault(incident) && !all.has(incident.causedBy ?? '');
}

/** Puts the incidents that explain the others first. */
function withRoots(incidents: readonly Incident[], all: ById): readonly Incident[] {
	const roots = incidents.map((incident) => all.get(incident.causedBy ?? '') ?? incident);
	return [...new Set([...roots, ...incidents])];
}

function untestedCallers(path: MinerPath): string {
	const isUntested = path.callers().some((caller) => caller.isUntested && caller.needsWindow);
	return isUntested ? " Curio has sent no request since its adapter started, so Curio's own setup is untested." : '';
}

function safeReason(path: MinerPath): string {
	const { situation, miner } = path;
	if (isSubmitting(situation, miner)) return 'Every sector has a tested path from its storage to the chain.';
	if (isUnfollowed(situation, miner))
		return 'The mesh can prove on request. Without a chain node it cannot see the deadlines or the power.';
	if (path.members('storage').length === 0)
		return 'The mesh can prove on request. Your other system reads the sectors and submits.';
	return `The mesh can prove every sector${provesOnRequest(path) ? ' on request' : ''}. Your other system submits.`;
}

/** The most power and the least time that any cause reports. A broken path loses the next deadline that is due. */
function stakesOf(
	{ epoch, epochMs }: Situation,
	summary: MinerSummary | undefined,
	causes: readonly Incident[],
	lostSectors: number,
): Pick<Verdict, 'powerBytes' | 'epochsLeft' | 'leftMs'> {
	// The figures of an incident that several miners share are not this miner's.
	const own = causes.filter((cause) => minersOf(cause)?.length === 1);
	const powers = own.flatMap(({ powerBytes }) => powerBytes ?? []);
	const times = own.flatMap(({ epochsLeft }) => epochsLeft ?? []);
	if (summary !== undefined && epoch >= 0) {
		const { miner, deadlines, sectorSize, provingPeriod } = summary;
		const subjects = new Set(causes.map(({ subject }) => subject));
		const named = deadlines.filter(({ index }) => subjects.has(`${miner} deadline ${index}`));
		const isWhole = lostSectors === Infinity || (powers.length === 0 && named.length === 0 && lostSectors === 0);
		const affected = isWhole ? deadlines : named;
		const due = affected.reduce((sum, { live, faulty, recovering }) => sum + live - faulty + recovering, 0);
		powers.push(Math.max(due, isWhole ? 0 : lostSectors) * sectorSize);
		const open = times.length === 0 && affected.length === 0 ? deadlines : affected;
		for (const { close, duePartitions, provenPartitions } of open.filter((one) => one.duePartitions > 0)) {
			const isPast = close <= epoch || provenPartitions >= duePartitions;
			times.push(close + (isPast ? provingPeriod : 0) - epoch);
		}
	}
	const epochsLeft = times.length === 0 ? null : Math.max(0, Math.min(...times));
	return {
		powerBytes: Math.max(0, ...powers) || null,
		epochsLeft,
		leftMs: epochsLeft === null ? null : epochsLeft * epochMs,
	};
}
