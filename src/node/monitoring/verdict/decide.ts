/** Decides a miner's verdict. It is never safe on missing or old evidence. */

import type { Severity } from '../../../domain/alarms.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { type RescueState, rescueAdvice } from '../../../domain/mode.ts';
import { COMPONENTS, type Dependencies } from '../../../domain/path.ts';
import { brokenBy, hostsOf, isAftermath, stoppedRoles } from '../alarms/faults.ts';
import { groupHeadline } from '../alarms/group.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import { FALLBACK_TEXTS, type Verdict } from './api.ts';
import { fallbackOf, handBackDoubt } from './fallback.ts';
import { isCoveredOutage } from './miner-software.ts';
import { allOf, type Check, doubtsIn } from './path/checks.ts';
import { type Doubt, type Evidence, type Unknown, unknown } from './path/evidence.ts';
import { MinerPath, WINNING } from './path/miner-path.ts';
import { isSubmitting, isUnfollowed, type Situation } from './path/situation.ts';
import { safeReason } from './safe-reason.ts';
import { costsOnlyShadow } from './shadow-faults.ts';
import { stakesOf } from './stakes.ts';
import { canProveAlone, deadCallerFaults, mayBeProvenElsewhere, wholePath } from './whole-path.ts';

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
	/** What each incident means for this miner, by id. Null while the path cannot tell whether a redundant member covers it. */
	readonly severities: ReadonlyMap<string, Severity | null>;
	/** The ids of the incidents that cost the miner whole proofs. */
	readonly stopping: ReadonlySet<string>;
	/** The power and the time left if only these incidents and their consequences were open. */
	stakesOf(ids: readonly string[]): Stakes;
	/** False for a miner without live sectors. */
	readonly hasStake: boolean;
	/** The evidence that the mesh lacks, unless the operator has chosen that or another alarm reports it. */
	readonly blindness: Unknown | undefined;
}

export type Stakes = Pick<Verdict, 'powerBytes' | 'epochsLeft' | 'leftMs'>;

type ById = ReadonlyMap<string, Incident>;

/** The operator has chosen these, or hears of them through another alarm. */
const KNOWN_DOUBTS: readonly Doubt[] = ['rehearsal-off', 'earlier-release', 'no-adapter', 'no-sectors'];
const UNCONFIRMED = unknown('unconfirmed', 'A check has failed.', 'Run `poster-node alerts`.');
const NO_STAKES = { powerBytes: null, epochsLeft: null, leftMs: null };

const isMemberFault = (incident: Incident): boolean => stoppedRoles(incident) !== undefined;
/** Proving goes on, so it has no power or time of its own. */
const risksNoPower = (incident: Incident): boolean => incident.component === 'debt';

/** A miss is no risk once the operator knows of it. After another system's miss, only a proof shows that it works. */
function isAcceptedLoss({ situation, miner, summary }: MinerPath, incident: Incident): boolean {
	if (!isAftermath(incident) || incident.silenced?.kind !== 'ack') return false;
	return isSubmitting(situation, miner) || !!summary?.deadlines.some((one) => one.provenPartitions > 0);
}

const traitsOf = ({ component }: Incident): Dependencies => (component === null ? {} : COMPONENTS[component]);

