/** A reserve slot is optional: a node without the memory for it starts without it. */
import { slotName } from './builtin-provers.ts';
import { type Machine, reserveFits, type Workload } from './resources.ts';

/** True without a reserve slot. A node whose only slots are reserve slots needs their memory like that of any slot. */
export function hasRoomForReserve(workload: Workload, machine: Machine): boolean {
	const others = withoutReserve(workload);
	const { slots = [], external = [] } = others.config.prover ?? {};
	if (slots.length === workload.config.prover?.slots.length) return true;
	return slots.length + external.length === 0 || reserveFits(others, machine);
}

/** Without a GPU worker the GPU slots prove nothing until a restart, so they must not crowd out the slots that can. */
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
