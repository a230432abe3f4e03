/**
 * Tells a late proof from one that the mesh will send in time. A proof that is not on chain near its close normally
 * raises `deadline-at-risk`. But the mesh may have a good reason:
 *
 * - Its slots are busy, and will still finish the proof before the safety margin.
 * - In standby mode, it lets the miner software send first.
 * - It holds back a proof that skips sectors, in case they return.
 *
 * Invariant: such a proof is late only once its message should have landed. A missing proof that has fallen behind stays
 * late, because the end of its alarm would look like a repair.
 *
 * Example: a deadline closes at epoch 100, and standby mode sends 15 epochs before that. The finished proof is on
 * schedule up to epoch 89, and late from 90.
 */
import type { ItemView } from '../../../core/api.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';

/** The time that a message needs to land. */
const SENDING_EPOCHS = 5;
/** The same through a degraded full node. It ends at the safety margin. */
const SLOW_SENDING_EPOCHS = 12;

type Core = Pick<CoreReader, 'epoch' | 'chainView' | 'standbyEpoch' | 'timelyProofs'>;

export class SendTimes {
	readonly #core: Core;
	/** The last epoch in which each proof was kept back. Its planned epoch will not do, because a wait can end early. */
	readonly #lastKeptEpoch = new Map<WorkId, number>();
	/** The last epoch in which each missing proof was expected in time. Null once it has fallen behind. */
	readonly #lastTimelyEpoch = new Map<WorkId, number | null>();

	constructor(core: Core) {
		this.#core = core;
	}

	/** Call this before each round of `isOnSchedule`. It looks ahead, so that a proof which has just ended has time to land. */
	update(): void {
		const now = this.#core.epoch();
		for (const work of this.#core.timelyProofs(now + limits.atRiskEpochs + SENDING_EPOCHS)) {
			if (this.#lastTimelyEpoch.get(work) !== null) setBounded(this.#lastTimelyEpoch, work, now, limits.works);
		}
	}

	isOnSchedule(item: ItemView, isChainDegraded: boolean): boolean {
		const { work, miner, result } = item;
		const now = this.#core.epoch();
		const mode = this.#core.chainView(miner)?.mode?.mode;
		// In the other modes the mesh sends nothing, so its own progress is no reason to wait.
		const isSending = mode === 'active' || mode === 'standby';
		const timelyEpoch = (isSending ? this.#lastTimelyEpoch.get(work) : null) ?? -Infinity;

		// The proof does not exist yet. It is on schedule while the core expects it in time.
		if (result === null) {
			// One epoch allows for the pause between two proofs, and for verifying the last one.
			const isExpected = now <= timelyEpoch + 1;
			// A proof that has had no prover so far has not fallen behind. If one returns in time, that is a repair.
			if (!isExpected && this.#lastTimelyEpoch.has(work)) setBounded(this.#lastTimelyEpoch, work, null, limits.works);
			return isExpected;
		}

		// The proof exists. Its message is due when the last of the three reasons has ended.
		const standbyEpoch = this.#core.standbyEpoch(work);
		const isKeptBack = result.heldUntil !== null || now < standbyEpoch;
		if (isKeptBack) setBounded(this.#lastKeptEpoch, work, now, limits.works);
		const releaseEpoch = (this.#lastKeptEpoch.get(work) ?? -Infinity) + 1;
		const dueEpoch = Math.max(timelyEpoch, standbyEpoch, releaseEpoch);
		return now < dueEpoch + SENDING_EPOCHS || (isSending && isChainDegraded && this.#isSlowButOnTime(item, dueEpoch));
	}

	/**
	 * Through a degraded full node, a message takes longer, and waits for those of the other partitions. The view that
	 * shows its landing also comes late. That full node has its own warning.
	 */
	#isSlowButOnTime({ miner, open, close, submission }: ItemView, dueEpoch: number): boolean {
		const view = this.#core.chainView(miner);
		if (view === undefined) return false;
		// Once the mpool has the message, only a view can show that it has not landed.
		const epoch = submission?.phase === 'pending' ? view.epoch : this.#core.epoch();
		const endEpoch = close - limits.marginEpochs;
		if (epoch >= endEpoch) return false;
		if (epoch < dueEpoch + SLOW_SENDING_EPOCHS) return true;
		const { due = [], posted } = view.challenges.find(({ challenge }) => challenge.close === close) ?? {};
		const landed = posted?.size ?? 0;
		// The messages that have landed account for the wait, and at their pace the rest land before the safety margin.
		const isQueued = epoch < open + landed * limits.slowMessageEpochs;
		return isQueued && landed / due.length >= (epoch - open) / (endEpoch - open);
	}
}
