/**
 * Decides when this node gives up a job. A job is this node's work on a partition, and a lease is how its heartbeat
 * shows that job to the peers. Nobody hands out leases, so two provers can hold one for the same partition, for example
 * after a network split. Each of them sorts the leases in the same way (`contenders`), and the loser yields: it
 * releases its job. The scheduler calls `yieldLeases` in every run.
 *
 * The winner is the lease with:
 * 1. the most progress;
 * 2. the higher term, which is a number that grows with each claim of the partition;
 * 3. the better rank, which is the prover's place in an order that all nodes compute alike.
 *
 * Invariant: a job in an ordinary slot never yields to a slow lease (expiry.ts). Once there is no time to begin again,
 * only a job that was just claimed yields.
 *
 * Example: a split heals, and two provers hold the same partition. One is 60% done and the other 20%, so the second
 * yields. Had both just started, the higher term would win.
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
const BUCKET_PERMILLE = 125;
/** A faulty peer could win with a huge term. So a term more than this above the lowest one counts as the lowest. */
export const MAX_TERM_JUMP = 4;
/**
 * A faulty peer could keep winning and never deliver a proof. So this node stops yielding to a peer after this many
 * times, until that peer delivers one. Giving up a running proof uses the whole allowance at once.
 */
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
	return 1 + Math.floor(Math.min(lease.permille, 999) / BUCKET_PERMILLE);
}

/** Negative if `a` wins: by progress bucket, then term, then rank, then lower id. */
export function compareContenders(a: Contender, b: Contender, lowestTerm: number): number {
	const credibleTerm = ({ term }: Lease): number => (term > lowestTerm + MAX_TERM_JUMP ? lowestTerm : term);
	const byProgress = progressBucket(b.lease) - progressBucket(a.lease);
	const byTerm = credibleTerm(b.lease) - credibleTerm(a.lease);
	const byRank = a.rank - b.rank;
	const byId = Number(a.node > b.node) - Number(a.node < b.node);
	return byProgress || byTerm || byRank || byId;
}

/** All live leases on the partition, including this node's, winner first. */
export function contenders(state: LeasesContext, partition: Partition): readonly Contender[] {
	const { id, miner } = partition.item;
	const peerLeases = liveLeases(state, partition);
	const job = state.jobs.get(id);
	if (peerLeases.length === 0 && job === undefined) return [];
	const provers = ranking(state, id, 'prover', miner);
	const all: Contender[] = peerLeases.map(({ node, lease }) => contender(provers, node, lease));
	if (job !== undefined && provers.length > 0) all.push(contender(provers, state.config.self, ownLease(state, id)));
	const lowestTerm = Math.min(...all.map(({ lease }) => lease.term));
	return all.sort((a, b) => compareContenders(a, b, lowestTerm));
}

/** A node that is not in the order ranks last. */
function contender(order: readonly NodeId[], node: NodeId, lease: Lease): Contender {
	const place = order.indexOf(node);
	return { node, lease, rank: place < 0 ? order.length : place };
}

/** A job as published in this node's record. */
export function ownLease(state: Uses<'jobs'>, work: WorkId): Lease {
	const job = state.jobs.get(work);
	if (job === undefined) throw new Error('assertion failed: a lease of this node has a job');
	const provedMs = job.proveAt === null ? 0 : state.now - job.proveAt;
	// The winner may change when this lease stops counting as just started, so the rules must run again then.
	if (job.proveAt !== null) setTimer(state, job.proveAt + FRESH_SECONDS * 1_000);
	// A lease has no field that marks a reserve slot. Such a lease names its own node in `replaces` (`isReserveLease`).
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
	for (const [id, job] of state.jobs) {
		const partition = state.partitions.get(id);
		if (partition === undefined) continue;
		if (partition.item.kind !== 'post' && isRejected(state, partition)) {
			// A dry run was cancelled, or the miner software no longer waits for its request.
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
	const isJustClaimed = !job.backup && !isReached(state, job.startedAt + FRESH_SECONDS * 1_000);
	// The proof is finished, so yielding would save nothing.
	if (job.phase === 'verify') return;
	// The point of no return is the last safe moment to start a proof. After it the mesh wants a second copy, so the job
	// stays. But a job that was just claimed collided by accident, and another partition may still have no prover.
	if (pastNoReturn(state, partition) && !isJustClaimed) return;
	const { self } = state.config;
	const { work } = job;
	const rivals = liveLeases(state, partition)
		.filter((peerLease) => mayYieldTo(state, job, partition, peerLease))
		.map(({ node }) => node);
	const winner = contenders(state, partition).find(({ node }) => node === self || rivals.includes(node));
	if (winner === undefined || winner.node === self) return;
	const isFresh = progressBucket(ownLease(state, work)) === 0;
	historyOf(state, winner.node).yields += isFresh ? 1 : MAX_YIELDS;
	logDecision(state, 'yield', 'other-lease-wins', { work, peer: winner.node, facts: { term: winner.lease.term } });
	releaseJob(state, work, 'lost', 'other-lease-wins');
}

/**
 * A backup is meant to run beside the first lease, and so is a reserve slot's job. A job therefore yields only to a
 * lease of its own kind, and only if that lease is on time.
 */
function mayYieldTo(state: LeasesContext, job: Job, partition: Partition, peerLease: LiveLease): boolean {
	if ((state.provers.get(peerLease.node)?.yields ?? 0) >= MAX_YIELDS) return false;
	if (job.reserve !== null) return isReserveOnTime(state, partition, peerLease);
	return peerLease.lease.backup === job.backup && !isSlow(state, partition, peerLease);
}
