/**
 * Decides one miner's verdict from a snapshot of the mesh. A threat is an incident that can cost the miner power, and
 * a doubt is a lack of evidence. With a threat the miner is at risk. Otherwise it is unknown if there is a doubt, and
 * safe if there is none.
 *
 * judge.ts calls `decide` for each miner. It works in three steps:
 *
 * 1. `assess` checks the miner's path, which is every part that its proofs need, and finds the threats and doubts.
 * 2. `decide` ranks the threats, and works out the power at stake, the time left and a possible rescue. That is a
 *    command that lets the mesh send a proof which the miner software will miss.
 * 3. `conclusion` chooses the state and its text, and `severitiesOf` rates each incident for this miner.
 *
 * Invariant: "safe" needs a fresh pass for every part that the miner depends on, and "at risk" always names an
 * incident. The mere absence of alarms proves nothing.
 *
 * Example: f01000 is active, and either of its two provers is fast enough alone.
 * - prover-1 dies. prover-2 has passed its rehearsal, so the miner stays safe, and `member-down` is a warning.
 * - prover-2 stops answering too. It has no alarm yet, so the verdict is unknown (`member-absent`).
 * - Its alarm is raised. The miner is at risk, and both alarms are critical.
 */

import type { ActorId } from '../../../domain/ids.ts';
import type { Severity } from '../../../domain/monitoring/alarms.ts';
import { dependenciesOf } from '../alarms/causes.ts';
import { brokenBy, outlastsCause } from '../alarms/faults.ts';
import { groupHeadline } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import { FALLBACK_TEXTS, STANDBY_TEXT, type Verdict } from './api.ts';
import { deadSoftwareFaults } from './attached-checks.ts';
import { fallbackOf, handBackDoubt } from './fallback.ts';
import { hiddenSectorsDoubt, mayOnlyHideSectors } from './hidden-sectors.ts';
import { isCoveredOutage } from './miner-software.ts';
import { allOf, type Check, doubtsIn } from './path/checks.ts';
import { type Doubt, type Evidence, type Unknown, unknown } from './path/evidence.ts';
import { MinerPath } from './path/miner-path.ts';
import { isUnfollowed, type Situation } from './path/situation.ts';
import { rescueOf } from './rescue.ts';
import { safeReason } from './safe-reason.ts';
import { senderRefusal } from './signers.ts';
import { type Stakes, stakesOf } from './stakes.ts';
import {
	canHarm,
	costsProofs,
	findThreats,
	type IncidentsById,
	isMemberFault,
	leadingFault,
	risksNoPower,
	rootCauseOf,
	slowsProvers,
	stopsAll,
} from './threats.ts';
import { canProveAlone, mayBeProvenElsewhere, wholePath } from './whole-path.ts';

/** What the snapshot does not show: the state of this node, and the result of the miner's plan. */
export interface DecisionContext {
	/** False if the roster does not list this node. */
	readonly inRoster: boolean;
	/** False until this node has caught up with the other members. */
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
	/** Each incident's severity for this miner, by id. Null while it is unknown whether another member covers it. */
	readonly severities: ReadonlyMap<string, Severity | null>;
	/** The ids of the incidents that cost the miner whole proofs. */
	readonly stopping: ReadonlySet<string>;
	/** The ids of those that the miner's provers depend on, whether or not that costs power. */
	readonly slowing: ReadonlySet<string>;
	/** The power and the time left if only these incidents and their consequences were open. */
	stakesOf(ids: readonly string[]): Stakes;
	/** False for a miner without live sectors. */
	readonly hasStake: boolean;
	/** The doubt that raises `verdict-unknown` if it lasts. Undefined if there is none that the operator must hear of. */
	readonly missingEvidence: Unknown | undefined;
}

