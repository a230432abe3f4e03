/**
 * The health of one GPU slot, as a pure state machine. gpu-watch.ts feeds it the results of jobs and of probes. A probe
 * is a periodic look at the card, through nvidia-smi and the worker.
 *
 * nvidia-smi alone never takes a slot out of service: a job must have failed, or the slot's own worker must lack a
 * usable card. No state is final, because a probe that passes returns the slot to `working`.
 */
import type { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';

/** `probeEpochs` is the pause before the next probe. */
export const GPU_STATES = {
	/** The first worker has yet to report its card. Jobs wait for it. */
	starting: { isInService: true, probeEpochs: 0 },
	working: { isInService: true, probeEpochs: 2 },
	/** The running worker keeps its card, but a new one would get none. A driver upgrade without a reboot does this. */
	stranded: { isInService: true, probeEpochs: 2 },
	/** Other programs hold the memory that the slot has failed to get. */
	full: { isInService: false, probeEpochs: 0.5 },
	/** The worker does not start, finds no card, or finds one that is too small. */
	unusable: { isInService: false, probeEpochs: 1 },
	/**
	 * Jobs keep failing, and no probe shows why. The slot rests until the next probe, and then gets another job. The rest
	 * is longer than an epoch, so that lotus-miner sees a new head and gives the partition to its own prover.
	 */
	failing: { isInService: false, probeEpochs: 1.5 },
} as const;

export interface GpuHealth {
	readonly state: keyof typeof GPU_STATES;
	/** Absent while `starting` or `working`. */
	readonly why?: PosterError;
	/** Consecutive failed jobs that no probe has explained. */
	readonly faults: number;
}

export type GpuEvidence =
	| { readonly type: 'proved' | 'probe-passed' }
	| { readonly type: 'job-failed' | 'stranded' | 'full' | 'unusable'; readonly why: PosterError };

export const STARTING: GpuHealth = { state: 'starting', faults: 0 };

export function nextHealth(health: GpuHealth, evidence: GpuEvidence): GpuHealth {
	const { state, faults } = health;
	switch (evidence.type) {
		case 'proved':
			// A stranded worker can still prove, so its proof does not show that a new worker would get the card.
			return state === 'stranded' ? { ...health, faults: 0 } : { state: 'working', faults: 0 };
		case 'probe-passed':
			return { state: 'working', faults };
		case 'job-failed':
			if (!GPU_STATES[state].isInService) return health;
			if (faults + 1 < limits.gpuFaults) return { ...health, faults: faults + 1 };
			return { state: 'failing', why: evidence.why, faults: faults + 1 };
		case 'full':
			// The figures change all the time, and each new reason would raise the alarm again.
			return state === 'full' ? health : { state: 'full', why: evidence.why, faults: 0 };
		case 'stranded':
		case 'unusable':
			if (state === evidence.type && health.why?.message === evidence.why.message) return health;
			return { state: evidence.type, why: evidence.why, faults: 0 };
	}
}
