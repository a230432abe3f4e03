/** The table of known partitions, its indexes, and the time left until a deadline closes. */

import { minerAddress } from '../../codec/address.ts';
import { challengeKey, workItem } from '../../codec/work-id.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Challenge, ChallengeKey, DuePartition, WorkItem } from '../../domain/work.ts';
import type { AlarmCode } from '../api.ts';
import {
	clearAlarm,
	currentEpoch,
	derived,
	type Facts,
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
	};
}

export function markPosted(partition: Partition): void {
	partition.posted = true;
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
	const same = byIndex(state.partitions).get(key);
	return due.map((entry) => {
		const known = same?.get(entry.partition)?.at(-1)?.item;
		const isSame = known?.sectorRoot === entry.sectorRoot && known.sectorCount === entry.sectorCount;
		return isSame ? known : workItem(network, challenge, entry);
	});
}

export const byChallenge = derived((partitions: readonly Partition[]) =>
	Map.groupBy(partitions, ({ item }) => item.key),
);

/** By challenge and partition index. An index has several entries only if announcers disagree about its sectors. */
const byIndex = derived((partitions: readonly Partition[]) => {
	const challenges = Map.groupBy(partitions, ({ item }) => item.key);
	return new Map([...challenges].map(([key, group]) => [key, Map.groupBy(group, ({ item }) => item.partition)]));
});

export const byEarliestClose = derived((partitions: readonly Partition[]) =>
	[...partitions].sort((a, b) => a.item.close - b.item.close || a.item.partition - b.item.partition),
);

/** The known partitions of a challenge that have the given indexes. */
export function partitionsAt(state: Uses<'partitions'>, key: ChallengeKey, indexes: Bitfield): readonly Partition[] {
	const known = byIndex(state.partitions).get(key);
	if (known === undefined) return [];
	return [...known].flatMap(([index, partitions]) => (indexes.has(index) ? partitions : []));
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
export function raisePartitionAlarm(state: Uses<'partitions'>, code: AlarmCode, subject: string, facts: Facts): void {
	const item = state.partitions.get((facts['work'] ?? subject) as WorkId)?.item;
	const location = item && { miner: minerAddress(item.miner), deadline: item.deadline, partition: item.partition };
	raiseAlarm(state, code, subject, { ...location, ...facts });
}

/** These alarms warn of a miss. After the close, `deadline-missed` says whether it happened. */
const CLEARED_AT_CLOSE: readonly AlarmCode[] = [
	'nothing-left-to-prove',
	'crashing-partition',
	'submission-refused',
	'submission-fails',
];

export function clearClosedAlarms(state: Uses<'partitions'>): void {
	for (const { alarm } of state.alarms.values()) {
		const partition = CLEARED_AT_CLOSE.includes(alarm.code) ? state.partitions.get(alarm.subject as WorkId) : undefined;
		if (partition !== undefined && isClosed(state, partition)) clearAlarm(state, alarm.code, alarm.subject);
	}
}
