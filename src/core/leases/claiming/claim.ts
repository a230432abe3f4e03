/**
 * Claims partitions and takes over expired leases. eligibility.ts says whether this node may, and turns.ts says when.
 *
 * Invariant: a lease's term is stored before the lease is published, so terms also grow across a restart.
 *
 * Example: the free provers p1, p2 and p3 rank in that order for a new partition. p1 claims it at once, with term 1.
 * The others see that lease before their turns come, and leave the partition alone. Then p1 dies. The partition is
 * available again, and p2 takes it over with term 2.
 */

import type { ActorId, NodeId } from '../../../domain/ids.ts';
import {
	isClosed,
	isConfirmed,
	orderingClose,
	type Partition,
	recentPartitions,
	soleAnnouncer,
} from '../../deadlines/index.ts';
import { ranking, selfHasRole } from '../../membership/index.ts';
import { isReopened, resultsOf } from '../../proofs/index.ts';
import { isReached, keys, logDecision, markRecordChanged, put, writeNumbers } from '../../runtime/index.ts';
import { pastNoReturn } from '../../slots/index.ts';
import { isEarlyClaim, observeShortfall, waitForRetryMs } from '../gathering/missing-sectors.ts';
import { createJob, releaseJob } from '../jobs.ts';
import { MAX_TERM_JUMP } from '../peers/conflicts.ts';
import { allLeasesStalled } from '../peers/copies.ts';
import { hasProofOnPace, type LiveLease, liveLeases } from '../peers/expiry.ts';
import { releaseImprovements } from '../planning/better-proofs.ts';
import type { Load } from '../planning/load.ts';
import { jobToDisplace, releaseExpendable } from '../proving/preemption.ts';
import { claimOf, type LeasesContext, type Uses } from '../state.ts';
import { hasIdleSlot } from './capacity.ts';
import { whyNotClaim } from './eligibility.ts';
import { claimDelayMs } from './turns.ts';

/** Lease terms are u32 on the wire. */
const MAX_LEASE_TERM = 2 ** 32 - 1;

export interface ClaimOutcome {
	/** This node took at least one lease. */
	readonly claimed: boolean;
	/** A partition other than a dry run or an early proof was available. It takes precedence over any backup. */
	readonly hadUnclaimed: boolean;
}

/**
 * Claims every available partition for which it is this node's turn, the most urgent first.
 *
 * Two kinds of work use only spare time. A dry run is a test. An early proof skips sectors that may still return, and
 * may have to be made again. Neither starts while an ordinary partition is available, which would only displace it.
 */
export function claimPartitions(state: LeasesContext, partitions: readonly Partition[], load: Load): ClaimOutcome {
	if (!selfHasRole(state, 'prover')) return { claimed: false, hadUnclaimed: false };
	releaseImprovements(state, load);
	const { available, servedMiners } = trackAvailability(state, partitions, load);
	const early = new Set(available.filter((partition) => isEarlyClaim(state, partition, load)));
	const isOrdinary = (partition: Partition): boolean => partition.item.kind !== 'dry' && !early.has(partition);
	const hadUnclaimed = available.some(isOrdinary);
	let claimed = false;
	for (const partition of inClaimOrder(state, available, servedMiners)) {
		if (hadUnclaimed && !isOrdinary(partition)) continue;
		if (early.has(partition) && !hasIdleSlot(state)) continue;
		// The turn depends on this node's free slots, so a dry run must give way before we ask.
		releaseExpendable(state, partition);
		if (!isOwnTurn(state, partition)) continue;
		takePartition(state, partition);
		claimed = true;
	}
	return { claimed, hadUnclaimed };
}

interface OpenWork {
	/** The partitions that no peer is working on, and that this node may take. */
	readonly available: readonly Partition[];
	/** The miners for which this node or a peer is already working on a partition. */
	readonly servedMiners: ReadonlySet<ActorId>;
}

/** Also records in each claim since when its partition has been available, because the turns count from then. */
function trackAvailability(state: LeasesContext, partitions: readonly Partition[], load: Load): OpenWork {
	const available: Partition[] = [];
	const servedMiners = new Set<ActorId>();
	for (const partition of partitions) {
		const leases = liveLeases(state, partition);
		rememberHolder(state, partition, leases);
		const isPeerWorking = leases.length > 0 && !allLeasesStalled(state, partition, load, leases);
		if (isPeerWorking || state.jobs.has(partition.item.id)) servedMiners.add(partition.item.miner);
		else observeShortfall(state, partition);

		const claim = claimOf(state, partition);
		if (isPeerWorking || whyNotClaim(state, partition, load) !== null) {
			claim.availableAt = null;
			continue;
		}
		claim.availableAt ??= state.now;
		// A peer that has gathered some of the sectors gets time to try again. Meanwhile the partition is not listed, so
		// that it does not hold up this node's backups and early proofs.
		if (isReached(state, claim.availableAt + waitForRetryMs(state, partition))) available.push(partition);
	}
	return { available, servedMiners };
}

/** The turns begin after the wait for a peer's retry. Otherwise all provers would claim together when that wait ends. */
function isOwnTurn(state: LeasesContext, partition: Partition): boolean {
	const { availableAt } = claimOf(state, partition);
	const delayMs = claimDelayMs(state, partition);
	if (availableAt === null || delayMs === null) return false;
	return isReached(state, availableAt + delayMs + waitForRetryMs(state, partition));
}

