/**
 * Predicts when the miner software ("the program") will have the proofs of one deadline, above all after an outage.
 * Two callers need this:
 *
 * - The forecast asks how long the program may stay down: `latestReturn`.
 * - late-proofs.ts asks how long to wait for the proofs once the program is back: `lateAfter`.
 *
 * On an ordinary day, the program begins soon after the challenge, and works for `workEpochs`. After a restart it
 * goes through these steps instead:
 *
 * 1. It warms up for 4 epochs.
 * 2. A program that forgets its proofs, as lotus-miner does, proves the previous deadline again if that is still open.
 *    It abandons this when that deadline closes, which is also when the next one opens.
 * 3. It works on our deadline for `workEpochs`.
 *
 * Example: a deadline is challenged at 0, opens at 20 and closes at 80. lotus-miner usually begins at 1, and works for
 * 23 epochs, so it is ready at 24. If it is back at 2, it warms up until 6, repeats the previous deadline until 20, and
 * is ready at 43. We then wait until 48. If it is back at 45, it is ready at 72, and we wait no longer than that.
 *
 * Invariant: we never wait into the safety margin, the last `limits.marginEpochs` before the close. A program that is
 * back by `latestReturn` is expected to be ready before that margin, unless step 2 delays it. It then still has the
 * shorter `limits.lastEpochs` to spare.
 */
import { limits } from '../../../../../domain/limits.ts';
import { type ProvingSoftware, startEpochsOf } from '../find-software.ts';
import { BRIEF_LATE_EPOCHS } from './usual-time.ts';

/** A message is on chain this long after it was sent, at the earliest. */
export const LANDING_EPOCHS = 1;
/** The first proof after a restart gets this much longer, because it reads the parameter file from disk. */
const WARM_UP_EPOCHS = 4;

export interface ExpectedDeadline {
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
	/** How many epochs before the close the proofs of such a deadline usually land (usual-time.ts). */
	readonly usualMargin: number;
	/** The miner's previous deadline has sectors to prove. */
	readonly followsDueDeadline: boolean;
}

export interface Outage {
	/** False if the process keeps running, for example while its full node is down. */
	readonly restarts: boolean;
}

export class Expectation {
	/** The time from the program's start on the deadline until its last message. */
	readonly workEpochs: number;
	/** The epoch in which the program begins on the deadline on an ordinary day. */
	readonly #usualStart: number;
	readonly #open: number;
	readonly #close: number;
	/** After a restart, the program first proves the previous deadline again (step 2). */
	readonly #repeatsPrevious: boolean;

	constructor(software: ProvingSoftware, deadline: ExpectedDeadline) {
		this.#usualStart = deadline.challenge + startEpochsOf(software);
		this.#open = deadline.open;
		this.#close = deadline.close;
		this.#repeatsPrevious = software.program.forgetsProofs && deadline.followsDueDeadline;
		const usuallySent = deadline.close - deadline.usualMargin - LANDING_EPOCHS;
		this.workEpochs = Math.max(0, usuallySent - this.#usualStart);
	}

	/**
	 * The epoch in which the proofs are ready, if the program is back from an outage in `returnEpoch`. Without that
	 * argument, there was no outage. Any outage counts as a restart here, because we might not have seen one.
	 */
	ready(returnEpoch = -Infinity): number {
		const warmedUp = returnEpoch + WARM_UP_EPOCHS;
		const doneWithPrevious = this.#repeatsPrevious ? Math.min(warmedUp + this.workEpochs, this.#open) : warmedUp;
		const start = Math.max(this.#usualStart, warmedUp, doneWithPrevious);
		return start + this.workEpochs;
	}

	isDelayedBy(returnEpoch: number): boolean {
		return this.ready(returnEpoch) > this.ready();
	}

	/**
	 * The last epoch in which the program can return from an outage and still finish before the safety margin. If
	 * it has later deadlines to prove too, the caller can demand that it begins this one by the epoch `beginBy`.
	 */
	latestReturn({ restarts }: Outage, beginBy = Infinity): number {
		const latestStart = Math.min(this.#close - limits.marginEpochs - this.workEpochs, beginBy);
		const warmUpEpochs = restarts ? WARM_UP_EPOCHS : 0;
		// Coming back before the usual start would gain nothing.
		const latest = Math.max(this.#usualStart, latestStart - warmUpEpochs);
		// Repeating the previous deadline delays the program until the opening at most. We accept that if it then still
		// ends `lastEpochs` before the close. Otherwise it must return early enough to do the work of both deadlines.
		const fitsAfterOpening = this.#open + this.workEpochs <= this.#close - limits.lastEpochs;
		return this.#repeatsPrevious && !fitsAfterOpening ? latest - this.workEpochs : latest;
	}

	/** True if the program has returned after `latestReturn`. One epoch is allowed for the probe to notice the return. */
	hasOverrun(returnEpoch: number, outage: Outage): boolean {
		return returnEpoch - 1 > this.latestReturn(outage);
	}

	landsBeforeClose(returnEpoch: number): boolean {
		return this.ready(returnEpoch) + LANDING_EPOCHS < this.#close;
	}

	/** The epoch from which a missing proof is late after an outage. */
	lateAfter(returnEpoch: number): number {
		return Math.min(this.ready(returnEpoch) + LANDING_EPOCHS + BRIEF_LATE_EPOCHS, this.#close - limits.marginEpochs);
	}
}
