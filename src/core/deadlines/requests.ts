/**
 * A request is a proof that a member asks the mesh for, usually on behalf of the miner software. Each member publishes
 * a list of its open requests. This file enters them in the partition table, so that provers treat them like other
 * work. A request's announcers are the members that still wait for it.
 *
 * Requests run on local time, so they work in a mesh that knows no epoch.
 */

import type { Extension } from '../../codec/mesh/extension.ts';
import {
	decodeOpenRequests,
	decodeTimeLeft,
	OPEN_REQUESTS_KEY,
	requestItem,
	TIME_LEFT_KEY,
} from '../../codec/mesh/requests.ts';
import { epoch, type NodeId, type WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isAssigned } from '../../domain/roster.ts';
import type { WorkItem } from '../../domain/work.ts';
import { extensionsWith } from '../extensions/index.ts';
import { recordExpiresAt, senderOf, type Version } from '../membership/index.ts';
import { currentEpoch, isReached, longEpochMs, msUntil, type StatementOf, setTimer } from '../runtime/index.ts';
import { addPartition, byKind } from './partitions.ts';
import { evictFor, retire } from './retention.ts';
import type { DeadlinesContext, Partition, Usage, Uses } from './state.ts';

/** A caller that lost its connection can still get the finished proof for this long. */
export const REQUEST_KEPT_MS = 600_000;

/** One entry in a member's list. `supplied` means that the member has the vanilla proofs. */
interface Listing {
	readonly from: NodeId;
	readonly version: Version;
	readonly item: WorkItem;
	readonly supplied: boolean;
}

/** A cache outside the state, because the rules read every list in each run. */
const listingsCache = new WeakMap<Extension, readonly Listing[]>();

export function requestsIn(partitions: DeadlinesContext['partitions']): readonly Partition[] {
	return byKind(partitions).get('request')?.values() ?? [];
}

/** Makes the table follow the members' lists: adds new requests, updates their times, and removes the ended ones. */
export function trackRequests(state: DeadlinesContext, usage: Usage): void {
	const listings = extensionsWith(state, OPEN_REQUESTS_KEY)
		.flatMap((envelope) => listingsOf(state, envelope))
		.filter((listing) => !hasLapsed(state, usage, listing));
	for (const { item, from } of listings) {
		if (state.partitions.has(item.id)) continue;
		evictFor(state, usage, [item], from);
		addPartition(state, item, from);
	}
	const byWork = Map.groupBy(listings, ({ item }): WorkId => item.id);
	for (const partition of requestsIn(state.partitions)) {
		const dueAt = updateRequesters(state, partition, byWork.get(partition.item.id) ?? []);
		const isUnused = partition.announcers.size === 0 && !usage.hasJob(partition);
		if (isUnused && (!usage.hasResult(partition) || isReached(state, dueAt + REQUEST_KEPT_MS))) {
			retire(state, [partition], 'request-ended');
		} else {
			setClose(state, partition, dueAt);
		}
	}
}

/**
 * A silent member's requests lapse. But the member may only be frozen, and its caller would then have no time for a
 * second proof. So this node finishes what it has gathered for a watched miner. In another mode, the mesh's own proofs of
 * that deadline may need the slot.
 */
function hasLapsed(
	state: Uses<'peers' | 'partitions' | 'watchedMiners'>,
	usage: Usage,
	{ from, item }: Listing,
): boolean {
	const partition = state.partitions.get(item.id);
	const isKept = partition !== undefined && usage.hasGathered(partition) && state.watchedMiners.includes(item.miner);
	if (from === state.config.self || isKept) return false;
	const peer = state.peers.get(from);
	return peer?.record == null || isReached(state, recordExpiresAt(peer));
}

function listingsOf(state: Uses<'roster'>, envelope: StatementOf<'ext'>['envelope']): readonly Listing[] {
	const { from, body, incarnation, sequence } = envelope;
	const member = state.roster.byId.get(from);
	if (body.key !== OPEN_REQUESTS_KEY || member === undefined) return [];
	const listings =
		listingsCache.get(body) ??
		decodeOpenRequests(body).map((request) => ({
			from,
			version: { incarnation, sequence },
			item: requestItem(state.config.network, request),
			supplied: request.supplied,
		}));
	listingsCache.set(body, listings);
	return listings.filter(({ item: { miner } }) => senderOf(state, miner) !== undefined && isAssigned(member, miner));
}

/** The time arrives in a statement of its own. Until then, a request gets the longest. */
function listedMs(state: Uses<'extensions'>, { from, item }: Listing): number {
	const times = decodeTimeLeft(state.extensions.get(from)?.get(TIME_LEFT_KEY)?.envelope.body);
	return times.find(({ work }) => work === item.id)?.ms ?? limits.requestMs;
}

/** Returns the request's due time. The requester with the most time decides, and the last one to leave ends it. */
function updateRequesters(state: Uses<'extensions'>, partition: Partition, listings: readonly Listing[]): number {
	const { announcers } = partition;
	const leftMs = Math.max(0, ...listings.map((listing) => listedMs(state, listing)));
	// Members list a duration, not a time. It counts from now only if it has changed or a requester has joined, or every
	// run of the rules would extend it.
	const isRenewed = leftMs !== partition.request?.leftMs || listings.some(({ from }) => !announcers.has(from));
	let dueAt = partition.request?.dueAt ?? state.now;
	if (listings.length === 0) dueAt = Math.min(dueAt, state.now);
	else if (isRenewed) dueAt = state.now + leftMs;
	for (const from of announcers.keys()) announcers.delete(from);
	for (const { from, version } of listings) announcers.set(from, version);
	partition.request = { dueAt, leftMs, suppliers: listings.filter(({ supplied }) => supplied).map(({ from }) => from) };
	return dueAt;
}

/**
 * The rules order all work by its closing epoch, so this converts the due time to one. While no epoch is known, the
 * current epoch stays at -1, and the close moves towards it instead.
 */
function setClose(state: Uses<'partitions'>, partition: Partition, dueAt: number): void {
	const { clock, now } = state;
	const current = currentEpoch(clock, now);
	const epochMs = longEpochMs(clock);
	const epochStartAt = now + (msUntil(clock, current, now, epochMs) ?? -(now % epochMs));
	// Set a timer for the next update.
	setTimer(state, epochStartAt + epochMs);
	const close = epoch(current + Math.floor((dueAt - epochStartAt) / epochMs));
	const { item } = partition;
	// Replace the entry, so that the indexes by close are rebuilt.
	if (close !== item.close) state.partitions.set(item.id, { ...partition, item: { ...item, close } });
}

/** The members that serve the partition's vanilla proofs in place of the storage nodes. */
export function suppliersOf({ request }: Partition): readonly NodeId[] {
	return request?.suppliers ?? [];
}
