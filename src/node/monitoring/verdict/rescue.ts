/**
 * Decides whether a page offers a rescue. Outside active mode, the miner software sends the proofs. If it is about to
 * miss one, the operator can change the miner's mode, so that the mesh sends it instead. We call that a rescue. This
 * file only builds the advice, because only the operator changes a mode.
 *
 * A rescue that cannot work would waste the time that a repair needs. So we offer one only if all of this holds:
 *
 * 1. The miner software will miss a proof, or skip sectors (`willSoftwareMiss`).
 * 2. A member can sign now, with the mesh's own sender or with a key borrowed from the full node's wallet.
 * 3. The mesh would not send the proof anyway (`leavesItToStandby`).
 * 4. The mesh has shown that it can prove in time without the miner software.
 *
 * Example: f01000 is in shadow mode, and Curio dies during a deadline with 3 partitions. The mesh is healthy and has
 * made 2 of the proofs. The verdict gets a `rescue` with `proofs: { ready: 2, due: 3 }`.
 */
import { type RescueState, rescueAdvice, rescueCommand } from '../../../domain/modes/rescue.ts';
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

/**
 * `path` is not a storage path, but all the members and programs that one miner's proofs pass through.
 *
 * `causes` are the incidents that put the miner at risk. `stopping` are those that stop whole proofs, and not only
 * some sectors. `fitsWithReserve` says that the proofs fit into the slots if the reserve slots help.
 */
export function rescueOf(
	path: MinerPath,
	causes: readonly Incident[],
	stopping: readonly Incident[],
	fitsWithReserve: boolean,
): Verdict['rescue'] {
	if (!willSoftwareMiss(path, causes, stopping)) return undefined;
	const [signer] = signersOf(path);
	if (signer === undefined || leavesItToStandby(path, signer)) return undefined;
	const canMeshProve = canProveAlone(path, fitsWithReserve) && !lacksCapacity(path, causes, stopping);
	if (!canMeshProve) return undefined;

	const state: RescueState = {
		hasSender: signer.key === 'sender',
		...openProofs(path),
		...(prefersStandby(path) && { standsBy: true }),
		...placeOf(path, signer),
	};
	return { ...state, command: rescueCommand(path.address, state), advice: rescueAdvice(path.address, state) };
}

function willSoftwareMiss(path: MinerPath, causes: readonly Incident[], stopping: readonly Incident[]): boolean {
	// In active mode the mesh sends all proofs, so none depends on the miner software.
	if (path.situation.modeOf(path.miner) === 'active') return false;
	return causes.some((cause) => makesSoftwareMiss(path, cause, stopping));
}

/**
 * In standby mode the mesh sends a missing proof by itself, as long as its own sender works. If only a borrowed key can
 * sign, the operator must allow that. It is worth asking only once the miner software is late or down.
 */
function leavesItToStandby(path: MinerPath, signer: Signer): boolean {
	if (path.situation.modeOf(path.miner) !== 'standby') return false;
	const isSoftwareFailing = path.incidents.some((one) => one.code === 'deadline-at-risk' || isCoveredOutage(path, one));
	return signer.key === 'sender' || !isSoftwareFailing;
}

/** True if the fault will make the miner software miss a proof, or skip sectors that the mesh can read. */
function makesSoftwareMiss(path: MinerPath, cause: Incident, stopping: readonly Incident[]): boolean {
	// Fee debt stops no proof, and a past loss does not show that anything is still broken.
	if (risksNoPower(cause) || outlastsCause(cause) || isAboutClosedDeadline(path, cause)) return false;
	const skipsSectors = cause.component === 'sectors' && path.situation.hasSkipped(path.miner);
	// An adapter is the member through which the miner software requests its proofs from the mesh. While that member is
	// down, the other provers work, but get no request.
	const adapters = path.attached().flatMap((software) => software.adapters);
	const stopsAdapter = cause.component === 'member' && adapters.some(({ member }) => member.name === cause.node);
	// An alarm with `graceEpochs` looks like a restart of the miner software, which may not be back in time.
	const mayBeRestarting = cause.graceEpochs !== undefined;
	return skipsSectors || stopsAdapter || mayBeRestarting || stopping.includes(cause);
}

/** `deadline-at-risk` lasts a few epochs beyond the close. The summary then has that deadline's next window. */
function isAboutClosedDeadline(
	{ summary, situation: { epoch } }: MinerPath,
	{ code, deadline = -1 }: Incident,
): boolean {
	const window = code === 'deadline-at-risk' ? summary?.deadlines[deadline] : undefined;
	return window !== undefined && (epoch >= window.close || epoch < window.challenge);
}

/**
 * A rescue uses the provers that now serve the miner software's requests or make shadow proofs. If they are too slow
 * for those, they are too slow for the rescue. The alarm's component is `capacity` for requests, and `plan` otherwise.
 */
function lacksCapacity(path: MinerPath, causes: readonly Incident[], stopping: readonly Incident[]): boolean {
	if (causes.some(({ component }) => component === 'capacity')) return true;
	const planAlarms = path.incidents.filter(({ component }) => component === 'plan');
	return planAlarms.some((one) => stopping.includes(one) || costsOnlyShadow(path, one));
}

/**
 * A rescue normally sets active mode. If the miner software still runs and proves by itself, standby is better in two
 * cases:
 * - The mesh cannot read some sectors, so the software's proofs may be the better ones.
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
	if (open === undefined || open.close <= situation.epoch || open.provenPartitions >= open.duePartitions) return {};
	// A partition on chain needs no rescue. To be safe, we assume that it is among those that the mesh has proven.
	// For example, with 3 partitions, 1 on chain and 2 proven by the mesh, 1 of 2 is ready.
	const due = open.duePartitions - open.provenPartitions;
	const ready = Math.max(0, situation.proofsMade(miner, open.close) - open.provenPartitions);
	return {
		proofs: { ready: Math.min(due, ready), due },
		...(isBeyondRescue(path) && { isLate: true }),
	};
}
