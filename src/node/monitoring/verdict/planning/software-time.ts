/**
 * Times a miner program that proves by itself. We cannot see its prover, only when its earlier proofs landed.
 *
 * Invariant: its work is never taken to be shorter than it was in those deadlines.
 *
 * Example: lotus-miner starts 1 epoch after the challenge, and usually lands after 32. Its message takes one of those,
 * so it works for 30. The safety margin begins at 72, so it must be running by 42.
 */
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { memoize } from './memoize.ts';
import { UNTIMED_EPOCHS } from './mesh-time.ts';
import type { PlannedPath } from './planned-path.ts';
import { closingBetween, type Window } from './windows.ts';

/** A message is on chain this long after it was sent, at the earliest. */
export const LANDING_EPOCHS = 1;

export class SoftwareTime {
	readonly #windows: readonly Window[];
	readonly #pathOf: (miner: ActorId) => PlannedPath;
	/** Undefined until the mesh has seen the program prove a deadline of this size. */
	readonly #workEpochs = memoize((window: Window): number | undefined => {
		const margin = this.#pathOf(window.miner).situation.usualMargin(window.miner, window.summary);
		return margin === undefined ? undefined : Math.max(0, window.close - margin - LANDING_EPOCHS - this.start(window));
	});

	/** `windows` must be ordered by close. */
	constructor(windows: readonly Window[], pathOf: (miner: ActorId) => PlannedPath) {
		this.#windows = windows;
		this.#pathOf = pathOf;
	}

	isKnown(window: Window): boolean {
		return this.#workEpochs(window) !== undefined;
	}

	/** The epoch in which the program reads the sectors. */
	start({ miner, challenge }: Window): number {
		return challenge + this.#pathOf(miner).startEpochs();
	}

	/** When its proofs are ready on an ordinary day. */
	end(window: Window): number {
		return this.start(window) + (this.#workEpochs(window) ?? UNTIMED_EPOCHS);
	}

	/** The last epoch in which the program can start, and still prove the window. */
	latestStart(window: Window): number {
		const work = this.#workEpochs(window);
		const { open, close } = window;
		const start = this.start(window);
		if (work === undefined) return Math.max(start, open);
		const latest = Math.max(start, Math.min(close - limits.marginEpochs - work, this.#latestBeforeOthers(window)));
		// A program that starts before the opening first proves the previous deadline again, until that one closes
		// (lotus, wdpost_changehandler.go). If the rest is too short for this one, it needs time for both.
		const needsHeadStart = open + work > close - limits.lastEpochs && start < open;
		return needsHeadStart && this.#followsDueDeadline(window) ? latest - work : latest;
	}

	/**
	 * A program that proves several miners has a backlog after an outage. We do not know how many proofs it can make at
	 * once. So this window must overlap with the following ones no more than it usually does.
	 */
	#latestBeforeOthers(window: Window): number {
		const { program, kind } = this.#pathOf(window.miner).software();
		if (!program.servesMany) return Infinity;
		const { open, close } = window;
		const work = this.end(window) - this.start(window);
		const starts = closingBetween(this.#windows, close, close + (close - open))
			.filter((other) => other.partitions > 0 && this.#pathOf(other.miner).software().kind === kind)
			.map((other) => {
				const otherLatest = other.close - limits.marginEpochs - (this.#workEpochs(other) ?? 0);
				return otherLatest - Math.min(work, other.close - close);
			});
		return Math.min(...starts);
	}

	#followsDueDeadline({ miner, summary }: Window): boolean {
		const previous = this.#pathOf(miner).summary?.deadlines.at(summary.index - 1);
		return previous !== undefined && previous.duePartitions > 0;
	}
}
