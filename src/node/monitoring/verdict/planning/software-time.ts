/**
 * Estimates how long the miner software needs for a deadline that it proves by itself. The forecast uses this to say
 * when the program may be restarted. We cannot see its prover, so we go by the epochs in which its earlier proofs landed.
 *
 * There are two estimates. The median of those deadlines says when the program is usually done. The slowest says how
 * late it may return from an outage, so that an answer never counts on a faster run than we have seen.
 *
 * Example, in epochs after the challenge of a deadline that closes at 80:
 *
 *      1    lotus-miner starts to read
 *     32    its proof lands. The message has taken 1 epoch, so it has worked for 30
 *     72    the safety margin begins, so it must start its 30 epochs by 42
 *     38    a restart needs 4 epochs to warm up, so the program must be running again by now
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
	/** A window is one coming deadline of one miner (windows.ts). These are its two estimates. */
	readonly #atSlowPace = memoize((window: Window) => this.#expect(window, 'slow'));
	readonly #atMedianPace = memoize((window: Window) => this.#expect(window, 'median'));

	/** `windows` must be ordered by close. */
	constructor(windows: readonly Window[], pathOf: (miner: ActorId) => PlannedPath) {
		this.#windows = windows;
		this.#pathOf = pathOf;
	}

	/** True if earlier proofs allow an estimate. Otherwise the methods below use cautious defaults. */
	isKnown(window: Window): boolean {
		return this.#atSlowPace(window) !== undefined;
	}

	/** The epoch in which the program reads the sectors. */
	start({ miner, challenge }: Window): number {
		return challenge + this.#pathOf(miner).startEpochs();
	}

	/** The epoch in which the program's proofs are usually ready. */
	end(window: Window): number {
		return this.#atMedianPace(window)?.ready() ?? this.start(window) + UNTIMED_EPOCHS;
	}

	/** The last epoch in which the program can return from the outage, and still prove the window. */
	latestStart(window: Window, outage: Outage): number {
		const expectation = this.#atSlowPace(window);
		if (expectation === undefined) return Math.max(this.start(window), window.open);
		const startBy = this.#laterWindows(window).map((later) => this.#startBefore(later, window, expectation.workEpochs));
		return expectation.latestReturn(outage, Math.min(...startBy));
	}

	/** The windows that the same program must prove right after this one. Only a program for several miners has any. */
	#laterWindows({ miner, open, close }: Window): readonly Window[] {
		const { program, kind } = this.#pathOf(miner).software();
		if (!program.servesMany) return [];
		return closingBetween(this.#windows, close, close + (close - open)).filter(
			(later) => later.partitions > 0 && this.#pathOf(later.miner).software().kind === kind,
		);
	}

	/**
	 * The epoch in which the program must start on `window`, so that `later` is not held up. We do not know how many
	 * proofs it can make at once. So it must either finish `window` before it starts on `later`, or start the two as far
	 * apart as on any other day, which is the distance between their closes.
	 */
	#startBefore(later: Window, window: Window, workEpochs: number): number {
		const laterWorkEpochs = this.#atSlowPace(later)?.workEpochs ?? 0;
		const laterStart = later.close - limits.marginEpochs - laterWorkEpochs;
		const usualDistance = later.close - window.close;
		return laterStart - Math.min(workEpochs, usualDistance);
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
