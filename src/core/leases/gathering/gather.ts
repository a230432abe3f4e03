/**
 * Takes each queued job from its first request for vanilla proofs to its slot. The core never sees the vanilla proofs
 * themselves, only batches of verified sector numbers.
 *
 *     gather-sources.ts    whom to ask for a sector
 *     gather-streams.ts    what they have answered
 *     gather-patience.ts   how long to wait for them
 *     gather-again.ts      when to ask them again
 *     skip-sectors.ts      what to do about the sectors that nobody delivers
 *
 * Invariant: a job settles its skips in the step in which its proof starts. So each job takes its slot before the next
 * one looks for a free slot. Otherwise two jobs could settle for one slot, and the second would start a whole proof
 * later, without a disk that has returned since.
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import { manifestOf, suppliersOf } from '../../deadlines/index.ts';
import { sourcesOf } from '../../sectors/index.ts';
import type { Load } from '../planning/load.ts';
import { assignSlot } from '../proving/assign-slots.ts';
import { gatherSupplied } from '../requests/requests.ts';
import type { LeasesContext } from '../state.ts';
import { keepAsking } from './gather-again.ts';
import { assessStreams, queuedJobs, type Streams } from './gather-patience.ts';
import { assignSectors, type Gather, type QueuedJob, searchSectors } from './gather-sources.ts';
import { finishGather, startStreams } from './gather-streams.ts';
import { awaitedObjections, skipOrRelease } from './skip-sectors.ts';

export function advanceQueuedJobs(state: LeasesContext, load: Load): void {
	// Before a job skips sectors, it asks their holders once more. Meanwhile it keeps a free slot from less urgent jobs.
	const keptSlots = new Set<string>();
	for (const queued of queuedJobs(state, load)) {
		const { job, partition } = queued;
		if (!state.jobs.has(job.work)) continue;
		if (job.phase === 'gather') planGather(state, queued, load, keptSlots);
		if (job.phase === 'ready') assignSlot(state, job, partition, load, keptSlots);
	}
}

function planGather(state: LeasesContext, queued: QueuedJob, load: Load, keptSlots: Set<string>): void {
	const { job, partition } = queued;
	const needed = manifestOf(state, partition);
	if (needed === null) return;
	const missing = needed.subtract(job.gathered);
	if (missing.size === 0) {
		finishGather(state, job, Bitfield.empty);
		return;
	}
	// The miner software has sent the vanilla proofs with its request, so no storage node is asked.
	if (suppliersOf(partition).length > 0) {
		gatherSupplied(state, job, partition, missing);
		return;
	}
	// A job that improves an earlier proof begins with the skipped sectors that are said to be readable again.
	const objected = awaitedObjections(state, job, partition);
	const awaited = objected.size > 0 ? objected : missing;
	const streams = assessStreams(state, queued);
	const wanted = awaited.subtract(streams.inFlight);
	if (wanted.size === 0) return;

	const gather = { ...queued, sources: sourcesOf(state, partition.item.miner, needed) };
	const unobtainable = requestSectors(state, gather, wanted, streams);
	if (awaited.isSubsetOf(unobtainable)) skipOrRelease(state, gather, awaited, load, keptSlots);
	if (state.jobs.get(job.work)?.phase === 'gather') keepAsking(state, gather, unobtainable);
}

/** Asks the listed holders, and then the other members. Returns the sectors for which nobody is left to ask or await. */
function requestSectors(state: LeasesContext, gather: Gather, wanted: Bitfield, streams: Streams): Bitfield {
	const { job, partition, lateness } = gather;
	const { shares, unassigned } = assignSectors(state, gather, wanted);
	startStreams(state, job, partition, shares, 'listed');
	// After the latest start, a stalled stream may be abandoned with no time left, so the other members are asked now.
	const sought = lateness.late ? unassigned : unassigned.subtract(streams.promised);
	const search = searchSectors(state, gather, sought, streams.abandoned);
	startStreams(state, job, partition, search.shares, 'search');
	return search.isWaiting ? Bitfield.empty : unassigned.subtract(streams.expected);
}
