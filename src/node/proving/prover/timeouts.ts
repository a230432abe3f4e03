/** The time limits of a slot. A name that ends in `Times` is a multiple of the usual duration, which is the slot's p95. */
import { epochsToClose } from '../../../domain/chain/chain-timing.ts';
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
	/**
	 * The pace of a cancelled proof counts once it has run this long, or for its usual time if that is shorter. A fault
	 * of two minutes could distort a shorter measurement.
	 */
	paceLeastMs: 240_000,
	/**
	 * The miner software requests only a few partitions at a time, so we cannot count all that wait. Once a requested
	 * proof takes this long, we assume that `hiddenPartitions` such proofs must fit in its time.
	 */
	slowRequestTimes: 4,
	hiddenPartitions: 3,
	/** The time of a request. Lotus starts 1 epoch after the challenge, and 9 go to the safety margin and the wait for a slot. */
	requestEpochs: epochsToClose(1) - 9,

	/** A sample that takes this long may hang, so the slot's last pass no longer shows that it works. */
	sampleOverdueTimes: 4,
	/** A sample is given up much later, because it has low priority, and may be a cold start with a slower engine. */
	sampleHungTimes: 64,
	sampleMostMs: limits.measureMs,
	/**
	 * A sample or a cancelled proof never counts as overdue or hung before this time, because a restart or a burst of
	 * work could explain a shorter delay.
	 */
	patienceEpochs: 3,

	/** A sample waits this long for a node without real work. After that it needs only its own worker. */
	idleWaitEpochs: 120,
	/**
	 * After repeated failures, the pause before the next sample grows by one sample's duration each time, up to this
	 * many. A sample that is valid but too slow is followed by the longest pause, up to `slowPauseMs`.
	 */
	failedPauseSamples: 4,
	/** A slot that has become too slow proves a sample this often, so that its repair counts within an hour. */
	slowPauseMs: 15 * 60_000,
	/** The pause after a sample that is too slow for a request. The caller's own prover needs the machine meanwhile. */
	latePauseSamples: 20,
	/** The pause after a reserve slot's sample that ran out of time. The next one will probably take as long. */
	retiredMs: 24 * 3_600_000,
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