/** What the checks and the incidents say about a miner. */
interface Assessment {
	readonly path: MinerPath;
	/** One check for each part that the miner needs. */
	readonly checks: readonly (Check | undefined)[];
	/** The combination of all those checks. */
	readonly pathCheck: Check;
	readonly byId: IncidentsById;
	readonly threats: readonly Incident[];
	/** The faults that may only hide sectors from the mesh. They count as a doubt, and not as threats. */
	readonly hiding: readonly Incident[];
	/** In the order of `DOUBTS`. */
	readonly doubts: readonly Unknown[];
	/** There are threats, but the unreachable members may be proving the miner behind a network split. */
	readonly isSplit: boolean;
	/** A threat stops all the miner's proofs, whichever members work. */
	readonly stopsAllProofs: boolean;
	/** All that may cost power: the threats, and the incidents behind the doubts. */
	readonly dangers: readonly Incident[];
	/** The faults that no other member is known to make up for: the dangers, and miner software that does not answer. */
	readonly uncovered: readonly Incident[];
}

/** These doubts raise no `verdict-unknown`: the operator has chosen that state, or gets another alarm for it. */
const EXPECTED_DOUBTS: readonly Doubt[] = ['rehearsal-off', 'no-adapter', 'no-sectors'];
const UNCONFIRMED = unknown('unconfirmed', 'A check has failed.', 'Run `poster-node alerts`.');

export function decide(situation: Situation, miner: ActorId, context: DecisionContext): Decision {
	const path = new MinerPath(situation, miner);
	const assessment = assess(path, context);
	const { pathCheck, byId, threats, doubts, isSplit } = assessment;

	// A late or missed deadline costs whole proofs, even if it is no threat, as when the operator has accepted the loss.
	const candidates = path.incidents.filter((one) => threats.includes(one) || one.component === 'deadline');
	const stopping = candidates.filter((one) => costsProofs(path, one, pathCheck));
	// During a network split, the other side may be proving the miner. Our threats then do not count, unless the chain
	// itself shows one of them.
	const mayBeSafeElsewhere = isSplit && !threats.some((one) => dependenciesOf(one).isOnChain);
	const rescue = rescueOf(path, mayBeSafeElsewhere ? [] : threats, stopping, context.fitsWithReserve);
	const epoch = estimatedEpoch(assessment, context);
	const stakesOfIds = (ids: readonly string[]): Stakes =>
		stakesOf(path, pathCheck, epoch, withConsequences(assessment, ids), rescue !== undefined);

	// The verdict names one fault. It must be one that the operator can repair, such as a dead disk, and not a
	// consequence, such as its unreadable sectors.
	const roots = threats.filter((one) => rootCauseOf(one, byId) === one);
	const leading = leadingFault(roots, stopping, ({ id }) => stakesOfIds([id]).epochsLeft);
	const rankedThreats = [...new Set(leading ? [leading, ...threats] : threats)];
	const causes = mayBeSafeElsewhere ? [] : rankedThreats;

	const evidence = evidenceOf(assessment, context);
	const concluded = conclusion(path, causes, evidence, context);
	// If lotus-miner's own prover or the mesh's standby steps in, the reason gets a sentence about that.
	const fallback = concluded.state === 'safe' ? undefined : fallbackOf(path, stopping);
	const standbyCovers = isCoveredByStandby(assessment, evidence);
	const verdict: Verdict = {
		miner: path.address,
		...concluded,
		...(fallback && { fallback, reason: `${concluded.reason} ${FALLBACK_TEXTS[fallback]}` }),
		...(standbyCovers && { standbyCovers, reason: `${concluded.reason} ${STANDBY_TEXT}` }),
		// The time left is that of the fault which the verdict names. The power is that of all threats together.
		...stakesOfIds(rankedThreats.slice(0, 1).map(({ id }) => id)),
		powerBytes: stakesOf(path, pathCheck, epoch, threats, false).powerBytes,
		...(rescue && { rescue }),
		...senderRefusal(path),
		evidenceAgeMs: pathCheck.state === 'passed' && doubts.length === 0 ? Math.round(pathCheck.ageMs) : null,
		...(isUnfollowed(situation, miner) && { requestsOnly: true }),
		...(path.isIndependent() && { independent: true }),
		causes: causes.map(({ id }) => id),
		warnings: path.incidents.filter((one) => !causes.includes(one) && !isUnusedStorage(path, one)).map(({ id }) => id),
	};
	return {
		verdict,
		severities: severitiesOf(assessment),
		stopping: new Set(stopping.map(({ id }) => id)),
		slowing: new Set(path.incidents.filter((one) => slowsProvers(path, one)).map(({ id }) => id)),
		stakesOf: stakesOfIds,
		hasStake: path.summary?.live !== 0,
		missingEvidence: doubtToReport(assessment, verdict, evidence),
	};
}

