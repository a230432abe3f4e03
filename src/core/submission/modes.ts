/** Holds back the messages of a miner for which another system may still submit. */

import { limits } from '../../domain/limits.ts';
import { sendsNothing } from '../../domain/mode.ts';
import type { ChainView } from '../api.ts';
import { type Partition, partitionsIn } from '../deadlines/index.ts';
import { bestResult } from '../proofs/index.ts';
import { isEpochReached } from '../runtime/index.ts';
import type { Uses } from './state.ts';

/** False if not even a message that is already signed may be pushed or replaced. */
export function maySend({ mode }: ChainView): boolean {
	return !sendsNothing(mode?.mode) && mode?.mode !== 'unknown';
}

/** True if the other system sends from the miner's sender too. */
export function isBorrowed({ mode }: ChainView): boolean {
	return mode?.mode !== 'unknown' && mode?.borrowed !== undefined;
}

/** Why the miner's mode forbids a message for the partition now, or null. */
export function whyModeHolds(
	state: Uses<'partitions' | 'results'>,
	{ item }: Partition,
	{ mode, pendingPosts }: ChainView,
): string | null {
	if (mode?.mode === 'unknown') return 'mode-unknown';
	if (mode?.mode === 'watch') return 'watch';
	if (mode?.mode === 'shadow') return 'shadow';
	if (mode?.mode !== 'standby') return null;
	if (!isEpochReached(state, item.close - mode.beforeCloseEpochs)) return 'standby';
	// Near the close, the risk of a collision is better than a miss.
	const isUrgent = isEpochReached(state, item.close - limits.hurryEpochs);
	if (pendingPosts === undefined) return isUrgent ? null : 'no-pool';
	if (!pendingPosts.has(item.partition) || isEpochReached(state, item.close - limits.lastEpochs)) return null;
	// The pending message fails whole once one of its partitions has landed, so the mesh must be able to send them all.
	const lacksProof = (other: Partition): boolean =>
		pendingPosts.has(other.item.partition) && !other.posted && bestResult(state, other) === null;
	return isUrgent && !partitionsIn(state, item.key).some(lacksProof) ? null : 'pending-elsewhere';
}
