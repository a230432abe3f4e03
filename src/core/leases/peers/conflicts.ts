/**
 * Resolves competing leases. The winner depends only on the latest records, so nodes that received the same records
 * agree on it.
 *
 * Invariant: a job yields only to a lease that is not slow, and only if it is new or has time to begin again.
 *
 * Example: a split heals, and two provers hold the same partition. One is 60% done and the other 20%, so the second
 * yields. Had both just started, the higher term would win, and then the better rank.
 */

import type { Lease } from '../../../codec/mesh/lease.ts';
import { type NodeId, nodeId, type WorkId } from '../../../domain/ids.ts';
import { isClosed, isOnlyWatched, isRejected, type Partition } from '../../deadlines/index.ts';
import { ranking } from '../../membership/index.ts';
import { isReached, logDecision, setTimer } from '../../runtime/index.ts';
import { pastNoReturn } from '../../slots/index.ts';
import { isQueued, noteUnfinishedProof, releaseJob } from '../jobs.ts';
import { yieldsToRequests } from '../requests/requests.ts';
import { historyOf, type Job, type LeasesContext, type Uses } from '../state.ts';
import { isReserveOnTime, isSlow, type LiveLease, liveLeases } from './expiry.ts';

/** A lease with less proving time than this counts as just started. */
const FRESH_SECONDS = 5;
/** Progress is compared in steps of this many permille, so that slightly outdated records give the same winner. */
const EIGHTH = 125;
/** A term more than this above the lowest live term is bogus and gives no advantage. */
export const MAX_TERM_JUMP = 4;
/** A peer that keeps claiming without delivering can displace this many fresh claims, or one running proof. */
const MAX_YIELDS = 3;

export interface Contender {
	readonly node: NodeId;
	readonly lease: Lease;
	/** The node's position in the partition's rendezvous order. */
	readonly rank: number;
}

/** Zero for a lease that just started, then 1 to 8 by progress. */
export function progressBucket(lease: Lease): number {
	if (lease.workSeconds < FRESH_SECONDS) return 0;
	return 1 + Math.floor(Math.min(lease.permille, 999) / EIGHTH);
}

/** Negative if `a` wins: by progress bucket, then term, then rank, then lower id. */
export function compareContenders(a: Contender, b: Contender, lowestTerm: number): number {
	const term = ({ lease }: Contender): number => (lease.term > lowestTerm + MAX_TERM_JUMP ? lowestTerm : lease.term);
	const bucket = progressBucket(b.lease) - progressBucket(a.lease);
	if (bucket !== 0) return bucket;
	if (term(a) !== term(b)) return term(b) - term(a);
	if (a.rank !== b.rank) return a.rank - b.rank;
	return a.node < b.node ? -1 : a.node > b.node ? 1 : 0;
}

/** All live leases on the partition, including this node's, winner first. */
export function contenders(state: LeasesContext, partition: Partition): readonly Contender[] {
	const { id, miner } = partition.item;
	const live = liveLeases(state, partition);
	const job = state.jobs.get(id);
	if (live.length === 0 && job === undefined) return [];
	const order = ranking(state, id, 'prover', miner);
	const all: Contender[] = live.map(({ node, lease }) => contender(order, node, lease));
	if (job !== undefined && order.length > 0) all.push(contender(order, state.config.self, ownLease(state, id)));
	const lowest = all.reduce((least, { lease }) => Math.min(least, lease.term), Number.MAX_SAFE_INTEGER);
	return all.sort((a, b) => compareContenders(a, b, lowest));
}

function contender(order: readonly NodeId[], node: NodeId, lease: Lease): Contender {
	const place = order.indexOf(node);
	return { node, lease, rank: place < 0 ? order.length : place };
}

/** A job as published in this node's record. */
export function ownLease(state: Uses<'jobs'>, work: WorkId): Lease {
	const job = state.jobs.get(work);
	if (job === undefined) throw new Error('assertion failed: a lease of this node has a job');
	const provedMs = job.proveAt === null ? 0 : state.now - job.proveAt;
	// The proof's progress counts in conflicts from this time on.
	if (job.proveAt !== null) setTimer(state, job.proveAt + FRESH_SECONDS * 1_000);
	// On the wire, a reserve slot's lease is a backup that replaces its own holder (`isReserveLease`).
	const replaces = job.reserve === null ? job.replaces : state.config.self;
	return {
		work,
		term: job.term,
		backup: job.backup,
		phase: job.phase,
		permille: job.permille,
		workSeconds: Math.floor(provedMs / 1_000),
		replaces: replaces === null ? null : nodeId(replaces),
	};
}

/** Releases jobs that lose to another lease, or whose partition no longer needs a proof. */
export function yieldLeases(state: LeasesContext): void {
	for (const id of state.jobs.keys()) {
		const partition = state.partitions.get(id);
		const job = state.jobs.get(id);
		if (partition === undefined || job === undefined) continue;
		if (partition.item.kind !== 'post' && isRejected(state, partition)) {
			releaseJob(state, id, 'lost', 'caller-left');
		} else if (isClosed(state, partition)) {
			noteUnfinishedProof(state, partition, job);
			releaseJob(state, id, 'lost', 'past-close');
		} else if (isOnlyWatched(state, partition) || (isQueued(job) && isRejected(state, partition))) {
			releaseJob(state, id, 'withdrawn', 'not-due');
		} else if (isQueued(job) && yieldsToRequests(state, partition)) {
			releaseJob(state, id, 'withdrawn', 'requests-first');
		} else {
			yieldToWinner(state, job, partition);
		}
	}
}

function yieldToWinner(state: LeasesContext, job: Job, partition: Partition): void {
	// Past the point of no return a second copy is wanted, so a job does not yield. The exception is a job that has just
	// been claimed: two provers then picked the same partition by accident, and another one may still have no prover.
	const isJustClaimed = !job.backup && !isReached(state, job.startedAt + FRESH_SECONDS * 1_000);
	if (job.phase === 'verify' || (pastNoReturn(state, partition, 0) && !isJustClaimed)) return;
	const { self } = state.config;
	const { work } = job;
	const rivals = liveLeases(state, partition)
		.filter((held) => mayYieldTo(state, job, partition, held))
		.map(({ node }) => node);
	const winner = contenders(state, partition).find(({ node }) => node === self || rivals.includes(node));
	if (winner === undefined || winner.node === self) return;
	const isFresh = progressBucket(ownLease(state, work)) === 0;
	historyOf(state, winner.node).yields += isFresh ? 1 : MAX_YIELDS;
	logDecision(state, 'yield', 'other-lease-wins', { work, peer: winner.node, facts: { term: winner.lease.term } });
	releaseJob(state, work, 'lost', 'other-lease-wins');
}

/**
 * A job competes only with its own kind: a primary, a backup or a reserve slot. It never yields to a slow lease, whatever
 * progress that reports.
 */
function mayYieldTo(state: LeasesContext, job: Job, partition: Partition, held: LiveLease): boolean {
	if ((state.provers.get(held.node)?.yields ?? 0) >= MAX_YIELDS) return false;
	if (job.reserve !== null) return isReserveOnTime(state, partition, held);
	return held.lease.backup === job.backup && !isSlow(state, partition, held);
}