function assess(path: MinerPath, context: DecisionContext): Assessment {
	const checks = wholePath(path, context.fitsWithReserve);
	const pathCheck = allOf(...checks);
	const byId = new Map(path.incidents.map((incident) => [incident.id, incident]));
	const possibleThreats = findThreats(path, pathCheck, byId);
	const hiding = possibleThreats.filter((one) => mayOnlyHideSectors(path, one, pathCheck));
	const handedBack = pathCheck.state === 'passed' ? handBackDoubt(path) : undefined;
	const doubts = doubtsIn([membershipDoubt(context), hiddenSectorsDoubt(hiding), ...checks, handedBack]);
	// Other members ignore a node that is not in the roster, so its incidents describe only itself.
	const threats = context.inRoster ? possibleThreats.filter((one) => !hiding.includes(one)) : [];
	const isSplit = threats.length > 0 && mayBeProvenElsewhere(path);
	const stopsAllProofs = threats.some((one) => stopsAll(path, one));
	const dangers = [...new Set([...threats, ...doubts.flatMap((doubt) => doubt.incidents ?? [])])];
	const uncovered = [...dangers, ...deadSoftwareFaults(path)];
	return { path, checks, pathCheck, byId, threats, hiding, doubts, isSplit, stopsAllProofs, uncovered, dangers };
}

/** A member's fault is critical if nothing covers it, and a warning if the path works without that member. */
function severitiesOf({ path, checks, hiding, doubts, stopsAllProofs, uncovered }: Assessment): Decision['severities'] {
	// A fault is covered if another member does its work. While there are doubts, that member may not work either, so we
	// cannot tell. Two kinds of doubt say nothing against it, and must not keep a covered fault critical:
	// - A fault that stops all proofs also stops some rehearsals, whose evidence then gets old.
	// - Sectors that are hidden from this member may be visible to another.
	const isCoverKnown = stopsAllProofs || hiding.length > 0 || doubts.length === 0;
	const blamedByChecks = checks.flatMap((check) => (check?.state === 'passed' ? [] : (check?.incidents ?? [])));
	const severityOf = (incident: Incident): Severity | null => {
		// No spare makes up for a member that may ignore the mode.
		if (incident.code === 'member-outdated') return 'critical';
		if (!canHarm(path, incident)) return 'warning';
		// A chain node's connection matters for proofs only if an adapter uses it. A check then names its fault.
		if (incident.component === 'connection' && blamedByChecks.includes(incident)) return 'critical';
		if (!isMemberFault(incident)) return incident.severity;
		if (uncovered.includes(incident)) return 'critical';
		return isCoverKnown ? 'warning' : null;
	};
	return new Map(path.incidents.map((incident) => [incident.id, severityOf(incident)]));
}

/** The roster usually lets a storage node serve every miner. Its outage is no warning for those without sectors there. */
function isUnusedStorage({ situation, summary }: MinerPath, { code, node }: Incident): boolean {
	if (code !== 'member-down' || summary === undefined || summary.atRisk > 0) return false;
	const { roles = [] } = situation.members.find(({ name }) => name === node) ?? {};
	return roles.join() === 'storage' && !summary.paths.some((one) => one.node === node && one.sectors > 0);
}

/** Without a full node our epoch stops, but the chain goes on. The time left must then run down by the clock. */
function estimatedEpoch({ path, uncovered }: Assessment, { stalledEpochs }: DecisionContext): number {
	const { epoch } = path.situation;
	const lacksChain = uncovered.some((threat) => ['full-node', 'head'].includes(brokenBy(threat) ?? ''));
	return lacksChain && epoch >= 0 ? epoch + stalledEpochs : epoch;
}

/** The incidents with these ids and those that they cause, as far as they may cost power. */
function withConsequences({ dangers, byId }: Assessment, ids: readonly string[]): readonly Incident[] {
	const selected = dangers.filter((one) => ids.includes(one.id) || ids.includes(rootCauseOf(one, byId).id));
	// All faulty sectors of a miner are one incident, whatever caused them. It is left out beside an open fault,
	// because a new disk fault would otherwise show the power of an earlier loss.
	return selected.every(outlastsCause) ? selected : selected.filter((one) => !outlastsCause(one));
}

