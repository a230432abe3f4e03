/**
 * Notices a chain whose recent epochs are mostly empty. A full node that has missed a network upgrade follows the few
 * miners that missed it too. Their blocks keep its head moving, but a proof on that fork counts for nothing.
 *
 * A score rises by one with each null round, and falls by one with each tipset. Mainnet has a null round in about one
 * epoch of 150, so its score stays near zero.
 *
 * Invariant: the finding ends only when most epochs have tipsets again. So one block does not end the alarm of a stall,
 * and a network that goes on after a halt is sound four epochs later, however long the halt was.
 *
 * Example: each tipset follows four null rounds, and adds 3 to the score. After five of them, the chain is sparse.
 */
import type { TipSet } from '../../../../domain/chain/chain.ts';
import { limits } from '../../../../domain/limits.ts';

/** The chain is sparse from the first score, or from a stall, until the second. The distance prevents flapping. */
const SCORE = { sparse: 15, sound: 5 };

/** The tipsets that a start looks back at. They suffice for a chain with two null rounds after each. */
export const RECENT_TIPSETS = SCORE.sparse + 1;

export class SparseChain {
	#last: { readonly head: TipSet; readonly at: number } | undefined;
	#score = 0;
	#isSparse = false;

	get isSparse(): boolean {
		return this.#isSparse;
	}

	/** Takes the current head, as often as the caller looks. */
	follow(head: TipSet, now: number, epochMs: number): void {
		const last = this.#last;
		// The head changes with each block that arrives in its epoch.
		const isSameEpoch = last?.head.height === head.height;
		this.#last = { head, at: isSameEpoch ? last.at : now };
		if (last === undefined || isSameEpoch) return;
		// Unless the head is a child of the last one, we have missed tipsets, and the epochs between may all have had one.
		const isChild = head.parents.some((cid) => last.head.key.includes(cid));
		// A test chain skips epochs in no time, and a full node that syncs passes old null rounds as quickly.
		const passedEpochs = Math.floor((now - last.at) / epochMs);
		this.noteTipSet(isChild ? Math.min(head.height - last.head.height - 1, passedEpochs) : 0);
	}

	/** Counts a tipset that has followed so many null rounds. */
	noteTipSet(nullRounds: number): void {
		const score = this.#score + Math.min(nullRounds, limits.chainStallEpochs) - 1;
		this.#score = Math.max(0, Math.min(score, SCORE.sparse));
		if (this.#score === SCORE.sparse || nullRounds >= limits.chainStallEpochs) this.#isSparse = true;
		else if (this.#score <= SCORE.sound) this.#isSparse = false;
	}
}
