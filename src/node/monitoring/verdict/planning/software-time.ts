/**
 * Tells the forecast how long the miner software needs for a deadline that it proves by itself. We cannot see its
 * prover, only when its earlier proofs landed. The slowest of those deadlines says how late it may return from an
 * outage, and the median says when it is usually done.
 *
 * Invariant: its work is never taken to be shorter than it was in those deadlines.
 *
 * Example: lotus-miner starts 1 epoch after the challenge, and usually lands after 32. Its message takes one of those,
 * so it works for 30. The safety margin begins at 72, and a restart costs 4, so it must be running by 38.
 */
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { Expectation, type Outage } from '../../observations/miner-software/deadlines/expectation.ts';
import type { Pace } from '../../observations/miner-software/deadlines/usual-time.ts';
import { memoize } from '../path/memoize.ts';
import { UNTIMED_EPOCHS } from './mesh-time.ts';
import type { PlannedPath } from './planned-path.ts';
import { closingBetween, type Window } from './windows.ts';

export class SoftwareTime {
	readonly #windows: readonly Window[];
	readonly #pathOf: (miner: ActorId) => PlannedPath;
	readonly #atSlowPace = memoize((window: Window) => this.#expect(window, 'slow'));
	readonly #atMedianPace = memoize((window: Window) => this.#expect(window, 'median'));

	/** `windows` must be ordered by close. */
	constructor(windows: readonly Window[], pathOf: (miner: ActorId) => PlannedPath) {
		this.#windows = windows;
		this.#pathOf = pathOf;
	}

	isKnown(window: Window): boolean {
		return this.#atSlowPace(window) !== undefined;
	}

	/** The epoch in which the program reads the sectors. */
	start({ miner, challenge }: Window): number {
		return challenge + this.#pathOf(miner).startEpochs();
	}

	/** When its proofs are ready on an ordinary day. */
	end(window: Window): number {
		return this.#atMedianPace(window)?.ready() ?? this.start(window) + UNTIMED_EPOCHS;
	}

	/** The last epoch in which the program can start, and still prove the window. */
	latestStart(window: Window, outage: Outage): number {
		const expectation = this.#atSlowPace(window);
		if (expectation === undefined) return Math.max(this.start(window), window.open);
		return expectation.latestReturn(outage, this.#latestBeforeOthers(window, expectation.workEpochs));
	}

	/**
	 * A program that proves several miners has a backlog after an outage. We do not know how many proofs it can make at
	 * once. So this window must overlap with the following ones no more than it usually does.
	 */
	#latestBeforeOthers(window: Window, workEpochs: number): number {
		const { program, kind } = this.#pathOf(window.miner).software();
		if (!program.servesMany) return Infinity;
		const { open, close } = window;
		const starts = closingBetween(this.#windows, close, close + (close - open))
			.filter((other) => other.partitions > 0 && this.#pathOf(other.miner).software().kind === kind)
			.map((other) => {
				const otherStart = other.close - limits.marginEpochs - (this.#atSlowPace(other)?.workEpochs ?? 0);
				// Start early enough to finish before the other one starts, or else to keep the usual distance between the two.
				return otherStart - Math.min(workEpochs, other.close - close);
			});
		return Math.min(...starts);
	}

	/** Undefined until the mesh has seen the program prove a deadline of this size. */
	#expect({ miner, summary, challenge, open, close }: Window, pace: Pace): Expectation | undefined {
		const path = this.#pathOf(miner);
		const usualMargin = path.situation.usualMargin(miner, summary, pace);
		if (usualMargin === undefined) return undefined;
		const followsDueDeadline = (path.summary?.deadlines.at(summary.index - 1)?.duePartitions ?? 0) > 0;
		return new Expectation(path.software(), { challenge, open, close, usualMargin, followsDueDeadline });
	}
}
