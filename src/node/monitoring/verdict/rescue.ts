/**
 * Offers a rescue: the command that lets the mesh send a proof which the miner software will miss. It is only advice,
 * because only the operator changes a mode.
 *
 * Invariant: a rescue is offered only if the mesh has shown that it can prove without the miner software, and a
 * member can sign now. Otherwise the page leads with the repair.
 *
 * Example: f01000 is in shadow mode, and Curio dies during a deadline with 3 partitions. The mesh is healthy and has
 * made 2 of the proofs. The verdict gets a `rescue` with `proofs: { ready: 2, due: 3 }`.
 */
import { type RescueState, rescueAdvice, rescueCommand } from '../../../domain/rescue.ts';
import { outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import { hasSoftwareOutage, isCoveredOutage } from './miner-software.ts';
import type { MinerPath } from './path/miner-path.ts';
import { costsOnlyShadow } from './shadow-faults.ts';
import { type Signer, signersOf } from './signers.ts';
import { risksNoPower } from './threats.ts';
import { isBeyondRescue } from './time-left.ts';
import { canProveAlone } from './whole-path.ts';

/** `causes` put the miner at risk. `stopping` are the incidents that stop whole proofs. */
export function rescueOf(
	path: MinerPath,
	causes: readonly Incident[],
	stopping: readonly Incident[],
	fitsWithReserve: boolean,
): Verdict['rescue'] {
	const mode = path.situation.modeOf(path.miner);
	if (mode === 'active') return undefined;
	if (!causes.some((cause) => makesSoftwareMiss(path, cause, stopping))) return undefined;
	const [signer] = signersOf(path);
	if (signer === undefined) return undefined;
	const hasSender = signer.key === 'sender';
	// A standby mesh sends by itself. It needs a rescue only if both its sender and the miner software fail.
	const isSoftwareFailing = path.incidents.some((one) => one.code === 'deadline-at-risk' || isCoveredOutage(path, one));
	if (mode === 'standby' && (hasSender || !isSoftwareFailing)) return undefined;
	if (!canProveAlone(path, fitsWithReserve) || lacksCapacity(path, causes, stopping)) return undefined;
	const state: RescueState = {
		hasSender,
		...openProofs(path),
		...(prefersStandby(path) && { standsBy: true }),
		...placeOf(path, signer),
	};
	return { ...state, command: rescueCommand(path.address, state), advice: rescueAdvice(path.address, state) };
}

/** True if the fault will make the miner software miss a proof, or skip sectors that the mesh can read. */
function makesSoftwareMiss(path: MinerPath, cause: Incident, stopping: readonly Incident[]): boolean {
	// Fee debt stops no proof, and a past loss does not show that anything is still broken.
	if (risksNoPower(cause) || outlastsCause(cause)) return false;
	const skipsSectors = cause.component === 'sectors' && path.situation.hasSkipped(path.miner);
	// For example, the member that Curio calls is down. The other provers work, but get no request.
	const adapters = path.attached().flatMap((software) => software.adapters);
	const stopsAdapter = cause.component === 'member' && adapters.some(({ member }) => member.name === cause.node);
	// An alarm has `graceEpochs` if it looks like a restart of the miner software.
	const mayBeRestarting = cause.graceEpochs !== undefined;
	return skipsSectors || stopsAdapter || mayBeRestarting || stopping.includes(cause);
}

/** A mesh that is too slow for the miner software's requests, or for its shadow proofs, is too slow for a rescue. */
function lacksCapacity(path: MinerPath, causes: readonly Incident[], stopping: readonly Incident[]): boolean {
	if (causes.some(({ component }) => component === 'capacity')) return true;
	const planAlarms = path.incidents.filter(({ component }) => component === 'plan');
	return planAlarms.some((one) => stopping.includes(one) || costsOnlyShadow(path, one));
}

/**
 * A rescue normally sets active mode. If the miner software still runs and proves by itself, standby is better in two
 * cases:
 * - The mesh cannot read some sectors. For example, a slow lotus-miner proves partitions 0 and 1 in one message, and the
 *   mesh can read only partition 0. In active mode the mesh would send that proof. The chain would then refuse
 *   lotus-miner's whole message, and partition 1 would become faulty.
 * - The software skips sectors that the mesh can read. Standby is enough, because it sends their proofs first.
 */
function prefersStandby(path: MinerPath): boolean {
	if (path.requesters().length > 0 || hasSoftwareOutage(path)) return false;
	const lacksSectors = (path.summary?.atRisk ?? 0) > 0;
	return lacksSectors || path.situation.hasSkipped(path.miner);
}

/**
 * The command must run on a member that has an operator key. The signer comes first, because its machine is the most
 * likely to have its full node's token.
 */
function placeOf({ situation }: MinerPath, signer: Signer): Pick<RescueState, 'member' | 'signer' | 'needsSudo'> {
	const operator = [signer.member, ...situation.members].find(
		({ id, state }) => state !== 'down' && situation.rescueMeansOf(id)?.hasOperatorKey,
	);
	const needsSudo = situation.rescueMeansOf((operator ?? signer.member).id)?.needsSudo ?? false;
	return { member: operator?.name ?? null, signer: signer.member.name, needsSudo };
}

/** How many proofs of the open deadline the mesh has ready. Empty if that deadline needs no more. */
function openProofs(path: MinerPath): Pick<RescueState, 'proofs' | 'isLate'> {
	const { situation, miner, summary } = path;
	const open = summary?.deadlines[summary.currentDeadline];
	if (open === undefined || open.provenPartitions >= open.duePartitions) return {};
	// A partition on chain needs no rescue. To be safe, we assume that it is among those that the mesh has proven.
	// For example, with 3 partitions, 1 on chain and 2 proven by the mesh, 1 of 2 is ready.
	const due = open.duePartitions - open.provenPartitions;
	const ready = Math.max(0, situation.proofsMade(miner, open.close) - open.provenPartitions);
	return {
		proofs: { ready: Math.min(due, ready), due },
		...(isBeyondRescue(path) && { isLate: true }),
	};
}
