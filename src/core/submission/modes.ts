/** Holds back the messages of a miner for which another system still submits. */

import { limits } from '../../domain/limits.ts';
import type { ChainView } from '../api.ts';
import type { Partition } from '../deadlines/index.ts';
import { isEpochReached, type Runtime } from '../runtime/index.ts';

/**
 * Why the miner's mode forbids a message for the partition now, or null. Standby yields to any pending message, because
 * a message with several partitions fails whole if one of them lands first.
 */
export function whyModeHolds(state: Runtime, { item }: Partition, { mode, pendingPosts }: ChainView): string | null {
	if (mode?.mode === 'shadow') return 'shadow';
	if (mode?.mode !== 'standby') return null;
	if (!isEpochReached(state, item.close - mode.beforeCloseEpochs)) return 'standby';
	// Near the close, the risk of a collision is better than a miss.
	if (pendingPosts === undefined) return isEpochReached(state, item.close - limits.hurryEpochs) ? null : 'no-pool';
	return pendingPosts.has(item.partition) ? 'pending-elsewhere' : null;
}
