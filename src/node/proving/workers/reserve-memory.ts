/** A reserve slot is optional: a node without the memory for it starts without it. */
import { slotName } from './builtin-provers.ts';
import { type Machine, reserveFits, type Workload } from './resources.ts';

/**
 * Whether the node keeps its reserve slots, if it has any. If they are its only slots, they are not optional. They then
 * stay, and resources.ts checks their memory like that of any slot.
 */
export function hasRoomForReserve(workload: Workload, machine: Machine): boolean {
	const others = withoutReserve(workload);
	const { slots = [], external = [] } = others.config.prover ?? {};
	const hasNoReserve = slots.length === workload.config.prover?.slots.length;
	const hasOnlyReserve = slots.length + external.length === 0;
	return hasNoReserve || hasOnlyReserve || reserveFits(others, machine);
}

/**
 * Gives the GPU slots no proof types, so that no memory is budgeted for them. This is for a node that has no GPU
 * worker: those slots prove nothing until a restart, and must not take the memory of the reserve slot, which can.
 */
export function withIdleGpus(workload: Workload): Workload {
	const idle = (workload.config.prover?.slots ?? []).flatMap((slot, index) =>
		slot.kind === 'gpu' ? { slot: slotName(slot, index), proofTypes: [], miners: null, readsOwnStorage: false } : [],
	);
	return { ...workload, slotFilters: [...idle, ...workload.slotFilters] };
}

export function withoutReserve(workload: Workload): Workload {
	const { prover } = workload.config;
	if (prover === undefined) return workload;
	const slots = prover.slots.filter(({ reserve }) => !reserve);
	return { ...workload, config: { ...workload.config, prover: { ...prover, slots } } };
}
