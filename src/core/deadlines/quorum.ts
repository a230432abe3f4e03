/**
 * Decides whether a partition is really due. The local full node has the last word. Without one, two chain nodes must
 * agree, or one if the roster has no second.
 *
 * A partition on which they agree is confirmed. An unconfirmed one is still proven after a short wait, because the
 * second chain node may be down. It comes after all confirmed work, so this file also defines that order (`urgency`).
 */

import type { ActorId, NodeId } from '../../domain/ids.ts';
import type { WaitReason } from '../api.ts';
import { membersWith } from '../membership/index.ts';
import { isReached, shortEpochMs } from '../runtime/index.ts';
import type { Partition, Uses } from './state.ts';

/** How long to wait for a second announcer: the longer of these two. */
export const LONE_ANNOUNCER_EPOCHS = 2;
export const LONE_ANNOUNCER_MS = 3_000;
export const ANNOUNCER_QUORUM = 2;
/** Larger than any real epoch. */
const AFTER_ALL_EPOCHS = 2 ** 48;

/** True if the local full node or a quorum of announcers shows the partition as due. A request needs neither. */
export function isConfirmed(state: Uses<'roster'>, partition: Partition): boolean {
	if (partition.localView === 'agrees' || partition.item.kind === 'request') return true;
	if (partition.announcers.size >= ANNOUNCER_QUORUM) return true;
	return partition.announcers.size >= quorumFor(state, partition);
}

/** True if a quorum retracted the partition and fewer than two announcers still support it. */
export function isCancelled(state: Uses<'roster'>, partition: Partition): boolean {
	if (partition.item.kind === 'request') return partition.announcers.size === 0;
	if (partition.localView === 'agrees' || partition.tombstones.size === 0) return false;
	if (partition.item.kind === 'dry') return true;
	if (countSupporters(partition) >= ANNOUNCER_QUORUM) return false;
	return partition.tombstones.size >= quorumFor(state, partition);
}

function quorumFor(state: Uses<'roster'>, { item }: Partition): number {
	return Math.min(ANNOUNCER_QUORUM, Math.max(1, membersWith(state, 'chain', item.miner).length));
}

/**
 * True if the local full node or the announcers say that the partition is not due. Nothing is fetched or read for it.
 */
export function isRejected(state: Uses<'roster'>, partition: Partition): boolean {
	return partition.localView === 'differs' || isCancelled(state, partition);
}

export function setWatchedMiners(state: Uses<'watchedMiners'>, miners: readonly ActorId[]): void {
	state.watchedMiners = miners;
}

/** True for a deadline's partition of a miner in watch mode. Nothing is read or proven for it. */
export function isOnlyWatched(state: Uses<'watchedMiners'>, { item }: Partition): boolean {
	return item.kind === 'post' && state.watchedMiners.includes(item.miner);
}

/**
 * Why the partition is not treated as due, or null if it is. A single announcer is accepted after a short wait, because
 * a false announcement costs only compute time.
 */
export function whyNotDue(state: Uses<'roster' | 'watchedMiners'>, partition: Partition): WaitReason | null {
	if (isOnlyWatched(state, partition)) return 'watch-mode';
	if (isCancelled(state, partition)) return 'cancelled';
	if (partition.localView === 'agrees' || partition.item.kind === 'dry') return null;
	if (partition.localView === 'differs') return 'announcement-differs';
	if (isConfirmed(state, partition)) return null;
	if (partition.announcers.size === 0) return 'one-announcer';
	// Wait by local time. The silent chain node could hold the mesh epoch back indefinitely.
	const waitMs = Math.max(LONE_ANNOUNCER_MS, LONE_ANNOUNCER_EPOCHS * shortEpochMs(state.clock));
	return isReached(state, partition.firstSeenAt + waitMs) ? null : 'one-announcer';
}

/** Sort key, lowest first: confirmed partitions by close, then unconfirmed ones by close, then dry runs. */
export function urgency(state: Uses<'roster'>, partition: Partition): number {
	if (partition.item.kind === 'dry') return Number.MAX_SAFE_INTEGER;
	return orderingClose(partition) + (isConfirmed(state, partition) ? 0 : AFTER_ALL_EPOCHS);
}

/**
 * The close by which work is ordered. It is later than the real one if the miner has a backlog: more partitions than
 * the slots can prove, which must not make other miners late (leases/planning/overload.ts).
 */
export function orderingClose({ item, postponed }: Partition): number {
	return item.close + (postponed ?? 0);
}

/**
 * 0 for an ordinary partition, 1 in a backlog, 2 if unconfirmed. The plan for a partition ignores those with a higher
 * number. So a backlog or a false announcement cannot make an ordinary proof start early and skip sectors.
 */
export function tierOf(state: Uses<'roster'>, partition: Partition): number {
	if (!isConfirmed(state, partition)) return 2;
	return partition.postponed === null ? 0 : 1;
}

/** The announcer of an unconfirmed partition. */
export function soleAnnouncer({ announcers }: Partition): NodeId | undefined {
	return announcers.keys()[0];
}

/** The number of announcers that have not retracted the partition. */
export function countSupporters({ announcers, tombstones }: Partition): number {
	return announcers.keys().filter((from) => !tombstones.has(from)).length;
}