export function decide(situation: Situation, miner: ActorId, standing: Standing): Decision {
	const path = new MinerPath(situation, miner);
	const { incidents, summary } = path;
	const checks = wholePath(path, standing.fitsWithReserve);
	const whole = allOf(...checks);
	const byId = new Map(incidents.map((incident) => [incident.id, incident]));
	const { seen = [], unseen = [] } = Object.groupBy(faultsOf(path, whole, byId), (one) =>
		isUnseen(path, one, whole) ? 'unseen' : 'seen',
	);
	const handedBack = whole.state === 'passed' ? handBackDoubt(path) : undefined;
	const doubts = doubtsIn([ownDoubt(standing), unseenSectors(unseen), ...checks, handedBack]);
	// Other members ignore a node that is not in the roster, so its incidents describe only itself.
	const threats = standing.inRoster ? seen : [];
	const isSplit = threats.length > 0 && mayBeProvenElsewhere(path);
	const isStopped = threats.some((one) => stopsAll(path, one));
	// A fault that stops all proofs also stops some rehearsals, and their old evidence must not make other faults critical.
	// Nor must sectors that this member cannot see, because another member may see them.
	const isTested = isStopped || unseen.length > 0 || doubts.length === 0;
	const uncovered = [...threats, ...deadCallerFaults(path), ...doubts.flatMap((doubt) => doubt.incidents ?? [])];
	// A chain node's connection is on the path only if an adapter uses it. A check then names its fault.
	const blamed = checks.flatMap((check) => (check?.state === 'passed' ? [] : (check?.incidents ?? [])));
	const severityOf = (incident: Incident): Severity | null => {
		if (!canHarm(path, incident)) return 'warning';
		if (incident.component === 'connection' && blamed.includes(incident)) return 'critical';
		if (!isMemberFault(incident)) return incident.severity;
		return uncovered.includes(incident) ? 'critical' : isTested ? 'warning' : null;
	};
	const stopping = incidents.filter(
		(one) => (threats.includes(one) || one.component === 'deadline') && costsProofs(path, one, whole),
	);
	const lacksChain = uncovered.some((threat) => ['full-node', 'head'].includes(brokenBy(threat) ?? ''));
	const epoch = situation.epoch + (lacksChain && situation.epoch >= 0 ? standing.stalledEpochs : 0);
	const stakesWith = (faults: readonly Incident[]): Stakes => {
		const costly = faults.filter((fault) => !risksNoPower(fault) && !isCoveredOutage(path, fault));
		const isBroken = whole.state === 'failed' && costly.some((one) => whole.incidents.includes(one));
		const lost = costly.some((one) => stopsAll(path, one)) ? Infinity : isBroken ? whole.sectors : 0;
		return costly.length === 0 ? NO_STAKES : stakesOf(path, epoch, costly, lost);
	};
	const dangers = [...new Set([...threats, ...doubts.flatMap((one) => one.incidents ?? [])])];
	const stakesOfFaults = (ids: readonly string[]): Stakes => {
		const own = dangers.filter((one) => ids.includes(one.id) || ids.includes(faultOf(one, byId).id));
		// A miner's faulty sectors are one incident, which also counts the losses of other faults.
		return stakesWith(own.every(isAftermath) ? own : own.filter((one) => !isAftermath(one)));
	};
	const urgent = leadingFault(
		threats.filter((one) => faultOf(one, byId) === one),
		stopping,
		stakesOfFaults,
	);
	const ordered = [...new Set([...(urgent ? [urgent] : []), ...threats])];
	const causes = isSplit && !threats.some((one) => traitsOf(one).isOnChain) ? [] : ordered;
	const doubt = isSplit
		? splitDoubt(path, threats)
		: (doubts[0] ?? (path.isIndependent() ? undefined : standing.planDoubt));
	const evidence = doubt ?? (whole.state === 'failed' ? UNCONFIRMED : whole);
	const concluded = conclusion(path, causes[0], evidence, standing);
	const fallback = concluded.state === 'safe' ? undefined : fallbackOf(path, stopping);
	const verdict: Verdict = {
		miner: path.address,
		...concluded,
		...(fallback && { fallback, reason: `${concluded.reason} ${FALLBACK_TEXTS[fallback]}` }),
		...stakesOfFaults(ordered.slice(0, 1).map(({ id }) => id)),
		powerBytes: stakesWith(threats).powerBytes,
		...rescueOf(path, causes, stopping, standing),
		evidenceAgeMs: whole.state === 'passed' && doubts.length === 0 ? Math.round(whole.ageMs) : null,
		...(isUnfollowed(situation, miner) && { requestsOnly: true }),
		...(path.isIndependent() && { independent: true }),
		causes: causes.map(({ id }) => id),
		warnings: incidents.filter((incident) => !causes.includes(incident)).map(({ id }) => id),
	};
	return {
		verdict,
		severities: new Map(incidents.map((incident) => [incident.id, severityOf(incident)])),
		stopping: new Set(stopping.map(({ id }) => id)),
		stakesOf: stakesOfFaults,
		hasStake: summary?.live !== 0,
		blindness:
			// Some lost sectors must not hide that the mesh knows nothing about the others.
			(verdict.state === 'unknown' || (doubts.length > 0 && !isStopped && whole.state !== 'failed')) &&
			!isSplit &&
			!doubts.some((one) => one.incidents || KNOWN_DOUBTS.includes(one.doubt)) &&
			evidence.state === 'unknown'
				? evidence
				: undefined,
	};
}

/** False if the incident costs only the sectors that cannot be read, or only blocks. */
function costsProofs(path: MinerPath, incident: Incident, whole: Check): boolean {
	const { component, subject } = incident;
	if (isMemberFault(incident)) {
		if (whole.state !== 'failed' || component === 'winning-adapter' || subject === WINNING) return false;
		const isWhole = component === 'link' || (whole.sectors === Infinity && !isStorageFault(path, incident));
		return isWhole && whole.incidents.includes(incident);
	}
	// The plan of a broken path only repeats that.
	if (component === 'plan') return whole.state !== 'failed';
	return stopsAll(path, incident) || component === 'message' || component === 'deadline';
}

