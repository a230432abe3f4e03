/**
 * Finds the threats to a miner, which are the incidents that can cost it power, and ranks them.
 *
 * decide.ts calls `findThreats`, and then `leadingFault` for the one that the verdict names. The other functions
 * classify one incident. In all of them, `path` has the parts that the miner's proofs need, and `pathCheck` is the
 * combined check of those parts.
 *
 * Invariant: a past loss, fee debt or a silenced fault never leads the verdict while there is a new fault with
 * another cause. Large miners always have some faulty sectors, and those must not hide today's problem.
 *
 * Example: f01000 has critical alarms for 12 faulty sectors from this morning and for 300 unreadable sectors. Now its
 * only prover dies. All three are threats. The prover leads because it stops whole proofs, and the faulty sectors
 * come last.
 */

import { dependenciesOf } from '../alarms/causes.ts';
import { brokenBy, hostsOf, outlastsCause, stoppedRoles } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { isCoveredOutage } from './miner-software.ts';
import type { Check } from './path/checks.ts';
import { type MinerPath, WINNING } from './path/miner-path.ts';
import { isSubmitting } from './path/situation.ts';
import { costsOnlyShadow } from './shadow-faults.ts';

export type IncidentsById = ReadonlyMap<string, Incident>;

/** The ranks by which threats are sorted, highest first. */
const URGENCY = { broken: 4, other: 3, unreadableSectors: 2, silenced: 1, lasting: 0 } as const;

/** The incidents that break the path, and the critical ones of the miner itself. Their causes come first. */
export function findThreats(path: MinerPath, pathCheck: Check, byId: IncidentsById): readonly Incident[] {
	const critical = path.incidents.filter((incident) => isCriticalForMiner(path, incident));
	const breaking = pathCheck.state === 'failed' ? pathCheck.incidents : [];
	const threats = [...breaking, ...critical]
		.filter((one) => canHarm(path, one))
		.sort((a, b) => urgencyOf(b) - urgencyOf(a));
	// A cause ranks with the threat that it explains. The cause of a past loss is not added in this way, because it
	// may endanger nothing more.
	const roots = threats.filter((one) => !outlastsCause(one)).map((incident) => rootCauseOf(incident, byId));
	return [...new Set([...roots.filter((root) => !costsOnlyShadow(path, root)), ...threats])];
}

function isCriticalForMiner(path: MinerPath, incident: Incident): boolean {
	if (incident.severity !== 'critical') return false;
	// Another member may cover a member's fault, so the checks of the path decide about those.
	if (isMemberFault(incident)) return false;
	if (isAcceptedLoss(path, incident)) return false;
	// In active mode the miner software only mines blocks, so its outage costs no power. In standby mode it also
	// declares the recoveries.
	if (isCoveredOutage(path, incident) && path.situation.modeOf(path.miner) !== 'standby') return false;
	// A block that was lost says nothing about the next deadline.
	return incident.component !== 'block';
}

/**
 * A past loss stops being a threat once the operator has acknowledged it. If the miner software sends the proofs, it
 * must also have landed one, because nothing else shows that it works again.
 */
function isAcceptedLoss({ situation, miner, summary }: MinerPath, incident: Incident): boolean {
	if (!outlastsCause(incident) || incident.silenced?.kind !== 'ack') return false;
	return isSubmitting(situation, miner) || !!summary?.deadlines.some((one) => one.provenPartitions > 0);
}

/** False if the miner has no live sectors, or does not need the broken part in its present mode. */
export function canHarm(path: MinerPath, incident: Incident): boolean {
	if (costsOnlyShadow(path, incident)) return false;
	const { situation, miner, summary } = path;
	// The mesh's sender and its own proofs matter only while the mesh sends. But a late deadline costs power, whoever
	// sends its proof.
	const isForSender = dependenciesOf(incident).isForSender && incident.code !== 'deadline-at-risk';
	// A mesh that sends needs no adapter to take WindowPoSt requests.
	const isForSoftware = incident.component === 'capacity' && incident.code === 'adapter-disconnected';
	if (summary?.live === 0) return false;
	return isSubmitting(situation, miner) ? !isForSoftware : !isForSender;
}

