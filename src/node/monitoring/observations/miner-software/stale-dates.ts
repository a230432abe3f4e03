/**
 * Faults of the miner software are dated with this node's epoch, which does not advance while its full node is down or
 * syncing. Such a date is too early, and standby would take a fault after the challenge for one before it.
 *
 * A full node that is a few epochs behind looks healthy. But when it catches up, the epoch moves faster than time allows.
 * So dates are corrected then.
 *
 * Example: our full node stops at epoch 97, and returns at 106. A worker's restart at 103 is first dated 97, and then 105.
 */
import type { Needs } from '../../../base/node-base.ts';

export type Redate = (epoch: number) => number;

/** Call the result once in each round, and apply what it returns to every date that is kept. */
export function staleDates({ core, clock }: Needs<'core' | 'clock'>): () => Redate {
	let last = { epoch: -1, atMs: 0, step: 0 };
	return () => {
		const epoch = core.epoch();
		const step = last.epoch < 0 ? 0 : epoch - last.epoch;
		const hasJumped = step > 1 + (clock.now() - last.atMs) / core.longEpochMs();
		// The chain grows while a full node syncs, so it catches up in jumps that get smaller. Each moves the dates on.
		const firstStale = step < last.step ? last.epoch - 1 : last.epoch;
		last = { epoch, atMs: clock.now(), step: step || last.step };
		return (date) => {
			// The epoch is -1 until a starting node has learned it.
			if (date === -1) return epoch;
			return hasJumped && date >= firstStale ? Math.max(date, epoch - 1) : date;
		};
	};
}
