/**
 * Tells a late proof from one that the mesh keeps back on purpose, in standby mode or as a held proof.
 *
 * Invariant: such a proof is late only once its message should have landed. A partition without a proof is never on
 * schedule.
 *
 * Example: a deadline closes at epoch 100, and standby mode sends 15 epochs before that. The finished proof is on
 * schedule up to epoch 89, and late from 90.
 */
import type { ItemView } from '../../../core/api.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { setBounded } from '../../../domain/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';

/** The time that a message needs to land. */
const SENDING_EPOCHS = 5;

export class SendTimes {
	readonly #core: Pick<CoreReader, 'epoch' | 'chainView'>;
	/**
	 * The last epoch in which each proof was seen to be held. Its `heldUntil` will not do, because a hold can end early.
	 */
	readonly #held = new Map<WorkId, number>();

	constructor(core: Pick<CoreReader, 'epoch' | 'chainView'>) {
		this.#core = core;
	}

	/** True while the mesh keeps a finished proof back on purpose, and then until its message should have landed. */
	isOnSchedule({ work, miner, close, result }: ItemView): boolean {
		if (result === null) return false;
		const now = this.#core.epoch();
		const mode = this.#core.chainView(miner)?.mode;
		if (result.heldUntil !== null) setBounded(this.#held, work, now, limits.works);
		const standbyEpoch = mode?.mode === 'standby' ? close - mode.beforeCloseEpochs : -Infinity;
		const releaseEpoch = (this.#held.get(work) ?? -Infinity) + 1;
		return now < Math.max(standbyEpoch, releaseEpoch) + SENDING_EPOCHS;
	}
}
