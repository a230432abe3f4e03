/**
 * Announces what the local full node shows as due. The two best-ranked chain nodes announce at once. The others follow
 * in turn, and only while a partition has fewer than two announcers.
 */

import type { Announcement, Tombstone } from '../../codec/mesh/announcement.ts';
import { limits } from '../../domain/limits.ts';
import type { Challenge, ChallengeKey, DuePartition, WorkItem } from '../../domain/work.ts';
import { publish, ranking, selfHasRole } from '../membership/index.ts';
import { ignore, isReached, logDecision, type Runtime } from '../runtime/index.ts';
import { applyAnnouncement, applyTombstone } from './announcements.ts';
import { addPartition, itemsOf } from './partitions.ts';
import { ANNOUNCER_QUORUM, countSupporters } from './quorum.ts';
import { evictFor } from './retention.ts';
import type { DeadlinesContext, Partition, Tables, Usage, Uses } from './state.ts';

/** Delay between the announcements of chain nodes after the two best-ranked. */
const ANNOUNCE_STEP_MS = 2_000;

export function scheduleAnnouncement(
	state: Uses<'roster' | 'partitions' | 'announcements'>,
	items: readonly WorkItem[],
): void {
	const [first] = items;
	if (first === undefined) return;
	const unannounced = items.filter(({ id }) => {
		const partition = state.partitions.get(id);
		return partition !== undefined && !isAnnouncedBySelf(state, partition);
	});
	if (unannounced.length === 0 || state.announcements.pending.has(first.key)) return;
	const rank = ranking(state, first.key, 'chain', first.miner).indexOf(state.config.self);
	const steps = Math.max(0, rank - ANNOUNCER_QUORUM + 1);
	const dueAt = state.now + steps * ANNOUNCE_STEP_MS;
	state.announcements.pending.set(first.key, { dueAt, works: unannounced.map(({ id }) => id) });
	state.dirty = true;
}

function isAnnouncedBySelf(state: Runtime, { announcers, tombstones }: Partition): boolean {
	return announcers.has(state.config.self) && !tombstones.has(state.config.self);
}

/** Publishes the scheduled announcements whose turn has come. */
export function announceDue(state: DeadlinesContext, usage: Usage): void {
	for (const [key, { dueAt, works }] of state.announcements.pending) {
		if (!isReached(state, dueAt)) continue;
		state.announcements.pending.delete(key);
		const items = works.flatMap((id) => {
			const partition = state.partitions.get(id);
			if (partition?.localView !== 'agrees' || isAnnouncedBySelf(state, partition)) return [];
			return countSupporters(partition) < ANNOUNCER_QUORUM ? [partition.item] : [];
		});
		announceItems(state, usage, items);
	}
}

function announceItems(state: DeadlinesContext, usage: Usage, items: readonly WorkItem[]): void {
	const [first] = items;
	if (first === undefined) return;
	const ordered = [...items].sort((a, b) => a.partition - b.partition);
	for (let i = 0; i < ordered.length; i += limits.announcementItems) {
		const page = ordered.slice(i, i + limits.announcementItems);
		const body: Announcement = {
			challenge: pickChallenge(first),
			items: page.map(({ partition, sectorCount, sectorRoot }) => ({ partition, sectorCount, sectorRoot })),
		};
		applyAnnouncement(state, usage, { envelope: publish(state, { kind: 'ann', body }), raw: null });
	}
	logDecision(state, 'announce', first.kind, {
		facts: { miner: first.miner, deadline: first.deadline, items: items.length },
	});
}

export function announceDryRun(
	state: DeadlinesContext,
	usage: Usage,
	challenge: Challenge,
	due: readonly DuePartition[],
): void {
	if (!selfHasRole(state, 'chain', challenge.miner)) {
		ignore(state, 'dry-run-without-chain-role');
		return;
	}
	const items = itemsOf(state, challenge, due);
	evictFor(state, usage, items, null);
	for (const item of items) addPartition(state, item, null);
	announceItems(state, usage, items);
}

export function cancelDryRun(state: Tables & Uses<'identity'>, usage: Usage, key: ChallengeKey): void {
	const partitions = [...state.partitions.values()].filter(({ item }) => item.key === key && item.kind === 'dry');
	const [first] = partitions;
	if (first !== undefined) publishTombstones(state, usage, first.item, 'cancelled', partitions);
}

/** Retracts this node's announcements of the partitions. */
export function publishTombstones(
	state: Tables & Uses<'identity'>,
	usage: Usage,
	challenge: Challenge,
	reason: Tombstone['reason'],
	partitions: readonly Partition[],
): void {
	const ordered = partitions.map(({ item }) => item.id).sort();
	for (let i = 0; i < ordered.length; i += limits.announcementItems) {
		const body = { challenge: pickChallenge(challenge), reason, works: ordered.slice(i, i + limits.announcementItems) };
		applyTombstone(state, usage, { envelope: publish(state, { kind: 'tomb', body }), raw: null });
	}
}

/** Copies only the challenge fields, since the argument may be a whole work item. */
function pickChallenge(of: Challenge): Challenge {
	const { kind, nonce, miner, periodStart, deadline, challenge, open, close, randomness, proofType } = of;
	return { kind, nonce, miner, periodStart, deadline, challenge, open, close, randomness, proofType };
}
