/**
 * Applies what the local full node reports: heads, and each miner's state at a head.
 *
 * A miner's state is called a view. The partitions that it shows as due enter the table, and a chain node announces
 * them to the mesh. A known partition of the same deadline that the view lacks is rejected. That happens after a reorg,
 * for example, because new randomness gives each partition a new id.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import type { ActorId, WorkId } from '../../domain/ids.ts';
import type { ChallengeKey } from '../../domain/work.ts';
import type { ChainView, ChallengeView, EventOf } from '../api.ts';
import { selfHasRole } from '../membership/index.ts';
import { clearAlarm, isReached, observeHead, raiseAlarm, SortedMap } from '../runtime/index.ts';
import { publishTombstones, scheduleAnnouncement } from './announcer.ts';
import { addPartition, itemsOf, partitionsOf, raisePartitionAlarm } from './partitions.ts';
import { evictFor } from './retention.ts';
import type { DeadlinesContext, Partition, Tables, Usage, Uses } from './state.ts';

/** Heads without a view before `miner-unread` is raised. Reading a large deadline takes several epochs. */
export const UNREAD_HEADS = 10;
/** Those heads must also span this time, because a full node that catches up sends them in a burst. */
export const UNREAD_MS = 120_000;
/**
 * Replaces that time while no read has failed, or if the full node was degraded at the last view. It then takes minutes
 * for a large deadline or many miners, and some reads must be repeated.
 */
export const SLOW_READ_MS = 600_000;

export function onHead(state: Uses<'roster' | 'chain'>, { epoch, errors }: EventOf<'head'>): void {
	observeHead(state.clock, { epoch, at: state.now });
	clearUnfollowedMiners(state);
	checkUnreadMiners(state, errors);
	state.dirty = true;
}

export function onChainLost(state: Uses<'chain'>): void {
	state.chain.reachable = false;
	state.dirty = true;
}

export function applyChainView(state: DeadlinesContext, usage: Usage, view: ChainView): void {
	state.chain.reachable = true;
	if (state.chain.views.get(view.miner)?.epoch !== view.epoch) state.chain.firstViewAt.set(view.miner, state.now);
	state.chain.views.set(view.miner, view);
	state.dirty = true;
	if (view.sender.pool !== null) noteMinerRead(state, view.miner);
	for (const deadline of view.challenges) {
		const items = itemsOf(state, deadline.challenge, deadline.due);
		const dueIds = new Set(items.map(({ id }) => id));
		evictFor(state, usage, items, null);
		for (const item of items) {
			const partition = addPartition(state, item, null);
			if (partition === undefined) continue;
			partition.localView = 'agrees';
			if (deadline.posted !== null) partition.posted = deadline.posted.has(item.partition);
		}
		rejectAbsent(state, usage, view, deadline, dueIds);
		if (selfHasRole(state, 'chain', view.miner)) scheduleAnnouncement(state, items);
	}
}

/** Rejects the deadline's partitions that the local view lacks, and retracts this node's announcements of them. */
function rejectAbsent(
	state: Tables & Uses<'identity'>,
	usage: Usage,
	view: ChainView,
	{ challenge }: ChallengeView,
	dueIds: ReadonlySet<WorkId>,
): void {
	const toRetract = new SortedMap<ChallengeKey, Partition[]>();
	for (const partition of partitionsOf(state, view.miner)) {
		const { item } = partition;
		const isSameDeadline = item.periodStart === challenge.periodStart && item.deadline === challenge.deadline;
		if (!isSameDeadline || dueIds.has(item.id)) continue;
		if (partition.localView !== 'differs') {
			const [announcer] = partition.announcers.keys();
			if (announcer !== undefined && announcer !== state.config.self) {
				raisePartitionAlarm(state, 'announcement-differs', announcer, { work: item.id });
			}
			if (partition.announcers.has(state.config.self)) toRetract.obtain(item.key, () => []).push(partition);
		}
		partition.localView = 'differs';
	}
	for (const partitions of toRetract.values()) {
		const [first] = partitions;
		if (first === undefined) continue;
		const reason = first.item.randomness === challenge.randomness ? 'superseded' : 'reorg';
		publishTombstones(state, usage, first.item, reason, partitions);
	}
}

/**
 * Raises an alarm if heads keep arriving while a miner's state or the mpool cannot be read. Until that is fixed, this
 * node signs nothing for the miner before the last epochs.
 */
function checkUnreadMiners(state: Uses<'roster' | 'chain'>, errors: EventOf<'head'>['errors']): void {
	const { unread } = state.chain;
	for (const { miner } of state.roster.roster.miners) {
		if (!selfHasRole(state, 'chain', miner)) continue;
		const { heads, since } = unread.get(miner) ?? { heads: 0, since: state.now };
		unread.set(miner, { heads: heads + 1, since });
		const error = errors?.find((one) => one.miner === miner)?.error;
		const mayBeSlow = error === undefined || state.chain.views.get(miner)?.isSlow === true;
		if (heads >= UNREAD_HEADS && isReached(state, since + (mayBeSlow ? SLOW_READ_MS : UNREAD_MS)))
			raiseAlarm(state, 'miner-unread', minerAddress(miner), {
				miner: minerAddress(miner),
				...(error !== undefined && { error }),
			});
	}
}

/** No view arrives for a miner that this node no longer follows, so nothing else would clear its alarms. */
function clearUnfollowedMiners(state: Uses<'roster' | 'chain'>): void {
	for (const miner of [...state.chain.unread.keys(), ...state.chain.views.keys()]) {
		const isListed = state.roster.senders.has(miner);
		if (!isListed || !selfHasRole(state, 'chain', miner)) noteMinerRead(state, miner);
		if (!isListed) clearAlarm(state, 'sender-refused', minerAddress(miner));
	}
}

function noteMinerRead(state: Uses<'chain'>, miner: ActorId): void {
	state.chain.unread.delete(miner);
	clearAlarm(state, 'miner-unread', minerAddress(miner));
}
