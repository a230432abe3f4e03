/**
 * Keeps the table of partitions from growing without bound. Housekeeping removes old ones (`retireExpired`). A chain
 * node may announce only so many (`announcerQuota`), and a full table drops the least useful ones (`evictFor`). Every
 * removal goes through `retire`.
 *
 * A partition is kept for a proving period after its close. The quotas and eviction matter only if more than
 * `limits.works` would be kept, as when a faulty chain node announces partitions that do not exist.
 */

import type { ActorId, NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { WorkItem } from '../../domain/work.ts';
import {
	clearAlarmsOf,
	currentEpoch,
	del,
	emit,
	epochNow,
	isReached,
	keys,
	largestGroup,
	latestEpoch,
	logDecision,
	longEpochMs,
} from '../runtime/index.ts';
import { byChallenge, byClose, byKind, byRoot, compareCloses, recentPartitions } from './partitions.ts';
import type { Partition, Tables, Usage, Uses } from './state.ts';

/** Partitions retired per second: a deadline of 3,000 takes under a minute. */
export const RETIRED_PER_SECOND = 64;

/**
 * How many more partitions the announcer may add for the miner. Its open partitions count unless the local full node
 * confirms them. One announcer can never fill the table, which would make every further announcement scan it for room.
 */
export function announcerQuota(state: Uses<'partitions'>, from: NodeId, miner: ActorId): number {
	const epoch = currentEpoch(state.clock, state.now);
	let leftForMiner: number = limits.announcerWorks;
	let leftOverall = limits.works / 2;
	for (const { item, addedBy, localView } of recentPartitions(state)) {
		if (addedBy !== from || localView === 'agrees' || epoch > item.close) continue;
		leftOverall--;
		if (item.miner === miner) leftForMiner--;
	}
	return Math.min(leftForMiner, leftOverall);
}

/**
 * Makes room for a batch of items with one scan of the table. Evicts in this order, each group by earliest close:
 * partitions that the local full node contradicts, closed ones, the surplus of the largest sole announcer and, if
 * `from` is null, any known only from peers.
 */
export function evictFor(state: Tables, usage: Usage, items: readonly WorkItem[], from: NodeId | null): void {
	const incoming = new Set(items.map(({ id }) => id));
	const excess = state.partitions.size + items.filter(({ id }) => !state.partitions.has(id)).length - limits.works;
	if (excess <= 0) return;
	const epoch = currentEpoch(state.clock, state.now);
	const idle = state.partitions
		.values()
		.filter((partition) => !usage.hasJob(partition) && !incoming.has(partition.item.id))
		.sort(compareCloses);
	const evictable = new Set([
		...idle.filter(({ localView }) => localView === 'differs'),
		...idle.filter(({ item }) => epoch > item.close + limits.announcementGraceEpochs),
		...announcerSurplus(usage, idle, from),
		...idle.filter(({ localView }) => from === null && localView === 'unknown'),
	]);
	retire(state, [...evictable].slice(0, excess), 'no-room');
}

/**
 * Among the unproven partitions that only one announcer supports, finds the announcer with the most. Returns enough of
 * its partitions to even it out with `from`: if it has 100 and `from` has 20, that is 40. A flooding announcer thus
 * loses its own entries, and never displaces one that two announcers support.
 */
function announcerSurplus(usage: Usage, partitions: readonly Partition[], from: NodeId | null): readonly Partition[] {
	const lone = partitions.filter(
		(partition) => partition.localView === 'unknown' && partition.announcers.size < 2 && !usage.hasResult(partition),
	);
	const announcerOf = ({ announcers }: Partition): NodeId | null => announcers.keys()[0] ?? null;
	const largest = largestGroup(lone, announcerOf);
	const fromCount = lone.filter((partition) => announcerOf(partition) === from).length;
	return largest.slice(0, Math.floor((largest.length - fromCount) / 2));
}

/** Retires partitions one proving period after their close, and dry runs soon after theirs. */
export function retireExpired(state: Tables, usage: Usage): void {
	const epoch = epochNow(state);
	if (epoch < 0) return;
	const latest = latestEpoch(state.clock, state.now);
	const old: Partition[] = [];
	for (const close of byClose(state.partitions).keys()) {
		if (epoch <= close + limits.retentionEpochs) break;
		old.push(...(byClose(state.partitions).get(close)?.values() ?? []).filter(({ item }) => item.kind === 'post'));
	}
	const dry = byKind(state.partitions).get('dry')?.values() ?? [];
	const recent = recentPartitions(state).filter(({ item }) => item.kind !== 'dry');
	const ended = [...old, ...dry, ...recent]
		.filter((partition) => isExpired(state, partition, epoch) || isTooFarAhead(usage, partition, latest))
		.filter((partition) => !usage.hasJob(partition))
		// Retiring a whole deadline in one step would delay the other rules.
		.slice(0, RETIRED_PER_SECOND);
	const tooFarAhead = new Set(ended.filter((partition) => isTooFarAhead(usage, partition, latest)));
	const expired = ended.filter((partition) => !tooFarAhead.has(partition));
	retire(state, [...tooFarAhead], 'not-timely');
	retire(state, expired, 'past-retention');
}

function isExpired(state: Tables, { item, firstSeenAt }: Partition, epoch: number): boolean {
	if (item.kind === 'dry') return epoch > item.close + limits.announcementGraceEpochs;
	if (item.kind !== 'post' || epoch <= item.close + limits.retentionEpochs) return false;
	// Also wait by local time, so that one false epoch report cannot retire a partition that is still open.
	return isReached(state, firstSeenAt + (item.close - item.challenge) * longEpochMs(state.clock));
}

/**
 * True for a far-future partition that was accepted before any epoch was known. If it has a result or a message, the
 * epoch is wrong instead.
 */
function isTooFarAhead(usage: Usage, partition: Partition, latest: number): boolean {
	if (partition.localView === 'agrees' || partition.item.challenge <= latest + limits.announcementAheadEpochs)
		return false;
	return !usage.hasResult(partition) && !usage.hasLiveMessage(partition);
}

/** Discards one announcer's statements about the partition. Retires it if no announcer is left and it is not in use. */
export function dropAnnouncer(state: Tables, usage: Usage, partition: Partition, from: NodeId, why: string): void {
	const { item, announcers, tombstones, localView } = partition;
	announcers.delete(from);
	tombstones.delete(from);
	const needed =
		localView === 'agrees' || usage.hasResult(partition) || usage.hasLiveMessage(partition) || usage.hasJob(partition);
	if (announcers.size === 0 && !needed && state.partitions.has(item.id)) retire(state, [partition], why);
}

/** Removes partitions, along with the announcements and manifests that no other partition needs. */
export function retire(state: Tables, partitions: readonly Partition[], why: string): void {
	if (partitions.length === 0) return;
	for (const { item } of partitions) {
		logDecision(state, 'retire', why, { work: item.id });
		state.partitions.delete(item.id);
		state.retired.push(item.id);
		clearAlarmsOf(state, item.id);
	}
	dropUnusedAnnouncements(state, partitions);
	dropUnusedManifests(state, partitions);
}

function dropUnusedAnnouncements(state: Tables, retired: readonly Partition[]): void {
	for (const key of new Set(retired.map(({ item }) => item.key))) {
		if (byChallenge(state.partitions).has(key)) continue;
		for (const identity of state.announcements.statements.get(key)?.keys() ?? [])
			del(state, keys.announcement(key, identity));
		state.announcements.statements.delete(key);
	}
}

/** A manifest is a partition's list of sectors. Partitions with the same sectors share one. */
function dropUnusedManifests(state: Tables, retired: readonly Partition[]): void {
	const roots = new Set(retired.map(({ item }) => item.sectorRoot));
	for (const { item } of retired) {
		const manifest = item.kind === 'request' ? state.manifests.get(item.sectorRoot) : undefined;
		if (manifest?.sectors == null) continue;
		// The miner software may repeat an ended request at once. So its manifest stays until `pruneManifests` deletes it.
		manifest.retryAt = state.now + limits.namelessManifestMs;
		roots.delete(item.sectorRoot);
	}
	for (const root of roots) {
		if (byRoot(state.partitions).has(root)) continue;
		state.manifests.delete(root);
		emit(state, { type: 'forget-manifest', root });
	}
}

/** Returns the partitions retired since the last call. Call it after every function that takes a `Usage`. */
export function takeRetired(state: Uses<'retired'>): readonly WorkId[] {
	return state.retired.splice(0);
}