/** The mesh can send what the other system will not, if nothing else is wrong. Only the operator changes a mode. */
function rescueOf(
	path: MinerPath,
	causes: readonly Incident[],
	stopping: readonly Incident[],
	{ fitsWithReserve }: Standing,
): Pick<Verdict, 'rescue'> {
	const { situation, miner, address } = path;
	const hasAdapter = ({ component, node }: Incident): boolean =>
		component === 'member' &&
		path.callers().some(({ adapters }) => adapters.some(({ member }) => member.name === node));
	const isCallers = (one: Incident): boolean =>
		!risksNoPower(one) &&
		!isAftermath(one) &&
		(hasAdapter(one) || stopping.includes(one) || one.graceEpochs !== undefined);
	if (isSubmitting(situation, miner) || !causes.some(isCallers) || !canProveAlone(path, fitsWithReserve)) return {};
	// A mesh that is too slow for the requests or its shadow proofs is also too slow on its own.
	const misfits = path.incidents.filter(({ component }) => component === 'plan');
	if (misfits.some((one) => stopping.includes(one) || costsOnlyShadow(path, one))) return {};
	const hasSender = situation.hasSender(miner);
	// Without a sender of its own, the mesh would meet the same shortfall. Only a shortfall has an error code.
	const isShortfall = ({ component, error }: Incident): boolean => component === 'caller-sender' && error !== undefined;
	if (causes.some((one) => one.component === 'capacity' || (isShortfall(one) && !hasSender))) return {};
	const state = { hasSender, ...openProofs(path) };
	return { rescue: { ...state, advice: rescueAdvice(address, state) } };
}

function openProofs({ situation, miner, summary }: MinerPath): Pick<RescueState, 'proofs'> {
	const open = summary?.deadlines[summary.currentDeadline];
	if (open === undefined || open.provenPartitions >= open.duePartitions) return {};
	const due = open.duePartitions;
	return { proofs: { ready: Math.min(due, situation.proofsMade(miner, open.close)), due } };
}

function conclusion(
	path: MinerPath,
	root: Incident | undefined,
	evidence: Evidence,
	standing: Standing,
): Pick<Verdict, 'state' | 'cause' | 'reason' | 'advice' | 'awaitsRequest'> {
	if (root !== undefined)
		return { state: 'at-risk', cause: root.code, reason: `${groupHeadline(root, path.incidents)}.`, advice: root.fix };
	if (evidence.state === 'unknown')
		return { state: 'unknown', cause: evidence.doubt, reason: evidence.reason, advice: evidence.advice };
	return {
		state: 'safe',
		cause: null,
		advice: null,
		...safeReason(path, canProve(path, standing), standing.fitsWithReserve),
	};
}

/** A safe verdict implies this, unless the miner proves without the mesh. */
function canProve(path: MinerPath, { planDoubt, fitsWithReserve }: Standing): boolean {
	return !path.isIndependent() || (planDoubt === undefined && canProveAlone(path, fitsWithReserve));
}

/** Nothing harms a miner without live sectors, and the mesh's sender and its own proofs matter only while it sends. */
function canHarm(path: MinerPath, incident: Incident): boolean {
	if (costsOnlyShadow(path, incident)) return false;
	const { situation, miner, summary } = path;
	// A late deadline costs power, whoever sends its proof.
	const isForSender = traitsOf(incident).isForSender && incident.code !== 'deadline-at-risk';
	// A mesh that sends needs no adapter to take WindowPoSt requests.
	const isForCaller = incident.component === 'capacity' && incident.code === 'adapter-disconnected';
	return summary?.live !== 0 && !(isSubmitting(situation, miner) ? isForCaller : isForSender);
}

/** The incidents that break the path, and the critical ones of the miner's stages. Their causes come first. */
function faultsOf(path: MinerPath, whole: Check, all: ById): readonly Incident[] {
	const critical = path.incidents
		.filter(
			(incident) => incident.severity === 'critical' && !isMemberFault(incident) && !isAcceptedLoss(path, incident),
		)
		// In active mode the miner software only mines blocks. In standby it also declares the recoveries.
		.filter((incident) => !isCoveredOutage(path, incident) || path.situation.modeOf(path.miner) === 'standby')
		// A block that was lost says nothing about the next deadline.
		.filter((incident) => incident.component !== 'block');
	const threats = [...(whole.state === 'failed' ? whole.incidents : []), ...critical]
		.filter((one) => canHarm(path, one))
		.sort((a, b) => urgencyOf(b) - urgencyOf(a));
	// The cause of a past loss is a threat only if it endangers more.
	const roots = threats
		.filter((one) => !isAftermath(one))
		.map((incident) => all.get(incident.causedBy ?? '') ?? incident);
	return [...new Set([...roots.filter((root) => !costsOnlyShadow(path, root)), ...threats])];
}

