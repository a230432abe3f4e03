/**
 * Decides what the miner software is told when it has requested a proof, and some sectors cannot be read. The mesh must
 * not skip them, because Lotus and Damocles discard such a proof. It names the sectors instead, and the software makes
 * them faulty. So naming a sector needs the same evidence as skipping it (`isReportable`). Both the prover and the
 * requester check that.
 *
 * A prover publishes a report for each request that it cannot gather. An empty report says that it is stalled and still
 * trying. A report with sectors says that they are unreadable. The requester, which is the member that the miner
 * software has called, reads these through `requestProgress` and `requestOutcome`.
 */

import { equalBytes } from '../../../codec/cbor.ts';
import { decodeUnreadable, encodeUnreadable, UNREADABLE_KEY } from '../../../codec/mesh/requests.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { byRoot, manifestOf, type Partition, requestsIn, suppliersOf } from '../../deadlines/index.ts';
import { extensionsOf, publishExtension } from '../../extensions/index.ts';
import { isPresent, isReachable, membersWith } from '../../membership/index.ts';
import { backedSkips, bestResult } from '../../proofs/index.ts';
import { isReached, longEpochMs } from '../../runtime/index.ts';
import { holdingsOf } from '../../sectors/index.ts';
import { currentLoad, type Load, neededMs } from '../planning/load.ts';
import { isGathered } from '../planning/unproven.ts';
import { claimOf, type Job, type LeasesContext, type Uses } from '../state.ts';
import { releaseRequest } from './requests.ts';

/** How long a request waits for a storage node after a gather fails. Its caller can then retry without the sectors. */
export const REQUEST_HOLDER_MS = 600_000;

export type RequestOutcome = { readonly proof: Uint8Array } | { readonly unreadable: Bitfield };

/**
 * Ends a gather that lacks sectors. It is repeated until it succeeds or the sectors can be reported.
 *
 * If some peer has given a definite failure for each of them, or the wait is over, they are saved in `claim.unreadable`.
 * That only makes them candidates: `isReportable` decides whether they are published.
 */
export function releaseUnobtainable(
	state: LeasesContext,
	job: Job,
	partition: Partition,
	missing: Bitfield,
	load: Load,
): void {
	// A sector that no member lists may still exist: a node whose mount is empty lists nothing. Such a node answers that
	// it cannot tell, and the sector is then reported only when the wait is over.
	const unlisted = unlistedSectors(state, partition, missing);
	const attemptsOfEachPeer = job.attempts.values();
	const isPeerUnsure = attemptsOfEachPeer.some(
		({ inconclusive, once: failedSectors }) => inconclusive && failedSectors.intersect(unlisted).size > 0,
	);
	const haveAllFailed = !isPeerUnsure && missing.isSubsetOf(job.rejected);
	releaseRequest(state, partition, haveAllFailed || isWaitOver(state, partition, load) ? missing : null);
}

/** Those of the sectors that no storage member lists in its holdings. */
function unlistedSectors(state: LeasesContext, { item: { miner } }: Partition, sectors: Bitfield): Bitfield {
	return membersWith(state, 'storage', miner).reduce((rest, id) => {
		const held = holdingsOf(state, id, miner)?.intersect(rest);
		// An offline member whose holdings are unknown may have any sector.
		return rest.subtract(held ?? (isReachable(state, id) ? Bitfield.empty : rest));
	}, sectors);
}

/** True from `REQUEST_HOLDER_MS` after the first failed gather, or from the latest start if that is earlier. */
function isWaitOver(state: LeasesContext, partition: Partition, load: Load): boolean {
	const stalledAt = state.claims.get(partition.item.id)?.stalledAt ?? state.now;
	const leadMs = limits.marginEpochs * longEpochMs(state.clock) + neededMs(state, partition, load);
	return isReached(state, Math.min(stalledAt + REQUEST_HOLDER_MS, (partition.request?.dueAt ?? 0) - leadMs));
}