/** True if the incident stops whole proofs. False if it costs only the unreadable sectors, or only blocks. */
export function costsProofs(path: MinerPath, incident: Incident, pathCheck: Check): boolean {
	const { component, subject } = incident;
	if (isMemberFault(incident)) {
		if (pathCheck.state !== 'failed') return false;
		const costsOnlyBlocks = component === 'winning-adapter' || subject === WINNING;
		if (costsOnlyBlocks) return false;
		if (!pathCheck.incidents.includes(incident)) return false;
		return component === 'link' || (pathCheck.sectors === Infinity && !isStorageFault(path, incident));
	}
	// A plan cannot fit while the path is broken. The broken part is then what stops the proofs.
	if (component === 'plan') return pathCheck.state !== 'failed';
	return stopsAll(path, incident) || component === 'message' || component === 'deadline';
}

/**
 * Picks the fault that the verdict names. A broken part that stops whole proofs comes first, and then the fault with
 * the least time left. Undefined if there are only silenced faults, past losses and fee debt.
 */
export function leadingFault(
	faults: readonly Incident[],
	stopping: readonly Incident[],
	epochsLeftFor: (fault: Incident) => number | null,
): Incident | undefined {
	const pressing = faults.filter((one) => urgencyOf(one) > URGENCY.silenced);
	const stoppers = pressing.filter((one) => brokenBy(one) !== null && stopping.includes(one));
	const candidates = stoppers.length > 0 ? stoppers : pressing;
	const timed = candidates.map((fault) => ({ fault, epochsLeft: epochsLeftFor(fault) ?? Number.MAX_VALUE }));
	return timed.sort((a, b) => a.epochsLeft - b.epochsLeft)[0]?.fault;
}

function urgencyOf(incident: Incident): number {
	// Lost power and fee debt can last for days.
	if (risksNoPower(incident) || outlastsCause(incident)) return URGENCY.lasting;
	if (incident.silenced) return URGENCY.silenced;
	if (brokenBy(incident) !== null) return URGENCY.broken;
	return incident.component === 'sectors' ? URGENCY.unreadableSectors : URGENCY.other;
}

/** The incident whose repair ends this one. */
export function rootCauseOf(incident: Incident, byId: IncidentsById): Incident {
	return byId.get(incident.causedBy ?? '') ?? incident;
}

/** True for a fault of one of the miner's provers or of their links, and for one that is no single member's. */
export function slowsProvers(path: MinerPath, incident: Incident): boolean {
	if (incident.component === 'sectors' || isStorageFault(path, incident)) return false;
	const members = incident.component === 'link' ? incident.nodes : hostsOf(incident);
	return !isMemberFault(incident) || path.members('prover').some(({ name }) => members.includes(name));
}

/**
 * True if it breaks something that all the miner's proofs need and that no member can replace, such as the sender.
 */
export function stopsAll(path: MinerPath, incident: Incident): boolean {
	return brokenBy(incident) !== null && !isMemberFault(incident) && !isCoveredOutage(path, incident);
}

/** True if it breaks a part of one member, such as its spool. Another member may be able to do that work. */
export function isMemberFault(incident: Incident): boolean {
	return stoppedRoles(incident) !== undefined;
}

/** True for a fault of a storage path, of the worker that reads the paths, or of a member that only stores. */
export function isStorageFault(path: MinerPath, { component, node }: Incident): boolean {
	if (component !== 'member') return component === 'path' || component === 'reader';
	return path.members('storage').some(({ name, roles }) => name === node && roles.length === 1);
}

/** A miner with fee debt can still prove, so that incident has no power at risk and no time left. */
export function risksNoPower(incident: Incident): boolean {
	return incident.component === 'debt';
}
