/** A proof is late only after the epoch at which the mesh means to send it. */
import type { ItemView } from '../../../core/api.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { setBounded } from '../../../domain/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';

/** The time that a message needs to land. */
const SENDING_EPOCHS = 5;

export class SendTimes {
	readonly #core: Pick<CoreReader, 'epoch' | 'chainView'>;
	/** The last epoch in which each proof was held. A hold can end early. */
	readonly #held = new Map<WorkId, number>();

	constructor(core: Pick<CoreReader, 'epoch' | 'chainView'>) {
		this.#core = core;
	}

	/** True while the mesh keeps a finished proof back on purpose, and then until its message should have landed. */
	isOnSchedule({ work, miner, close, result }: ItemView): boolean {
		if (result === null) return false;
		const [now, mode] = [this.#core.epoch(), this.#core.chainView(miner)?.mode];
		if (result.heldUntil !== null) setBounded(this.#held, work, now, limits.works);
		const standby = mode?.mode === 'standby' ? close - mode.beforeCloseEpochs : -Infinity;
		return now < Math.max(standby, (this.#held.get(work) ?? -Infinity) + 1) + SENDING_EPOCHS;
	}
}