/**
 * True if the sectors may be called unreadable: the caller supplied their invalid vanilla proofs itself, every member
 * that lists one has signed a refusal, or there is no more time to wait.
 */
function isReportable(state: LeasesContext, partition: Partition, sectors: Bitfield, load: Load): boolean {
	if (sectors.size === 0) return false;
	if (suppliersOf(partition).length > 0) return true;
	const listed = sectors.subtract(unlistedSectors(state, partition, sectors));
	return listed.isSubsetOf(backedSkips(state, partition, sectors)) || isWaitOver(state, partition, load);
}

/** Notes when each request first stalled on any prover, and publishes this node's reports if they have changed. */
export function publishReports(state: LeasesContext, load: Load): void {
	const reports = requestsIn(state.partitions).flatMap((partition) => {
		const claim = claimOf(state, partition);
		if (bestResult(state, partition) !== null || isGathered(state, partition)) {
			Object.assign(claim, { stalled: false, stalledAt: null, unreadable: null });
			return [];
		}
		claim.stalled ||= isJobStalled(state, partition);
		if (claim.stalled || reportsOn(state, partition).length > 0) claim.stalledAt ??= state.now;
		const sectors = claim.unreadable ?? Bitfield.empty;
		if (isReportable(state, partition, sectors, load)) return [{ work: partition.item.id, sectors }];
		return claim.stalled ? [{ work: partition.item.id, sectors: Bitfield.empty }] : [];
	});
	const published = extensionsOf(state, state.config.self).get(UNREADABLE_KEY)?.envelope.body;
	if (published === undefined && reports.length === 0) return;
	const extension = encodeUnreadable(reports);
	if (published === undefined || !equalBytes(published.data, extension.data)) publishExtension(state, extension);
}

/** True if this node's job lacks sectors and has no holder to ask now, or if no sector has arrived for a while. */
function isJobStalled(state: Uses<'jobs'>, partition: Partition): boolean {
	const job = state.jobs.get(partition.item.id);
	if (job === undefined || suppliersOf(partition).length > 0) return false;
	return job.shares.size === 0 || isReached(state, job.progressAt + limits.gatherStallMs);
}

/** The sectors that each present prover reports. A stalled prover reports none. */
function reportsOn(state: Uses<'roster' | 'peers' | 'extensions'>, { item }: Partition): readonly Bitfield[] {
	return membersWith(state, 'prover', item.miner).flatMap((id) => {
		const reports = decodeUnreadable(extensionsOf(state, id).get(UNREADABLE_KEY)?.envelope.body);
		const report = reports.find(({ work }) => work === item.id);
		return report !== undefined && isPresent(state, id) ? [report.sectors] : [];
	});
}

export function requestProgress(state: LeasesContext, work: WorkId): 'gathered' | 'stalled' | null {
	const partition = state.partitions.get(work);
	if (partition === undefined) return null;
	if (isGathered(state, partition)) return 'gathered';
	return reportsOn(state, partition).length > 0 ? 'stalled' : null;
}

/** Null while the request is open. A verified proof of the same statement also counts, such as a shadow proof. */
export function requestOutcome(state: LeasesContext, work: WorkId): RequestOutcome | null {
	const partition = state.partitions.get(work);
	if (partition === undefined) return null;
	const { miner, proofType, randomness, sectorRoot } = partition.item;
	for (const other of byRoot(state.partitions).get(sectorRoot)?.values() ?? []) {
		const { item } = other;
		const result = bestResult(state, other)?.result;
		const isSame = item.miner === miner && item.proofType === proofType && item.randomness === randomness;
		if (isSame && result?.skipped.size === 0) return { proof: result.proof };
	}
	// Another prover could read the sectors.
	if (isGathered(state, partition)) return null;
	const unreadable = reportsOn(state, partition)
		.map((sectors) => sectors.intersect(manifestOf(state, partition) ?? Bitfield.empty))
		.find((sectors) => isReportable(state, partition, sectors, currentLoad(state)));
	return unreadable === undefined ? null : { unreadable };
}
