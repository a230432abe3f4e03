/**
 * The table of known partitions, its indexes, and the time left until a deadline closes.
 *
 * An entry is one partition under one challenge, and its `item` describes the proof to make. There are three kinds:
 * `post` for a real deadline, `dry` for an operator's test, and `request` for a proof that a member has asked for.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import { challengeKey, workItem } from '../../codec/mesh/work-id.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { ALARMS, type Code, type Facts } from '../../domain/monitoring/alarms.ts';
import type { Challenge, ChallengeKey, DuePartition, WorkItem } from '../../domain/work.ts';
import {
	clearAlarm,
	currentEpoch,
	derived,
	grouped,
	ignore,
	isWithin,
	longEpochMs,
	msUntil,
	type Runtime,
	raiseAlarm,
	SortedMap,
	shortEpochMs,
} from '../runtime/index.ts';
import type { Partition, Uses } from './state.ts';

/**
 * Finds or adds a partition. Returns undefined if the table is full. `from` is the announcer, or null for a local
 * source.
 */
export function addPartition(
	state: Uses<'partitions' | 'manifests'>,
	item: WorkItem,
	from: NodeId | null,
): Partition | undefined {
	const known = state.partitions.get(item.id);
	if (known !== undefined) return known;
	if (state.partitions.size >= limits.works) {
		ignore(state, 'too-many-works');
		return undefined;
	}
	const partition = createPartition(state, item, from);
	state.partitions.set(item.id, partition);
	state.digestRevision++;
	state.manifests.obtain(item.sectorRoot, () => ({ sectors: null, fetching: false, retryAt: state.now, tries: 0 }));
	state.dirty = true;
	return partition;
}

function createPartition(state: Runtime, item: WorkItem, addedBy: NodeId | null): Partition {
	return {
		item,
		addedBy,
		firstSeenAt: state.now,
		announcers: new SortedMap(),
		tombstones: new SortedMap(),
		localView: 'unknown',
		posted: false,
		postponed: null,
	};
}

export function markPosted(partition: Partition): void {
	partition.posted = true;
}

/** Orders the partition as if it closed this much later (leases/planning/overload.ts). Null undoes that. */
export function postpone(partition: Partition, epochs: number | null): void {
	partition.postponed = epochs;
}

/**
 * The work items of a challenge. Known items are reused, because every head repeats them and hashing thousands of ids
 * is slow.
 */
export function itemsOf(
	state: Uses<'partitions'>,
	challenge: Challenge,
	due: readonly DuePartition[],
): readonly WorkItem[] {
	const { network } = state.config;
	const key = challengeKey(network, challenge);
	const group = byChallenge(state.partitions).get(key);
	const indexed = group && byIndex(group);
	return due.map((entry) => {
		const existing = indexed?.get(entry.partition)?.at(-1)?.item;
		const isSame = existing?.sectorRoot === entry.sectorRoot && existing.sectorCount === entry.sectorCount;
		return isSame ? existing : workItem(network, challenge, entry);
	});
}

export const byChallenge = grouped(({ item }: Partition) => item.key);
export const byClose = grouped(({ item }: Partition) => item.close);
export const byKind = grouped(({ item }: Partition) => item.kind);
export const byRoot = grouped(({ item }: Partition) => item.sectorRoot);
const byMiner = grouped(({ item }: Partition) => item.miner);

/** One challenge's partitions by their number. A number has several only if announcers disagree about its sectors. */
const byIndex = derived((partitions: readonly Partition[]) => Map.groupBy(partitions, ({ item }) => item.partition));

export function partitionsIn(state: Uses<'partitions'>, key: ChallengeKey): readonly Partition[] {
	return byChallenge(state.partitions).get(key)?.values() ?? [];
}

/** The partitions of the miner's deadlines, by close. */
export function partitionsOf(state: Uses<'partitions'>, miner: ActorId): readonly Partition[] {
	return byMiner(state.partitions).get(miner)?.derive(postsByClose) ?? [];
}

function postsByClose(partitions: readonly Partition[]): readonly Partition[] {
	return partitions.filter(({ item }) => item.kind === 'post').sort(compareCloses);
}

export function compareCloses({ item: a }: Partition, { item: b }: Partition): number {
	return a.close - b.close || a.partition - b.partition;
}

/** Cache of `recentPartitions` by epoch. A change of the table empties it. */
const recentCache = derived<Partition, Map<number, readonly Partition[]>>(() => new Map());

/**
 * The partitions that have not closed, or only just, by id. The table keeps the others for a day, but no rule acts on
 * them.
 */
export function recentPartitions({ partitions, clock, now }: Uses<'partitions'>): readonly Partition[] {
	const epoch = currentEpoch(clock, now);
	const cache = recentCache(partitions);
	const cached = cache.get(epoch);
	if (cached !== undefined) return cached;
	const groups = byClose(partitions);
	const recent = groups
		.keys()
		.filter((close) => epoch < 0 || epoch <= close + limits.announcementGraceEpochs)
		.flatMap((close) => groups.get(close)?.values() ?? [])
		.sort((a, b) => (a.item.id < b.item.id ? -1 : 1));
	cache.clear();
	cache.set(epoch, recent);
	return recent;
}

/** The known partitions of a challenge that have the given indexes. */
export function partitionsAt(state: Uses<'partitions'>, key: ChallengeKey, indexes: Bitfield): readonly Partition[] {
	return partitionsIn(state, key).filter(({ item }) => indexes.has(item.partition));
}

export function isClosed(state: Runtime, partition: Partition): boolean {
	return closesWithin(state, partition, 0);
}

export function closesWithin(state: Runtime, partition: Partition, ms: number): boolean {
	return isWithin(state, partition.item.close, ms, longEpochMs(state.clock), true) ?? false;
}

/** True while peers still sync statements about the partition. */
export function isReplicated({ clock, now }: Runtime, { item }: Partition): boolean {
	const epoch = currentEpoch(clock, now);
	return epoch < 0 || epoch <= item.close + limits.announcementGraceEpochs;
}

/** Milliseconds until the proof must be ready, negative afterwards. Zero for a deadline while no epoch is known. */
export function timeLeftMs({ clock, now }: Runtime, { item, request }: Partition): number {
	if (request !== undefined) return request.dueAt - limits.marginEpochs * shortEpochMs(clock) - now;
	return msUntil(clock, item.close - limits.marginEpochs, now, shortEpochMs(clock)) ?? 0;
}

/** Raises an alarm whose subject or `work` fact is a work id, adding the miner, deadline and partition index. */
export function raisePartitionAlarm<C extends Code>(
	state: Uses<'partitions'>,
	code: C,
	subject: string,
	facts: Facts<C>,
): void {
	const item = state.partitions.get((facts.work ?? subject) as WorkId)?.item;
	const location = item && { miner: minerAddress(item.miner), deadline: item.deadline, partition: item.partition };
	raiseAlarm(state, code, subject, { ...location, ...facts });
}

/** These alarms warn of a miss. After the close, `deadline-missed` says whether it happened. */
export function clearClosedAlarms(state: Uses<'partitions'>): void {
	for (const { alarm } of state.alarms.values()) {
		const partition = ALARMS[alarm.code].ends === 'close' ? state.partitions.get(alarm.subject as WorkId) : undefined;
		if (partition !== undefined && isClosed(state, partition)) clearAlarm(state, alarm.code, alarm.subject);
	}
}
