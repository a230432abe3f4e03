/**
 * A prover needs a vanilla proof of each sector, and this file chooses which storage member to ask for it. Each member
 * publishes a list of its sectors, its holdings. gather.ts first calls `assignSectors`, which follows those lists. For
 * the sectors that are left, `searchSectors` asks everyone else. The functions at the end decide when a member that has
 * failed gets another try.
 *
 * Invariant: every reachable storage member is asked before a sector is skipped, because holdings can be outdated.
 *
 * Example: a disk has just moved from a to b, and only a lists its sectors. The job asks a twice, an epoch apart. It
 * then searches all other members at once, and b delivers.
 */

import type { Objection } from '../../../codec/mesh/record.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { ActorId, NodeId, SectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { GatherShare } from '../../api.ts';
import type { Partition } from '../../deadlines/index.ts';
import { isReachable, selfHasRole } from '../../membership/index.ts';
import { isReached, type Runtime, SortedMap } from '../../runtime/index.ts';
import {
	type FailedAttempts,
	holdingsOf,
	isFoundOnlyInDht,
	isLikelyHolder,
	type Source,
	sourcesOf,
} from '../../sectors/index.ts';
import { claimOf, forgetShortfall, type Job, type LeasesContext, type Uses } from '../state.ts';
import { pendingAt } from './gather-streams.ts';

/** The stages of gather-patience.ts. Each implies those before it. */
export interface Lateness {
	readonly late: boolean;
	readonly veryLate: boolean;
	readonly lastChance: boolean;
}

export interface QueuedJob {
	readonly job: Job;
	readonly partition: Partition;
	readonly lateness: Lateness;
}

/** A job that lacks sectors, during one run of the rules. */
export interface Gather extends QueuedJob {
	readonly sources: readonly Source[];
}

interface IdleHolder extends Source {
	/** The wanted sectors that it lists. */
	readonly holds: Bitfield;
	/** The sectors that it has failed to deliver `once` and `twice`, and when it may be asked for them again. */
	readonly attempts: FailedAttempts | undefined;
	/** It may be asked now without exceeding `limits.gatherPeers` streams. */
	readonly mayOpenStream: boolean;
}

/**
 * Spreads sectors over the sources that list them. It prefers untried holders, then those that the DHT has found, and
 * then lightly loaded ones. A sector waits if its holders are backing off or have no stream yet. It is `unassigned` if
 * no idle holder has a try left.
 */
export function assignSectors(
	state: LeasesContext,
	{ job, partition, sources, lateness }: Gather,
	wanted: Bitfield,
): { readonly shares: readonly GatherShare[]; readonly unassigned: Bitfield } {
	const holders = idleHolders(state, job, sources, wanted);
	// An earlier job already retried these holders, so one definite failure is enough this time.
	const wasTriedBefore = claimOf(state, partition).incomplete > 0 && !lateness.late;
	const allowedTries = ({ attempts }: IdleHolder): number =>
		wasTriedBefore && !attempts?.inconclusive ? 1 : limits.gatherTries;
	const assigned = new SortedMap<NodeId, SectorNumber[]>();
	// This node's own storage needs no network, so it counts as less loaded than any peer.
	const loadOf = ({ id, found }: IdleHolder): number => (found === 'local' ? -1 : (assigned.get(id)?.length ?? 0));
	const unassigned: number[] = [];
	for (const sector of wanted) {
		const candidates = holders.filter(
			(holder) => holder.holds.has(sector) && failuresOf(holder, sector) < allowedTries(holder),
		);
		if (candidates.length === 0) unassigned.push(sector);
		const byPreference = (a: IdleHolder, b: IdleHolder): number =>
			failuresOf(a, sector) - failuresOf(b, sector) ||
			Number(a.found === 'gossip') - Number(b.found === 'gossip') ||
			loadOf(a) - loadOf(b);
		const [best] = candidates.filter((holder) => mayAskNow(state, holder, sector)).sort(byPreference);
		if (best !== undefined) assigned.obtain(best.id, () => []).push(sector as SectorNumber);
	}
	const shares = holders
		.filter(({ id }) => assigned.has(id))
		.map(({ id, found }) => ({ peer: id, found, sectors: Bitfield.of(assigned.get(id) ?? []) }));
	return { shares, unassigned: Bitfield.of(unassigned) };
}

function failuresOf({ attempts }: IdleHolder, sector: number): number {
	if (attempts === undefined || !attempts.once.has(sector)) return 0;
	return attempts.twice.has(sector) ? 2 : 1;
}

function mayAskNow(state: Runtime, { mayOpenStream, attempts }: IdleHolder, sector: number): boolean {
	return mayOpenStream && (attempts === undefined || !attempts.once.has(sector) || isReached(state, attempts.retryAt));
}

