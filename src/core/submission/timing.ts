/**
 * The phases before a close, which all rules of submission share. While there is time, submitters wait for each other
 * so that nothing is paid for twice. The waits shrink as the close comes nearer, because a miss costs far more than a
 * fee.
 *
 * Invariant: a phase depends only on the epoch and the close, so submitters with the same head agree on it.
 *
 * Example: a deadline closes at epoch 160.
 *
 *     until 151    calm           turns are 2 epochs apart
 *     from 152     urgent         turns are 1 epoch apart
 *     from 157     last chance    nobody waits for a turn
 *     from 159     too late       the message would not land before the close
 */

import { limits } from '../../domain/limits.ts';
import type { ChainView } from '../api.ts';

/** The first epoch in which a message is urgent. */
export function urgentFrom(close: number): number {
	return close - limits.hurryEpochs;
}

export function isUrgent(epoch: number, close: number): boolean {
	return epoch >= urgentFrom(close);
}

/** In the last epochs before the close, submitters stop waiting for each other. */
export function isLastChance(epoch: number, close: number): boolean {
	return epoch >= close - limits.lastEpochs;
}

/** True if a message signed now can still be included before the close. */
export function mayLand(epoch: number, close: number): boolean {
	return epoch < close - 1;
}

/** The length of a step, which is the number of epochs between the turns of two submitters. */
export function rankStep(epoch: number, close: number): number {
	if (isLastChance(epoch, close)) return 0;
	return isUrgent(epoch, close) ? 1 : limits.turnEpochs;
}

/**
 * Whole steps since an epoch. A long step cut off by the switch to short steps does not count, or two turns would
 * coincide.
 */
export function stepsSince(since: number, epoch: number, close: number): number {
	const calmEpochs = Math.max(0, Math.min(epoch, urgentFrom(close)) - since);
	const urgentEpochs = Math.max(0, epoch - Math.max(since, urgentFrom(close)));
	return Math.floor(calmEpochs / limits.turnEpochs) + urgentEpochs;
}

/**
 * Epochs to allow for inclusion. If the mpool is unreadable, a message in the head tipset looks pending for one more
 * epoch.
 */
export function landingEpochs({ epoch, sender }: ChainView, close: number): number {
	return isUrgent(epoch, close) && sender.pool !== null ? 1 : limits.turnEpochs;
}
