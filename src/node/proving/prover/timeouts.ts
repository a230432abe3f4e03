/** The time limits of a slot. A name that ends in `Times` is a multiple of the usual duration, which is the slot's p95. */
import { limits } from '../../../domain/limits.ts';

export const TIMEOUTS = {
	/** A real proof hangs if a phase reports nothing for this long. */
	hungTimes: 2,
	/** Short phases vary widely on a busy machine, so a shorter silence is no hang while the worker uses the CPU. */
	hungLeastMs: limits.hedgeLeastMs,
	/** The same for a worker that sleeps. Shorter waits can be normal thread synchronization. */
	hungAsleepMs: 1_000,
	/** A WinningPoSt hangs after this long without progress, even without timings. The first one reads 200 MB. */
	winningHungMs: 120_000,

	/** If partitions do not fit although the slot is faster than this, the mesh is overloaded and the slot is not to blame. */
	slowTimes: 1.5,
	/** The pause between two predictions of a real proof's end. */
	paceCheckMs: 60_000,
	/** A cancelled proof shows its pace if it has run this long, which is twice a short fault. */
	paceLeastMs: 240_000,
	/** A caller's later batches are hidden. A requested proof this slow must leave time for `hiddenPartitions` in all. */
	slowRequestTimes: 4,
	hiddenPartitions: 3,
	/** The time of a request: Lotus's 79 epochs, less the safety margin and the wait for a slot. */
	requestEpochs: 70,

	/** A sample that takes this long may hang, so the slot's last pass no longer shows that it works. */
	sampleOverdueTimes: 4,
	/** A sample is given up much later, because it has low priority, and may be a cold start with a slower engine. */
	sampleHungTimes: 64,
	sampleMostMs: limits.measureMs,
	/** No sample and no cancelled proof is judged by a shorter time, which a restart or a burst of work could explain. */
	patienceEpochs: 3,

	/** A sample waits this long for a node without real work. After that it needs only its own worker. */
	idleWaitEpochs: 120,
	/** Each failed sample in a row adds its duration to the pause before the next, up to this many. A slow one gets the most. */
	failedPauseSamples: 4,
	/** The pause after a sample that is too slow for a request. The caller's own prover needs the machine meanwhile. */
	latePauseSamples: 20,
	/** A slot whose proofs have waited this long for the verifier cannot answer a caller, and is not offered meanwhile. */
	unverifiedEpochs: 8,
	verifyRetryMs: limits.verifyRetryMs,
} as const;

/** The longest delay that setTimeout accepts. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** Each earlier hang of a job doubles its limit, because the machine may only be slow (docs/development/adr/0010). */
export function hungAfterMs(usualMs: number, attempts: number): number {
	return Math.min(TIMEOUTS.hungTimes * usualMs * 2 ** Math.min(attempts, limits.failedDoublings), LONGEST_TIMER_MS);
}
