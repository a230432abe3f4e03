/**
 * Most members have no full node. They learn which partitions are due from the announcements of chain nodes. A chain
 * node retracts an announcement with a tombstone, for example after a reorg.
 *
 * This file applies both to the partition table, and quorum.ts decides whether to believe them. The `on` functions
 * check a received statement first. This node's own statements and stored ones go straight to the `apply` functions.
 */

import { challengeKey } from '../../codec/mesh/work-id.ts';
import { limits } from '../../domain/limits.ts';
import type { Challenge } from '../../domain/work.ts';
import { hasRole, isNewer } from '../membership/index.ts';
import { currentEpoch, del, ignore, keys, latestEpoch, type Runtime, type StatementOf } from '../runtime/index.ts';
import { addPartition, itemsOf, raisePartitionAlarm } from './partitions.ts';
import { announcerQuota, dropAnnouncer, evictFor } from './retention.ts';
import type { DeadlinesContext, Partition, Tables, Usage, Uses } from './state.ts';
import { isAdmissible, storeStatement } from './statement-log.ts';

/** Longest window of an announcement. Public networks use 80 epochs and dry runs 240; test chains may use more. */
export const ANNOUNCEMENT_SPAN_EPOCHS = 1024;

export function onAnnouncement(state: DeadlinesContext, usage: Usage, statement: StatementOf<'ann'>): void {
	const { from, body } = statement.envelope;
	if (!hasRole(state, from, 'chain', body.challenge.miner)) ignore(state, 'announcement-without-role');
	else if (!isTimely(state, body.challenge)) ignore(state, 'announcement-not-timely');
	else applyAnnouncement(state, usage, statement);
}

export function onTombstone(state: Tables & Uses<'roster'>, usage: Usage, statement: StatementOf<'tomb'>): void {
	const { from, body } = statement.envelope;
	if (!hasRole(state, from, 'chain', body.challenge.miner)) ignore(state, 'tombstone-without-role');
	else if (!isTimely(state, body.challenge)) ignore(state, 'tombstone-not-timely');
	else applyTombstone(state, usage, statement);
}

/** A dry run reuses a challenge up to a proving period old, so its window counts from `open`. */
function isTimely(state: Runtime, { kind, challenge, open, close }: Challenge): boolean {
	const begin = kind === 'dry' ? open : challenge;
	if (close - begin > ANNOUNCEMENT_SPAN_EPOCHS) return false;
	const epoch = currentEpoch(state.clock, state.now);
	if (epoch < 0) return true;
	const latest = latestEpoch(state.clock, state.now);
	return epoch <= close + limits.announcementGraceEpochs && begin <= latest + limits.announcementAheadEpochs;
}

export function applyAnnouncement(state: Tables & Uses<'chain'>, usage: Usage, statement: StatementOf<'ann'>): void {
	const { from, incarnation, sequence, body } = statement.envelope;
	const items = itemsOf(state, body.challenge, body.items);
	const ids = items.map(({ id }) => id);
	if (!isAdmissible(state, statement, ids)) return;
	const version = { incarnation, sequence };
	let hasNewPartition = false;
	// Only partitions that are new to the table use up the announcer's quota.
	let quota = from === state.config.self ? limits.works : announcerQuota(state, from, body.challenge.miner);
	const admitted = items.filter(({ id }) => state.partitions.has(id) || quota-- > 0);
	if (admitted.length < items.length) ignore(state, 'announcer-quota');
	evictFor(state, usage, admitted, from);
	for (const item of admitted) {
		const { id } = item;
		if (!state.partitions.has(id)) hasNewPartition = true;
		const partition = addPartition(state, item, from);
		if (partition === undefined) continue;
		const before = partition.announcers.get(from);
		if (before !== undefined && !isNewer(version, before)) continue;
		partition.announcers.set(from, version);
		// An author's latest statement about a partition wins.
		const tombstone = partition.tombstones.get(from);
		if (tombstone !== undefined && isNewer(version, tombstone)) partition.tombstones.delete(from);
		state.dirty = true;
		if (partition.localView === 'unknown' && contradictsView(state, partition)) {
			partition.localView = 'differs';
			raisePartitionAlarm(state, 'announcement-differs', from, { work: id });
		}
	}
	storeStatement(state, usage, statement, ids);
	if (hasNewPartition) for (const tombstone of tombstonesOf(state, body.challenge)) markRetracted(state, tombstone);
}

export function applyTombstone(state: Tables, usage: Usage, statement: StatementOf<'tomb'>): void {
	const { works } = statement.envelope.body;
	if (!isAdmissible(state, statement, works)) return;
	markRetracted(state, statement);
	storeStatement(state, usage, statement, works);
}

/** A challenge's stored tombstones. Some may have arrived before the partitions that they name. */
function tombstonesOf(state: Uses<'announcements'>, challenge: Challenge): readonly StatementOf<'tomb'>[] {
	const stored = state.announcements.statements.get(challengeKey(state.config.network, challenge))?.values() ?? [];
	return stored.filter((other): other is StatementOf<'tomb'> => other.envelope.kind === 'tomb');
}

function markRetracted(state: Uses<'partitions'>, { envelope }: StatementOf<'tomb'>): void {
	const { from, incarnation, sequence, body } = envelope;
	const version = { incarnation, sequence };
	const key = challengeKey(state.config.network, body.challenge);
	for (const id of body.works) {
		const partition = state.partitions.get(id);
		// The author's role was checked only for this challenge's miner.
		if (partition?.item.key !== key) continue;
		const announced = partition.announcers.get(from);
		if (announced !== undefined && !isNewer(version, announced)) continue;
		const before = partition.tombstones.get(from);
		if (before === undefined || isNewer(version, before)) partition.tombstones.set(from, version);
		state.dirty = true;
	}
}

/** For a partition missing from the local view: true if that view covers its deadline. */
function contradictsView(state: Uses<'chain'>, { item }: Partition): boolean {
	if (item.kind === 'dry') return false;
	const seen = state.chain.views.get(item.miner)?.challenges ?? [];
	return seen.some(
		({ challenge }) => challenge.periodStart === item.periodStart && challenge.deadline === item.deadline,
	);
}

/** After a roster change, discards the statements of members that lost the chain role. */
export function pruneAnnouncers(state: Tables & Uses<'roster'>, usage: Usage): void {
	for (const [key, statements] of state.announcements.statements) {
		for (const [identity, { envelope }] of statements) {
			if (hasRole(state, envelope.from, 'chain', envelope.body.challenge.miner)) continue;
			statements.delete(identity);
			del(state, keys.announcement(key, identity));
		}
	}
	for (const partition of state.partitions.values()) {
		const { item, announcers, tombstones } = partition;
		if (item.kind === 'request') continue;
		const lost = [...announcers.keys(), ...tombstones.keys()].filter(
			(from) => !hasRole(state, from, 'chain', item.miner),
		);
		for (const from of lost) dropAnnouncer(state, usage, partition, from, 'announcer-removed');
	}
	state.dirty = true;
}