/**
 * True if the fault may only hide sectors from the mesh. The provers may reach a member to which a chain node cannot
 * connect. A caller that reads the disks itself needs neither their node's worker nor its storage role.
 */
function isUnseen(path: MinerPath, incident: Incident, whole: Check): boolean {
	// The cause may be listed under another miner of the same node.
	const root = path.situation.incidents.find(({ id }) => id === incident.causedBy) ?? incident;
	if (incident !== root && !['sectors', 'plan', 'read', 'path'].includes(incident.component ?? '')) return false;
	const { component, node } = root;
	if (isChainNodeLinkFault(path, root, whole) || mayHaveHiddenCopy(path, root)) return true;
	if (!(path.isReadByCaller() || path.isIndependent()) || node === undefined) return false;
	const hasRole = path.members('storage').some(({ name }) => hostsOf(root).includes(name));
	return component === 'reader' || (!hasRole && (component === 'sectors' || component === 'path'));
}

/** A chain node that also proves reports its broken connection as a prover's link, which the miner may not need. */
function isChainNodeLinkFault(path: MinerPath, fault: Incident, whole: Check): boolean {
	if (fault.component !== 'link') return fault.component === 'connection';
	const isOnlyReader = !path.isReadByCaller() && path.members('prover').every(({ name }) => fault.nodes.includes(name));
	const isNeeded = isOnlyReader || (whole.state === 'failed' && whole.incidents.includes(fault));
	return (
		!isNeeded && path.incidents.some(({ component, causedBy }) => component === 'connection' && causedBy === fault.id)
	);
}

/** True for a fault of one storage node while a chain node cannot see the copies on another. */
function mayHaveHiddenCopy(path: MinerPath, fault: Incident): boolean {
	const hidesOther = ({ component, node }: Incident): boolean =>
		component === 'connection' &&
		path.members('storage').some(({ name }) => name === node && !hostsOf(fault).includes(name));
	return (fault.component === 'sectors' || isStorageFault(path, fault)) && path.incidents.some(hidesOther);
}

function isStorageFault(path: MinerPath, { component, node }: Incident): boolean {
	if (component !== 'member') return component === 'path' || component === 'reader';
	return path.members('storage').some(({ name, roles }) => name === node && roles.length === 1);
}

function unseenSectors(incidents: readonly Incident[]): Unknown | undefined {
	const [cause] = incidents;
	return cause && { ...unknown('state-unread', `${headline(cause)}.`, cause.fix), incidents };
}

function splitDoubt({ address }: MinerPath, [root]: readonly Incident[]): Unknown {
	const reason = `The members that this node cannot reach have every role that ${address} needs. They are down, or they prove it behind a broken link.`;
	return unknown('member-absent', reason, root?.fix);
}

function ownDoubt({ inRoster, synced }: Standing): Unknown | undefined {
	if (!inRoster) {
		const reason = 'This node is not in the roster, so the other members ignore it.';
		return unknown('not-synced', reason, 'Ask a member. `poster-node doctor` prints the command that adds this node.');
	}
	const advice = 'If this lasts, run `poster-node doctor`.';
	return synced ? undefined : unknown('not-synced', 'This node is still syncing with the other members.', advice);
}

/** The incident whose repair ends this one. A cause with the same code is only a similar fault elsewhere. */
function faultOf(incident: Incident, all: ById): Incident {
	const cause = all.get(incident.causedBy ?? '');
	return cause === undefined || cause.code === incident.code ? incident : cause;
}

/** Among the new faults, one that stops whole proofs comes first, and then the one with the least time left. */
function leadingFault(
	faults: readonly Incident[],
	stopping: readonly Incident[],
	stakes: Decision['stakesOf'],
): Incident | undefined {
	const fresh = faults.filter((one) => urgencyOf(one) > 1);
	const stoppers = fresh.filter((one) => brokenBy(one) !== null && stopping.includes(one));
	return (stoppers.length > 0 ? stoppers : fresh)
		.map((fault) => ({ fault, left: stakes([fault.id]).epochsLeft ?? Number.MAX_VALUE }))
		.sort((a, b) => a.left - b.left)[0]?.fault;
}

/** Lost sectors and fee debt can last for days, and must not hide a new fault. */
function urgencyOf(incident: Incident): number {
	if (risksNoPower(incident) || isAftermath(incident)) return 0;
	if (incident.silenced) return 1;
	return brokenBy(incident) !== null ? 4 : incident.component === 'sectors' ? 2 : 3;
}

function stopsAll(path: MinerPath, incident: Incident): boolean {
	return brokenBy(incident) !== null && !isMemberFault(incident) && !isCoveredOutage(path, incident);
}