/** Decides between safe and unknown, for the case that no incident puts the miner at risk. */
function evidenceOf({ path, pathCheck, threats, doubts, isSplit }: Assessment, context: DecisionContext): Evidence {
	if (isSplit) return splitDoubt(path, threats);
	// The plan times the mesh's provers, so it does not matter for a miner that proves without them.
	const doubt = doubts[0] ?? (path.isIndependent() ? undefined : context.planDoubt);
	if (doubt !== undefined) return doubt;
	return pathCheck.state === 'failed' ? UNCONFIRMED : pathCheck;
}

/** True if the miner software is down or has left proofs to the mesh, and nothing endangers the mesh's own proofs. */
function isCoveredByStandby({ path, threats }: Assessment, evidence: Evidence): boolean {
	if (path.situation.modeOf(path.miner) !== 'standby' || evidence.state !== 'passed') return false;
	const open = threats.filter((one) => !outlastsCause(one) && !risksNoPower(one));
	if (open.length > 0) return open.every((one) => isCoveredOutage(path, one));
	return path.incidents.some(({ code }) => code === 'standby-sending');
}

/**
 * The doubt for `verdict-unknown`, which reports what no other alarm explains. For example, a prover's evidence has
 * expired without an alarm. A rehearsal that the operator has turned off is not reported.
 */
function doubtToReport(
	{ pathCheck, doubts, isSplit, stopsAllProofs }: Assessment,
	verdict: Verdict,
	evidence: Evidence,
): Unknown | undefined {
	// A few lost sectors make the verdict "at risk". That must not hide that the mesh knows nothing about the others.
	const isRestUnknown = doubts.length > 0 && !stopsAllProofs && pathCheck.state !== 'failed';
	if (verdict.state !== 'unknown' && !isRestUnknown) return undefined;
	const isExplained = (one: Unknown): boolean =>
		Boolean(one.incidents || one.isSlowRead) || EXPECTED_DOUBTS.includes(one.doubt);
	if (isSplit || doubts.some(isExplained)) return undefined;
	return evidence.state === 'unknown' ? evidence : undefined;
}

function conclusion(
	path: MinerPath,
	causes: readonly Incident[],
	evidence: Evidence,
	{ planDoubt, fitsWithReserve }: DecisionContext,
): Pick<Verdict, 'state' | 'cause' | 'reason' | 'advice' | 'awaitsRequest'> {
	const [root] = causes;
	if (root !== undefined)
		return { state: 'at-risk', cause: root.code, reason: `${groupHeadline(root, causes)}.`, advice: root.fix };
	if (evidence.state === 'unknown')
		return { state: 'unknown', cause: evidence.doubt, reason: evidence.reason, advice: evidence.advice };
	// A miner that proves without the mesh is safe whatever the mesh's provers do. Its reason may say that the mesh can
	// prove only after a check of those.
	const canProve = !path.isIndependent() || (planDoubt === undefined && canProveAlone(path, fitsWithReserve));
	return { state: 'safe', cause: null, advice: null, ...safeReason(path, canProve, fitsWithReserve) };
}

function splitDoubt({ address }: MinerPath, [root]: readonly Incident[]): Unknown {
	const reason = `The members that this node cannot reach have every role that ${address} needs. They are down, or they prove it behind a broken link.`;
	return unknown('member-absent', reason, root?.fix);
}

/** A node cannot judge any miner until it is a member and has caught up with the others. */
function membershipDoubt({ inRoster, synced }: DecisionContext): Unknown | undefined {
	if (!inRoster) {
		const reason = 'The other members refuse this node. It is not in their roster, or they have banned it.';
		const advice =
			'If you removed it, run `poster-node stop` here. Otherwise check `poster-node roster show` and `poster-node status` on another member.';
		return unknown('not-synced', reason, advice);
	}
	const advice = 'If this lasts, run `poster-node doctor`.';
	return synced ? undefined : unknown('not-synced', 'This node is still syncing with the other members.', advice);
}
