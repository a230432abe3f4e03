/** The `WorkerInfo` for Lotus's PoSt scheduler (storage/sealer/sched_post.go). */
import { totalmem } from 'node:os';

export type WorkerKind = 'window' | 'winning';

export const TASK_TYPES = { window: 'post/v0/windowproof', winning: 'post/v0/winningproof' } as const;

export const WORKER_PREFIX = 'poster-node-';

/**
 * Lotus looks up a task's resources by seal proof type, and would demand up to 190 GiB per partition for a type without
 * an entry. It defines 20 types, so this many entries leave room for new ones.
 */
const SEAL_PROOFS = 40;
const ONE_CORE = {
	MinMemory: 0,
	MaxMemory: 0,
	GPUUtilization: 0,
	MaxParallelism: 1,
	MaxParallelismGPU: 0,
	BaseMinMemory: 0,
	MaxConcurrent: 0,
};

/** The slots at the time of registration appear as cores. They limit nothing. */
export function workerInfo(name: string, kind: WorkerKind, slots: number): object {
	const table = Object.fromEntries(Array.from({ length: SEAL_PROOFS }, (_, sealProof) => [sealProof, ONE_CORE]));
	return {
		Hostname: `${WORKER_PREFIX}${name}-${kind}`,
		// Calls must queue in the mesh. Lotus gives up a block instead of waiting for a busy worker, and never wakes a
		// waiting partition when it enables a worker again.
		IgnoreResources: true,
		Resources: {
			// `lotus-miner proving workers` divides by the memory and by the cores.
			MemPhysical: totalmem(),
			MemUsed: 0,
			MemSwap: 0,
			MemSwapUsed: 0,
			CPUs: Math.max(slots, 1),
			GPUs: [],
			Resources: { [TASK_TYPES[kind]]: table },
		},
	};
}
