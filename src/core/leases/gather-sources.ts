/** Chooses the holder to ask for each sector. */

import type { Objection } from '../../codec/mesh/record.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, NodeId, SectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { EventOf, GatherShare } from '../api.ts';
import { manifestOf, type Partition } from '../deadlines/index.ts';
import { isReachable, membersWith, selfHasRole } from '../membership/index.ts';
import { emit, isReached, type Runtime, SortedMap } from '../runtime/index.ts';
import { type FailedAttempts, holdersOf, holdingsOf } from '../sectors/index.ts';
import { startStreams } from './gather-streams.ts';
import { claimOf, forgetShortfall, type Job, type LeasesContext, type Uses } from './state.ts';

interface Source {
	readonly id: NodeId;
	readonly self: boolean;
	/** The wanted sectors that it lists. */
	readonly holds: Bitfield;
	readonly attempts: FailedAttempts | undefined;
	/** It may be asked now without exceeding `limits.gatherPeers` streams. */
	readonly inTurn: boolean;
}

/**
 * Spreads sectors over their holders, preferring untried and then lightly loaded ones. `later` holds the sectors whose
 * holders are all backing off or waiting for a stream.
 */
export function assignSectors(
	state: LeasesContext,
	job: Job,
	partition: Partition,
	open: Bitfield,
	late: boolean,
): { readonly shares: readonly GatherShare[]; readonly later: Bitfield } {
	const sources = sourcesOf(state, job, partition, open);
	// An earlier job already retried these holders, so one failure is enough this time.
	const again = claimOf(state, partition).incomplete > 0 && !late;
	const numbers = new SortedMap<NodeId, SectorNumber[]>();
	const later: number[] = [];
	for (const sector of open) {
		let best: Source | undefined;
		let bestKey = Number.MAX_SAFE_INTEGER;
		let isDeferred = false;
		for (const source of sources) {
			if (!source.holds.has(sector)) continue;
			const tries = source.attempts?.twice.has(sector) ? 2 : source.attempts?.once.has(sector) ? 1 : 0;
			if (tries >= (again && source.attempts?.broken === false ? 1 : limits.gatherTries)) continue;
			if (!source.inTurn || (tries > 0 && !isReached(state, source.attempts?.retryAt ?? 0))) {
				isDeferred = true;
				continue;
			}
			const load = source.self ? 0 : (numbers.get(source.id)?.length ?? 0) + 1;
			const key = tries * limits.manifestSectors * 2 + load;
			if (key < bestKey) {
				best = source;
				bestKey = key;
			}
		}
		if (best !== undefined) numbers.obtain(best.id, () => []).push(sector as SectorNumber);
		else if (isDeferred) later.push(sector);
	}
	const shares = [...numbers].map(([peer, sectors]) => ({ peer, sectors: Bitfield.of(sectors) }));
	return { shares, later: Bitfield.of(later) };
}

/** The reachable, idle holders of any of the sectors, including this node. */
function sourcesOf(
	state: Uses<'roster' | 'peers' | 'extensions' | 'manifests' | 'holdings'>,
	job: Job,
	partition: Partition,
	open: Bitfield,
): readonly Source[] {
	const { miner } = partition.item;
	const { self } = state.config;
	// Lookups are cached per set, and the manifest stays the same while `open` changes.
	const manifest = manifestOf(state, partition) ?? open;
	const ids = holdersOf(state, miner, manifest).filter((id) => isReachable(state, id));
	const busy = (id: NodeId): boolean => {
		const share = job.shares.get(id);
		return share !== undefined && share.pending.size > 0;
	};
	const sources = ids
		.filter((id) => !busy(id))
		.map((id) => ({
			id,
			self: id === self,
			holds: holdingsOf(state, id, miner)?.intersect(manifest).intersect(open) ?? Bitfield.empty,
			attempts: job.attempts.get(id),
		}))
		.filter(({ holds }) => holds.size > 0);
	// A holder with nothing to offer right now must not use up a stream.
	const ready = sources.filter(({ holds, attempts }) => {
		const untried = holds.subtract(attempts?.once ?? Bitfield.empty);
		if (untried.size > 0 || attempts === undefined) return untried.size > 0;
		return isReached(state, attempts.retryAt) && holds.subtract(attempts.twice).size > 0;
	});
	const streams = job.shares.values().filter(({ pending }) => pending.size > 0).length;
	const first = new Set(ready.slice(0, Math.max(0, limits.gatherPeers - streams)));
	return sources.map((source) => ({ ...source, inTurn: first.has(source) }));
}

/**
 * Holdings can be missing or outdated, so every storage member is asked for a sector before it is skipped. All are
 * asked at once, because most will answer that they lack it. Returns true if a member was just asked or has yet to be
 * asked.
 */