/** The reachable sources that list any of the sectors and have no pending ones. */
function idleHolders(
	state: Uses<'roster' | 'peers'>,
	job: Job,
	sources: readonly Source[],
	wanted: Bitfield,
): readonly IdleHolder[] {
	const holders = sources
		.map((source) => ({
			...source,
			holds: source.listed?.intersect(wanted) ?? Bitfield.empty,
			attempts: job.attempts.get(source.id),
		}))
		.filter(({ id, holds }) => holds.size > 0 && pendingAt(job, id).size === 0 && isReachable(state, id));
	// A holder with nothing to offer right now must not use up a stream.
	const ready = holders.filter(({ holds, attempts }) => {
		if (attempts === undefined || !holds.isSubsetOf(attempts.once)) return true;
		return isReached(state, attempts.retryAt) && !holds.isSubsetOf(attempts.twice);
	});
	const openStreams = job.shares.values().filter(({ pending }) => pending.size > 0).length;
	const admitted = new Set(ready.slice(0, Math.max(0, limits.gatherPeers - openStreams)));
	return holders.map((holder) => ({ ...holder, mayOpenStream: admitted.has(holder) }));
}

/**
 * Looks for sectors that no listed holder delivers. The sources are asked at once, because most will answer that they
 * lack the sectors. If there is time, those that only the DHT has found go first. `isWaiting` is true
 * while a member has yet to be asked.
 */
export function searchSectors(
	state: Uses<'roster' | 'peers'>,
	{ job, partition, sources, lateness }: Gather,
	sectors: Bitfield,
	abandoned: ReadonlySet<NodeId>,
): { readonly shares: readonly GatherShare[]; readonly isWaiting: boolean } {
	if (sectors.size === 0) return { shares: [], isWaiting: false };
	const idle: { readonly source: Source; readonly unasked: Bitfield }[] = [];
	let leftToBusy = Bitfield.empty;
	let isWaiting = false;
	for (const source of sources) {
		if (!canAsk(state, source, partition.item.miner)) continue;
		const attempts = job.attempts.get(source.id);
		// A broken stream, or an answer of "cannot tell yet", is inconclusive. It is retried once if there is time.
		const isRetry = attempts?.inconclusive === true && !lateness.veryLate;
		const pending = pendingAt(job, source.id);
		const isBusy = pending.size > 0;
		const outOfTries = isRetry ? attempts.twice : attempts?.once;
		const unasked = sectors.subtract(outOfTries ?? Bitfield.empty).subtract(pending);
		if (unasked.size === 0 || (isBusy && abandoned.has(source.id))) continue;
		isWaiting = true;
		// A busy member that lists a sector gets the request when its stream ends. Nobody else needs to be asked yet.
		if (isBusy) leftToBusy = leftToBusy.union(source.listed?.intersect(unasked) ?? Bitfield.empty);
		else if (!isRetry || isReached(state, attempts.retryAt)) idle.push({ source, unasked });
	}
	const preferred = lateness.late
		? []
		: idle.filter(({ source }) => isFoundOnlyInDht(source) && isReachable(state, source.id));
	const shares = (preferred.length > 0 ? preferred : idle)
		.map(({ source: { id, found }, unasked }) => ({ peer: id, found, sectors: unasked.subtract(leftToBusy) }))
		.filter((share) => share.sectors.size > 0);
	return { shares, isWaiting };
}

/** A member that seems unreachable is still dialed if only the DHT knows of its sectors. */
export function canAsk(state: Uses<'roster' | 'peers'>, source: Source, miner: ActorId): boolean {
	if (source.found === 'local') return selfHasRole(state, 'storage', miner);
	return isReachable(state, source.id) || isFoundOnlyInDht(source);
}

/** The reachable members that are likely to hold any of the sectors. */
export function reachableHolders(state: LeasesContext, { item }: Partition, sectors: Bitfield): readonly NodeId[] {
	return sourcesOf(state, item.miner, sectors)
		.filter((source) => isLikelyHolder(source) && isReachable(state, source.id))
		.map(({ id }) => id);
}

/** After a failed gather, each holder gets a pause. True if a reachable holder of the sectors is not in one. */
export function hasHolderToAsk(state: LeasesContext, partition: Partition, missing: Bitfield): boolean {
	const { exhausted } = claimOf(state, partition);
	return reachableHolders(state, partition, missing).some((id) => isReached(state, exhausted.get(id) ?? 0));
}

/** True if the last gather got no sector, and no holder may be asked again yet. */
export function hasNothingToProve(state: LeasesContext, partition: Partition): boolean {
	const { missing, nothingGathered } = claimOf(state, partition);
	return nothingGathered && missing !== null && !hasHolderToAsk(state, partition, missing);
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
