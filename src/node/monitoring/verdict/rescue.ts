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
import { SOFTWARE } from '../../../domain/path.ts';
import { type RescueState, rescueAdvice, rescueCommand } from '../../../domain/rescue.ts';
import { outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import { isCoveredOutage } from './miner-software.ts';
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
): Pick<Verdict, 'rescue'> {
	const { situation, miner, address } = path;
	const isAdapterNodeFault = ({ component, node }: Incident): boolean =>
		component === 'member' &&
		path.attached().some(({ adapters }) => adapters.some(({ member }) => member.name === node));
	const stopsMinerSoftware = (one: Incident): boolean => {
		if (risksNoPower(one) || outlastsCause(one)) return false;
		if (one.component === 'sectors' && situation.hasSkipped(miner)) return true;
		// An alarm has `graceEpochs` if it looks like a restart of the miner software.
		return isAdapterNodeFault(one) || stopping.includes(one) || one.graceEpochs !== undefined;
	};
	const mode = situation.modeOf(miner);
	if (mode === 'active' || !causes.some(stopsMinerSoftware)) return {};
	const [signer] = signersOf(path);
	if (signer === undefined) return {};
	const hasSender = signer.key === 'sender';
	// A standby mesh sends by itself. It needs a rescue only if both its sender and the miner software fail.
	const missesProofs = (one: Incident): boolean => one.code === 'deadline-at-risk' || isCoveredOutage(path, one);
	if (mode === 'standby' && (hasSender || !path.incidents.some(missesProofs))) return {};
	if (!canProveAlone(path, fitsWithReserve)) return {};
	// A mesh that is too slow for the requests or its shadow proofs is also too slow on its own.
	const misfits = path.incidents.filter(({ component }) => component === 'plan');
	if (misfits.some((one) => stopping.includes(one) || costsOnlyShadow(path, one))) return {};
	if (causes.some(({ component }) => component === 'capacity')) return {};
	const state = { hasSender, ...openProofs(path), ...waitForSoftware(path), ...placeOf(path, signer) };
	return { rescue: { ...state, command: rescueCommand(address, state), advice: rescueAdvice(address, state) } };
}

/**
 * The miner software may be only slow, and read sectors that the mesh cannot. In active mode, the mesh's proof for one
 * partition would then make the chain refuse the software's whole batch. Software that only skips sectors needs no more
 * than standby either, which sends their proofs first.
 */
function waitForSoftware(path: MinerPath): Pick<RescueState, 'standsBy'> {
	const mayStillProve = path.attached().length === 0 && SOFTWARE.every((part) => path.faults(part).length === 0);
	const needsOnlyStandby = (path.summary?.atRisk ?? 0) > 0 || path.situation.hasSkipped(path.miner);
	return mayStillProve && needsOnlyStandby ? { standsBy: true } : {};
}

/** Where to run the command. The signer's machine is the most likely to have its full node's token in reach. */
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
	const due = open.duePartitions - open.provenPartitions;
	const ready = Math.max(0, situation.proofsMade(miner, open.close) - open.provenPartitions);
	return {
		proofs: { ready: Math.min(due, ready), due },
		...(isBeyondRescue(path) && { isLate: true }),
	};
}