export function askAllStorage(
	state: Uses<'roster' | 'peers' | 'extensions' | 'holdings'>,
	job: Job,
	partition: Partition,
	sectors: Bitfield,
	abandoned: ReadonlySet<NodeId>,
	tooLate: boolean,
): boolean {
	if (sectors.size === 0) return false;
	const { miner } = partition.item;
	const idle: GatherShare[] = [];
	let queued = Bitfield.empty;
	let isWaiting = false;
	for (const peer of membersWith(state, 'storage', miner)) {
		if (!canAsk(state, job, peer, miner)) continue;
		const attempts = job.attempts.get(peer);
		// A broken stream says nothing about the sectors, so it is retried once if there is time.
		const isRetry = attempts?.broken === true && !tooLate;
		const pending = job.shares.get(peer)?.pending ?? Bitfield.empty;
		const unasked = sectors.subtract((isRetry ? attempts.twice : attempts?.once) ?? Bitfield.empty).subtract(pending);
		if (unasked.size === 0 || (pending.size > 0 && abandoned.has(peer))) continue;
		isWaiting = true;
		// A busy member that lists a sector gets the request when its stream ends. Nobody else needs to be asked yet.
		if (pending.size > 0) queued = queued.union(holdingsOf(state, peer, miner)?.intersect(unasked) ?? Bitfield.empty);
		else if (!isRetry || isReached(state, attempts.retryAt)) idle.push({ peer, sectors: unasked });
	}
	const shares = idle
		.map((share) => ({ ...share, sectors: share.sectors.subtract(queued) }))
		.filter((share) => share.sectors.size > 0);
	startStreams(state, job, partition, shares, true);
	return isWaiting;
}

/** A member that is not connected is dialed if only the DHT knows of its sectors. */
function canAsk(
	state: Uses<'roster' | 'peers' | 'extensions' | 'holdings'>,
	{ providers }: Job,
	peer: NodeId,
	miner: ActorId,
): boolean {
	if (peer === state.config.self) return selfHasRole(state, 'storage', miner);
	if (isReachable(state, peer)) return true;
	return providers !== 'pending' && providers?.includes(peer) === true && holdingsOf(state, peer, miner) === null;
}

/** Looks up the miner's storage nodes in the DHT, once per job. Returns true until the answer arrives. */
export function lookUpProviders(state: Runtime, job: Job, partition: Partition): boolean {
	if (job.providers === null) {
		job.providers = 'pending';
		emit(state, { type: 'find-holders', miner: partition.item.miner });
	}
	return job.providers === 'pending';
}

export function onHoldersFound(state: Uses<'partitions' | 'jobs'>, { miner, peers }: EventOf<'holders-found'>): void {
	for (const [id, job] of state.jobs) {
		if (state.partitions.get(id)?.item.miner === miner && job.providers !== null) job.providers = peers;
	}
	state.dirty = true;
}

/** True if a holder of the sectors may be asked now. */
export function isOffered(state: LeasesContext, partition: Partition, missing: Bitfield): boolean {
	const { exhausted } = claimOf(state, partition);
	return holdersOf(state, partition.item.miner, missing).some(
		(id) => isReached(state, exhausted.get(id) ?? 0) && isReachable(state, id),
	);
}

/** True if the last gather got no sector, and no holder may be asked again yet. */
export function hasNothingToProve(state: LeasesContext, partition: Partition): boolean {
	const { missing, nothingGathered } = claimOf(state, partition);
	return nothingGathered && missing !== null && !isOffered(state, partition, missing);
}

/** Forgets a holder's failures after it has reconnected. */
export function retryHolder(state: Uses<'jobs' | 'claims'>, id: NodeId): void {
	for (const claim of state.claims.values()) claim.exhausted.delete(id);
	for (const job of state.jobs.values()) job.attempts.delete(id);
	state.dirty = true;
}

/**
 * Runs `update`, which changes a member's holdings and returns true if it may have gained sectors. A job forgets the
 * member's failures only if it newly lists a failed sector. A member that receives sectors from a sealing pipeline
 * would otherwise restart the retries of a damaged sector until the deadline closes.
 */
export function updateHoldings(state: LeasesContext, id: NodeId, update: () => boolean): void {
	const listedFailures = ({ work, attempts }: Job): Bitfield => {
		const partition = state.partitions.get(work);
		const held = partition && holdingsOf(state, id, partition.item.miner);
		return held?.intersect(attempts.get(id)?.once ?? Bitfield.empty) ?? Bitfield.empty;
	};
	const before = state.jobs.values().map((job) => ({ job, listed: listedFailures(job) }));
	if (!update()) return;
	for (const claim of state.claims.values()) claim.exhausted.delete(id);
	for (const { job, listed } of before) if (!listedFailures(job).isSubsetOf(listed)) job.attempts.delete(id);
	state.dirty = true;
}

/** An objection says that the holder can deliver now, so it ends that holder's backoff. */
export function retryObjectedHolders(state: Uses<'claims'>, objections: readonly Objection[]): void {
	for (const { work, holder } of objections) {
		const claim = state.claims.get(work);
		if (claim === undefined) continue;
		claim.exhausted.delete(holder);
		forgetShortfall(claim);
	}
}
