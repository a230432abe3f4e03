/**
 * Where the job of a request differs from that of a deadline. Its vanilla proofs may come from the requester. It never
 * skips a sector: Lotus and Damocles discard such a proof, so the prover only reports the unreadable sectors.
 */

import { equalBytes } from '../../codec/cbor.ts';
import { decodeUnreadable, encodeUnreadable, UNREADABLE_KEY } from '../../codec/requests.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { manifestOf, type Partition, requestsIn, suppliersOf } from '../deadlines/index.ts';
import { extensionsOf, publishExtension } from '../extensions/index.ts';
import { isPresent, isReachable, membersWith, sendsFor } from '../membership/index.ts';
import { bestResult } from '../proofs/index.ts';
import { derived, isReached } from '../runtime/index.ts';
import { holdingsOf } from '../sectors/index.ts';
import { startStreams } from './gather-streams.ts';
import { releaseJob } from './jobs.ts';
import { claimOf, type Job, type LeasesContext, type Uses } from './state.ts';

export type RequestOutcome = { readonly proof: Uint8Array } | { readonly unreadable: Bitfield };

/**
 * True for a shadow proof that would delay a request. The proofs of a miner without a sender never reach the chain. They
 * wait while any request is open, and between the batches in which a caller requests the same deadline.
 */
export function yieldsToRequests(state: Uses<'roster' | 'partitions'>, { item }: Partition): boolean {
	const requests = requestsIn(state.partitions);
	if (requests.length === 0 || item.kind !== 'post' || sendsFor(state, item.miner)) return false;
	return requests.some((request) => request.announcers.size > 0 || request.item.randomness === item.randomness);
}

/** Streams the missing vanilla proofs from one requester at a time. */
export function gatherSupplied(state: LeasesContext, job: Job, partition: Partition, missing: Bitfield): void {
	if (job.shares.size > 0) return;
	const invalid = job.rejected.intersect(missing);
	const reachable = suppliersOf(partition).filter((id) => isReachable(state, id));
	const peer = reachable.find((id) => job.attempts.get(id)?.twice.intersect(missing).size !== missing.size);
	if (invalid.size > 0) release(state, partition, invalid);
	else if (peer === undefined) release(state, partition, null);
	else if (isReached(state, job.attempts.get(peer)?.retryAt ?? state.now))
		startStreams(state, job, partition, [{ peer, sectors: missing }], false);
}

/**
 * The caller will skip the reported sectors, which makes them faulty. So while a storage node that may hold them has
 * not answered, the job is retried instead, for up to `limits.requestHolderMs`.
 */
export function releaseUnobtainable(state: LeasesContext, job: Job, partition: Partition, missing: Bitfield): void {
	const { miner } = partition.item;
	const mayDeliverLater = membersWith(state, 'storage', miner).some((id) => {
		const held = holdingsOf(state, id, miner);
		if (held === null) return !isReachable(state, id);
		return held.intersect(missing).size > 0 && job.attempts.get(id)?.broken !== false;
	});
	const isCertain = !mayDeliverLater && missing.isSubsetOf(job.rejected);
	const isFinal = isCertain || isReached(state, partition.firstSeenAt + limits.requestHolderMs);
	release(state, partition, isFinal ? missing : null);
}

function release(state: LeasesContext, partition: Partition, unreadable: Bitfield | null): void {
	const claim = claimOf(state, partition);
	claim.unreadable = unreadable;
	claim.retryAt = state.now + limits.gatherPauseMs;
	releaseJob(state, partition.item.id, 'incomplete', unreadable === null ? 'holders-exhausted' : 'sectors-unreadable');
}

/** Publishes this node's reports if they have changed. A report ends with its request. */
export function publishUnreadable(state: Uses<'identity' | 'roster' | 'extensions' | 'partitions' | 'claims'>): void {
	const reports = requestsIn(state.partitions).flatMap(({ item }) => {
		const sectors = state.claims.get(item.id)?.unreadable;
		return sectors == null ? [] : [{ work: item.id, sectors }];
	});
	const published = extensionsOf(state, state.config.self).get(UNREADABLE_KEY)?.envelope.body;
	if (published === undefined && reports.length === 0) return;
	const extension = encodeUnreadable(reports);
	if (published === undefined || !equalBytes(published.data, extension.data)) publishExtension(state, extension);
}

const byRoot = derived((partitions: readonly Partition[]) => Map.groupBy(partitions, ({ item }) => item.sectorRoot));

/** Null while the request is open. A verified proof of the same statement also counts, such as a shadow proof. */
export function requestOutcome(
	state: Uses<'roster' | 'peers' | 'extensions' | 'partitions' | 'manifests' | 'results'>,
	work: WorkId,
): RequestOutcome | null {
	const partition = state.partitions.get(work);
	if (partition === undefined) return null;
	const { miner, proofType, randomness, sectorRoot } = partition.item;
	for (const other of byRoot(state.partitions).get(sectorRoot) ?? []) {
		const { item } = other;
		const result = bestResult(state, other)?.result;
		const isSame = item.miner === miner && item.proofType === proofType && item.randomness === randomness;
		if (isSame && result?.skipped.size === 0) return { proof: result.proof };
	}
	for (const id of membersWith(state, 'prover', miner).filter((prover) => isPresent(state, prover))) {
		const reports = decodeUnreadable(extensionsOf(state, id).get(UNREADABLE_KEY)?.envelope.body);
		const reported = reports.find((report) => report.work === work)?.sectors ?? Bitfield.empty;
		const unreadable = reported.intersect(manifestOf(state, partition) ?? Bitfield.empty);
		if (unreadable.size > 0) return { unreadable };
	}
	return null;
}
