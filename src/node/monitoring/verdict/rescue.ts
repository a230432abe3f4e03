/**
 * Offers a rescue: the command that lets the mesh send a proof which the miner software will miss. It is only advice,
 * because only the operator changes a mode.
 *
 * Invariant: a rescue is offered only if the mesh has shown that it can prove without the miner software.
 *
 * Example: f01000 is in shadow mode, and Curio dies during a deadline with 3 partitions. The mesh is healthy and has
 * made 2 of the proofs. The verdict gets a `rescue` with `proofs: { ready: 2, due: 3 }`.
 */
import { type RescueState, rescueAdvice } from '../../../domain/mode.ts';
import { outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import type { MinerPath } from './path/miner-path.ts';
import { isSubmitting } from './path/situation.ts';
import { costsOnlyShadow } from './shadow-faults.ts';
import { risksNoPower } from './threats.ts';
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
		// An alarm has `graceEpochs` if it looks like a restart of the miner software.
		return isAdapterNodeFault(one) || stopping.includes(one) || one.graceEpochs !== undefined;
	};
	if (isSubmitting(situation, miner)) return {};
	if (!causes.some(stopsMinerSoftware)) return {};
	if (!canProveAlone(path, fitsWithReserve)) return {};
	// A mesh that is too slow for the requests or its shadow proofs is also too slow on its own.
	const misfits = path.incidents.filter(({ component }) => component === 'plan');
	if (misfits.some((one) => stopping.includes(one) || costsOnlyShadow(path, one))) return {};
	const hasSender = situation.hasSender(miner);
	if (causes.some(({ component }) => component === 'capacity')) return {};
	// Without a sender of its own, the mesh would borrow a key of the miner and meet the same shortfall. Among the
	// payment faults, only a shortfall has an error code.
	const isShortfall = ({ component, error }: Incident): boolean => component === 'caller-sender' && error !== undefined;
	if (!hasSender && causes.some(isShortfall)) return {};
	const state = { hasSender, ...openProofs(path) };
	return { rescue: { ...state, advice: rescueAdvice(address, state) } };
}

/** How many proofs of the open deadline the mesh has ready. Empty if that deadline needs no more. */
function openProofs({ situation, miner, summary }: MinerPath): Pick<RescueState, 'proofs'> {
	const open = summary?.deadlines[summary.currentDeadline];
	if (open === undefined || open.provenPartitions >= open.duePartitions) return {};
	const due = open.duePartitions;
	return { proofs: { ready: Math.min(due, situation.proofsMade(miner, open.close)), due } };
}
