/**
 * Lists the proofs that the mesh must still make before the miner software has all those of one deadline. The hand-back
 * to lotus-miner is decided from that list (node/proving/requests/hand-back.ts).
 *
 * The software requests a deadline's partitions in ascending order, a few at a time, and leaves out those that it cannot
 * read. So besides the open requests, only the readable partitions behind the last request count.
 *
 * Example: a deadline has the partitions 0 to 5, and no storage node has a sector of 0 or 4. The requests for 1 and 2
 * are open. The mesh must prove 1, 2, 3 and 5.
 */

import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import type { ActorId, Hex32 } from '../../../domain/ids.ts';
import type { WorkItem } from '../../../domain/work.ts';
import { isClosed, manifestOf, type Partition, recentPartitions, requestsIn, urgency } from '../../deadlines/index.ts';
import { hasRole } from '../../membership/index.ts';
import { bestResult } from '../../proofs/index.ts';
import { longEpochMs, msUntil } from '../../runtime/index.ts';
import { holdersOf } from '../../sectors/index.ts';
import { incompleteWorks, unprovenPartitions } from '../planning/unproven.ts';
import type { LeasesContext } from '../state.ts';

export interface NeededProof {
	/** One proof serves them all. In standby mode, the mesh's own proof also answers the request. */
	readonly items: readonly [WorkItem, ...WorkItem[]];
	/** False for other work that gets the slots first. */
	readonly isRequested: boolean;
	/** Nobody starts it before the software has the answers to its open requests, and asks for it. */
	readonly isLater: boolean;
}

/** A request does not name its deadline, but has that deadline's randomness. */
export interface CallerDeadline {
	readonly miner: ActorId;
	readonly randomness: Hex32;
	/** The highest partition that was requested, or -1. The core forgets an answered request, so the caller keeps this. */
	readonly lastRequested: number;
}

export interface RequestedDeadline extends Pick<CallerDeadline, 'lastRequested'> {
	readonly close: number | undefined;
	/** The time until the close. Null if no chain node has announced the deadline. */
	readonly closesInMs: number | null;
	/** The software has sent its proofs, so it will request no more. */
	readonly hasLanded: boolean;
	/** In the order in which they are proven. */
	readonly proofs: readonly NeededProof[];
}

/** The randomness of the deadline that the miner's software works on, or is about to start. */
export function currentRandomness(state: LeasesContext, miner: ActorId): Hex32 | undefined {
	const due = duePartitions(state, miner).toSorted((a, b) => a.item.close - b.item.close);
	const deadlines = Map.groupBy(due, ({ item }) => item.randomness);
	return deadlines.entries().find(([, partitions]) => !hasLanded(state, partitions))?.[0];
}

/** `others` are the deadlines of other miners that wait for proofs. Their later partitions need slots too. */
export function requestedDeadline(
	state: LeasesContext,
	deadline: CallerDeadline,
	others: readonly CallerDeadline[],
): RequestedDeadline {
	const isOfDeadline = (partition: Partition): boolean => belongsTo(partition, deadline);
	const open = requestsIn(state.partitions).filter(({ announcers }) => announcers.size > 0);
	const later = [...others, deadline].flatMap((one) => notYetRequested(state, one));
	const requested = new Set([...open, ...later].filter(isOfDeadline));

	// Other work that waits for its sectors takes no slot.
	const incomplete = incompleteWorks(state);
	const unproven = unprovenPartitions(state, recentPartitions(state)).filter(
		(partition) => requested.has(partition) || !incomplete.has(partition.item.id),
	);
	const queue = [...new Set([...unproven, ...later])].sort((a, b) => urgency(state, a) - urgency(state, b));
	const byInputs = Map.groupBy(queue, ({ item }) => `${item.miner}/${item.randomness}/${item.sectorRoot}`);
	const proofs = [...byInputs.values()].map((equal) => ({
		items: equal.map(({ item }) => item) as [WorkItem, ...WorkItem[]],
		isRequested: equal.some((partition) => requested.has(partition)),
		isLater: equal.every((partition) => requested.has(partition) && !unproven.includes(partition)),
	}));

	const due = duePartitions(state, deadline.miner).filter(isOfDeadline);
	const close = due[0]?.item.close;
	return {
		close,
		closesInMs: close === undefined ? null : msUntil(state.clock, close, state.now, longEpochMs(state.clock)),
		hasLanded: hasLanded(state, due),
		lastRequested: lastRequested(state, deadline),
		proofs: proofs.slice(0, proofs.findLastIndex(({ isRequested }) => isRequested) + 1),
	};
}

function belongsTo({ item }: Partition, { miner, randomness }: CallerDeadline): boolean {
	return item.miner === miner && item.randomness === randomness;
}

function notYetRequested(state: LeasesContext, deadline: CallerDeadline): readonly Partition[] {
	const last = lastRequested(state, deadline);
	return duePartitions(state, deadline.miner)
		.filter((partition) => belongsTo(partition, deadline) && partition.item.partition > last)
		.filter((partition) => bestResult(state, partition) === null && isReadable(state, partition));
}

/** A request lacks the sectors that the software cannot read, so it is matched to its partition by any common sector. */
function lastRequested(state: LeasesContext, deadline: CallerDeadline): number {
	const sectorsOf = (partition: Partition): Bitfield => manifestOf(state, partition) ?? Bitfield.empty;
	const requests = requestsIn(state.partitions).filter((request) => belongsTo(request, deadline));
	const sectors = unionOf(requests.map(sectorsOf));
	const requested = duePartitions(state, deadline.miner).filter(
		(partition) => belongsTo(partition, deadline) && sectorsOf(partition).intersect(sectors).size > 0,
	);
	return Math.max(deadline.lastRequested, ...requested.map(({ item }) => item.partition));
}

/** The software sends nothing before its last proof. Unless the mesh may send too, one landed partition shows that. */
function hasLanded(state: LeasesContext, due: readonly Partition[]): boolean {
	const posted = due.find((partition) => partition.posted);
	if (posted === undefined) return false;
	const isOnlySender = state.watchedMiners.includes(posted.item.miner);
	return isOnlySender || due.every((partition) => partition.posted || !isReadable(state, partition));
}

/** A mesh without storage nodes reads through the miner software, and cannot know what that has lost. */
function isReadable(state: LeasesContext, partition: Partition): boolean {
	const { miner } = partition.item;
	const sectors = manifestOf(state, partition);
	if (sectors === null) return false;
	const hasStorage = state.roster.roster.peers.some(({ id }) => hasRole(state, id, 'storage', miner));
	return !hasStorage || holdersOf(state, miner, sectors).length > 0;
}

function duePartitions(state: LeasesContext, miner: ActorId): readonly Partition[] {
	return recentPartitions(state).filter(
		(partition) => partition.item.kind === 'post' && partition.item.miner === miner && !isClosed(state, partition),
	);
}
