/**
 * Predicts when the miner software ("the program") will have the proofs of a deadline, if it is restarted or not. After
 * a restart it warms up, may prove the previous deadline again, and then needs its usual time.
 *
 * The forecast asks how long the program may stay down (`latestReturn`). late-proofs.ts asks how long to wait for a
 * proof afterwards (`lateAfter`). Both keep the "safety margin", the last `limits.marginEpochs` before the close.
 *
 * Invariant: a restart delays the page for a late proof only as much as it delays the proof, and never beyond the safety
 * margin. A program that is back by `latestReturn` is expected to have its proofs by then.
 *
 * Example: a deadline is challenged at 0, opens at 20 and closes at 80. lotus-miner starts at 1, and works for 23 epochs.
 *
 *     no restart    ready at 24    late at 35
 *     back at 2     ready at 43    late at 48, because it proves the previous deadline again until 20
 *     back at 45    ready at 72    late at 72
 *     back at 50    ready at 77    late at once, because it has overrun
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
	readonly #repeatsPrevious: boolean;

	constructor(software: ProvingSoftware, deadline: ExpectedDeadline) {
		this.#usualStart = deadline.challenge + startEpochsOf(software);
		this.#open = deadline.open;
		this.#close = deadline.close;
		this.#repeatsPrevious = software.program.forgetsProofs && deadline.followsDueDeadline;
		const usuallySent = deadline.close - deadline.usualMargin - LANDING_EPOCHS;
		this.workEpochs = Math.max(0, usuallySent - this.#usualStart);
	}

	/** When the proofs are ready. `returnEpoch` is the end of the program's last outage, which may have hidden a restart. */
	ready(returnEpoch = -Infinity): number {
		const warmedUp = returnEpoch + WARM_UP_EPOCHS;
		// After a restart, some programs first prove the previous deadline again. They abandon that at its close, which is
		// the opening of this one.
		const doneWithPrevious = this.#repeatsPrevious ? Math.min(warmedUp + this.workEpochs, this.#open) : warmedUp;
		return Math.max(this.#usualStart, warmedUp, doneWithPrevious) + this.workEpochs;
	}

	isDelayedBy(returnEpoch: number): boolean {
		return this.ready(returnEpoch) > this.ready();
	}

	/**
	 * The last epoch in which the program can return from an outage and still finish before the safety margin. Other
	 * deadlines may need it to begin this one by `beginBy`.
	 */
	latestReturn({ restarts }: Outage, beginBy = Infinity): number {
		const latestStart = Math.min(this.#close - limits.marginEpochs - this.workEpochs, beginBy);
		const latest = Math.max(this.#usualStart, restarts ? latestStart - WARM_UP_EPOCHS : latestStart);
		// A program that repeats the previous deadline can be busy with it until this one opens. If starting only then is
		// too late, it must return early enough to finish the repeat first.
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
