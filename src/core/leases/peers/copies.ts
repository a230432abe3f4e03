/**
 * Counts the copies of a proof in progress. Slow leases do not count, so peers that hold leases without working cannot
 * block a partition (docs/development/adr/0011).
 */

import type { NodeId } from '../../../domain/ids.ts';
import type { Partition } from '../../deadlines/index.ts';
import { isSilentFor } from '../../membership/index.ts';
import { shortEpochMs } from '../../runtime/index.ts';
import { pastNoReturn } from '../../slots/index.ts';
import { isLatestStart, type Load } from '../planning/load.ts';
import type { LeasesContext } from '../state.ts';
import { isReserveOnTime, isSlow, type LiveLease } from './expiry.ts';

/** How long a prover that a network split has cut off is assumed to work on: twice the length of a 5-minute split. */
export const SPLIT_MS = 600_000;

export function countCopies(
	state: LeasesContext,
	partition: Partition,
	load: Load,
	leases: readonly LiveLease[],
): number {
	return leases.filter((held) => mayBeSplitOff(state, partition, load, held.node) || !isSlow(state, partition, held))
		.length;
}

/**
 * True past the point of no return if no lease counts as a copy and no reserve slot is on time. The partition is then
 * treated as unclaimed.
 */
export function allLeasesStalled(
	state: LeasesContext,
	partition: Partition,
	load: Load,
	leases: readonly LiveLease[],
): boolean {
	if (!pastNoReturn(state, partition) || countCopies(state, partition, load, leases) > 0) return false;
	return !leases.some((held) => isReserveOnTime(state, partition, held));
}

/**
 * A holder across a network split is probably still proving. It counts as a copy until the split exceeds
 * `SPLIT_MS` or the latest start time arrives.
 */
function mayBeSplitOff(state: LeasesContext, partition: Partition, load: Load, node: NodeId): boolean {
	const peer = state.peers.get(node);
	if (peer === undefined || !peer.splitOff || isLatestStart(state, partition, load, shortEpochMs(state.clock)))
		return false;
	return !isSilentFor(state, peer, SPLIT_MS);
}