/** Makes room for the partition and leases it. Beside a peer's stalled lease, ours is a backup and replaces nobody. */
function takePartition(state: LeasesContext, partition: Partition): void {
	const displaced = jobToDisplace(state, partition);
	if (displaced !== undefined) releaseJob(state, displaced.work, 'withdrawn', displaced.why);
	const isBackup = liveLeases(state, partition).length > 0;
	acquireLease(state, partition, isBackup, isBackup ? null : claimOf(state, partition).lastHolder);
}

/** True while this node is waiting for its turn to claim or hedge the partition. */
export function isAwaitingTurn(state: Uses<'claims'>, { item }: Partition): boolean {
	const claim = state.claims.get(item.id);
	return claim !== undefined && (claim.availableAt !== null || claim.hedgeAt !== null);
}

/**
 * Sorts real partitions before dry runs and confirmed before unconfirmed, then by close. Ties go to a partition without
 * a proof on pace, then to a miner that nobody serves yet, and then by this node's rank.
 */
function inClaimOrder(
	state: LeasesContext,
	partitions: readonly Partition[],
	served: ReadonlySet<ActorId>,
): readonly Partition[] {
	if (partitions.length <= 1) return partitions;
	const order = (partition: Partition): number =>
		ranking(state, partition.item.id, 'prover', partition.item.miner).indexOf(state.config.self);
	const unconfirmed = partitions.some((partition) => !isConfirmed(state, partition)) ? unconfirmedServed(state) : null;
	const key = (partition: Partition): readonly number[] => [
		partition.item.kind === 'dry' ? 1 : 0,
		isConfirmed(state, partition) ? 0 : 1 + (unconfirmed?.get(soleAnnouncer(partition)) ?? 0),
		orderingClose(partition),
		hasProofOnPace(state, partition) ? 1 : 0,
		served.has(partition.item.miner) ? 1 : 0,
		order(partition),
	];
	return partitions
		.map((partition) => ({ partition, key: key(partition) }))
		.sort((a, b) => compareKeys(a.key, b.key) || (a.partition.item.id < b.partition.item.id ? -1 : 1))
		.map(({ partition }) => partition);
}

/** Counts proven or leased unconfirmed partitions by announcer, so that one announcer cannot starve another. */
function unconfirmedServed(state: LeasesContext): ReadonlyMap<NodeId | undefined, number> {
	const counts = new Map<NodeId | undefined, number>();
	for (const partition of recentPartitions(state)) {
		const { item } = partition;
		const results = resultsOf(state, partition);
		const isServed = results.best !== null || state.jobs.has(item.id) || liveLeases(state, partition).length > 0;
		if (!isServed || isConfirmed(state, partition) || isClosed(state, partition)) continue;
		const from = soleAnnouncer(partition);
		counts.set(from, (counts.get(from) ?? 0) + 1);
	}
	return counts;
}

function compareKeys(a: readonly number[], b: readonly number[]): number {
	for (const [i, value] of a.entries()) if (value !== b[i]) return value - (b[i] ?? 0);
	return 0;
}

/** If a peer holds a live lease, remembers its holder and term for a takeover. */
function rememberHolder(state: Uses<'claims'>, partition: Partition, leased: readonly LiveLease[]): void {
	const [first] = leased;
	if (first === undefined) return;
	const claim = claimOf(state, partition);
	claim.lastHolder = first.node;
	// Cap a bogus term, or a takeover would spread it.
	const lowest = Math.min(...leased.map(({ lease }) => lease.term));
	for (const { lease } of leased) {
		claim.term = Math.max(claim.term, Math.min(lease.term, lowest + MAX_TERM_JUMP));
	}
}

/** Persists the next term and starts a job. The next record publishes the lease. */
export function acquireLease(
	state: LeasesContext,
	partition: Partition,
	backup: boolean,
	replaces: NodeId | null,
	reserve: { readonly slot: string; readonly reason: string } | null = null,
): void {
	const { item } = partition;
	const claim = claimOf(state, partition);
	claim.term = Math.min(claim.term + 1, MAX_LEASE_TERM);
	claim.availableAt = null;
	claim.hedgeAt = null;
	claim.inReserve = reserve !== null;
	put(state, keys.claim(item.id), writeNumbers([claim.term]));
	createJob(state, partition, { term: claim.term, backup, replaces, reserve: reserve?.slot ?? null });
	markRecordChanged(state);
	const name = replaces === null ? 'claim' : 'takeover';
	logDecision(state, backup ? 'hedge' : name, reserve?.reason ?? reasonOf(state, partition, backup, replaces), {
		work: item.id,
		...(replaces === null ? {} : { peer: replaces }),
		facts: { term: claim.term, partition: item.partition, deadline: item.deadline },
	});
}

function reasonOf(state: LeasesContext, partition: Partition, backup: boolean, replaces: NodeId | null): string {
	if (backup) return pastNoReturn(state, partition) ? 'past-no-return' : 'slow';
	if (replaces === null) return isReopened(state, partition) ? 'reopened' : 'first-in-rank';
	if (state.peers.get(replaces)?.dead) return 'holder-dead';
	return liveLeases(state, partition).length > 0 ? 'holder-busy' : 'holder-released';
}
