/**
 * Orders this node's jobs, and works out whether there is room for another. A node normally has one job for each slot,
 * and one more that gathers meanwhile.
 *
 * Example: with two slots and one job, the room is 1. With two jobs it is 0, and a third may queue. Then it is -1, and a
 * further partition must displace a job.
 *
 * Slot filters make this harder, because a slot may accept only some miners or proof types. The slots that accept a
 * partition are its eligible slots, and then the room is counted among those.
 */

import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { WaitReason } from '../../api.ts';
import {
	isConfirmed,
	manifestOf,
	orderingClose,
	type Partition,
	soleAnnouncer,
	urgency,
} from '../../deadlines/index.ts';
import { hasRole } from '../../membership/index.ts';
import { isReached } from '../../runtime/index.ts';
import { holdingsOf } from '../../sectors/index.ts';
import { eligibleSlots, filterOf, ownCapacity, supportsProofType, whyFiltered } from '../../slots/index.ts';
import { isQueued, ordinaryJobs } from '../jobs.ts';
import type { Job, LeasesContext, Uses } from '../state.ts';

/**
 * True if `partition` may displace `other`. Normally the earlier close wins. But a partition that only one of several
 * chain nodes has announced is unconfirmed, and may not exist. It displaces only others of the same announcer. A
 * second, better proof has the same priority as a first one, because it leaves the queue once first proofs need the
 * time.
 */
export function hasPriority(state: Uses<'roster'>, partition: Partition, other: Partition): boolean {
	const confirmed = isConfirmed(state, partition);
	if (confirmed !== isConfirmed(state, other)) return confirmed;
	if (!confirmed && soleAnnouncer(partition) !== soleAnnouncer(other)) return false;
	return orderingClose(partition) < orderingClose(other);
}

/**
 * This node's jobs, most urgent first. Equally urgent jobs run in the order of their ids. Backups follow in the reverse
 * order, so that this node starts with the partition that the primary holder would reach last.
 */
export function jobsByUrgency(
	state: Uses<'roster' | 'partitions' | 'jobs'>,
): readonly { readonly job: Job; readonly partition: Partition }[] {
	const jobs = state.jobs.values().flatMap((job) => {
		const partition = state.partitions.get(job.work);
		return partition === undefined ? [] : [{ job, partition }];
	});
	return jobs.sort((a, b) => {
		const byUrgency = urgency(state, a.partition) - urgency(state, b.partition);
		const backupsLast = Number(a.job.backup) - Number(b.job.backup);
		const byId = a.job.work < b.job.work ? -1 : 1;
		return byUrgency || backupsLast || (a.job.backup ? -byId : byId);
	});
}

/** The number of jobs, not counting dry runs and those of reserve slots. */
export function countDueJobs(state: Uses<'partitions' | 'jobs'>): number {
	return ordinaryJobs(state).filter(({ work }) => state.partitions.get(work)?.item.kind !== 'dry').length;
}

/** True if a slot is left after each job other than a dry run has one. */
export function hasIdleSlot(state: Uses<'roster' | 'partitions' | 'slots' | 'jobs'>): boolean {
	return countDueJobs(state) < ownCapacity(state);
}

/**
 * The jobs that count against capacity when claiming the partition. A hung storage node could fill this node with jobs
 * that only wait for it. So gathers that have exceeded their normal time do not count, unless the partition needs the
 * same holders. That at most doubles the number of jobs, which is all that peers accept (peer-leases.ts).
 */
export function activeJobs(state: LeasesContext, partition: Partition): readonly Job[] {
	const jobs = ordinaryJobs(state);
	const jobLimit = ownCapacity(state) + 1;
	if (jobs.length < jobLimit) return jobs;
	const stuck = jobs
		.filter(({ phase, startedAt }) => phase === 'gather' && isReached(state, startedAt + limits.gatherShareMs))
		.slice(0, jobLimit);
	if (stuck.length === 0 || !avoidsStuckHolders(state, partition, stuck)) return jobs;
	return jobs.filter((job) => !stuck.includes(job));
}

/** True if none of the holders for which the stuck jobs wait lists a sector of the partition. */
function avoidsStuckHolders(
	state: Uses<'roster' | 'extensions' | 'manifests' | 'holdings'>,
	partition: Partition,
	stuck: readonly Job[],
): boolean {
	const needed = manifestOf(state, partition);
	if (needed === null) return false;
	const awaitedHolders = stuck.flatMap(({ shares }) =>
		shares.entries().flatMap(([id, { pending }]) => (pending.size > 0 ? id : [])),
	);
	return [...new Set(awaitedHolders)].every((id) => {
		const holdings = holdingsOf(state, id, partition.item.miner);
		return holdings === null || holdings.intersect(needed).size === 0;
	});
}

/** The active jobs that can run only in slots that also accept `wanted`. */
export function competingJobs(state: LeasesContext, wanted: Partition): readonly Job[] {
	const eligible = eligibleSlots(state, wanted);
	return activeJobs(state, wanted).filter((job) => {
		const partition = state.partitions.get(job.work);
		return partition !== undefined && eligibleSlots(state, partition).every((name) => eligible.includes(name));
	});
}

/** The number of eligible slots that no other job needs. Negative if a job is already queued for any slot. */
export function roomFor(state: LeasesContext, partition: Partition): number {
	const nodeRoom = ownCapacity(state) - activeJobs(state, partition).length;
	if (state.config.slotFilters.length === 0) return nodeRoom;
	const eligible = eligibleSlots(state, partition);
	const rivals = competingJobs(state, partition);
	// Slots occupied by jobs that could have run elsewhere.
	const taken = eligible.filter((name) => state.slots.busy.has(name) && !rivals.some(({ slot }) => slot === name));
	const eligibleRoom = eligible.length - rivals.length - taken.length;
	return eligibleRoom > 0 ? eligibleRoom : Math.min(eligibleRoom, nodeRoom);
}

/** Why the slot filters leave no slot for the partition. Null if they leave one, or if no slot is in service. */
export function whyNoSlot(state: LeasesContext, partition: Partition): WaitReason | null {
	const { names } = state.slots;
	if (state.config.slotFilters.length === 0 || names.length === 0) return null;
	const eligible = eligibleSlots(state, partition);
	if (eligible.length > 0) return isCrowded(state, partition, eligible) ? 'no-free-slot' : null;
	const reasons = names.map((name) => whyFiltered(state, filterOf(state, name), partition));
	return reasons.includes('not-held-here') ? 'not-held-here' : 'slot-filter';
}

/** True if jobs that cannot be displaced fill the eligible slots and the one queue position. */
function isCrowded(state: LeasesContext, wanted: Partition, eligible: readonly string[]): boolean {
	return competingJobs(state, wanted).filter((job) => !isDisplaceable(state, wanted, job)).length > eligible.length;
}

function isDisplaceable(state: Uses<'roster' | 'partitions'>, wanted: Partition, job: Job): boolean {
	const partition = state.partitions.get(job.work);
	if (wanted.item.kind === 'dry' || partition === undefined) return false;
	return partition.item.kind === 'dry' || (isQueued(job) && hasPriority(state, wanted, partition));
}

/** True if the member has the prover role and slots, is synced, and supports the proof type. */
export function canProve(state: LeasesContext, id: NodeId, partition: Partition): boolean {
	const { miner, proofType } = partition.item;
	if (!hasRole(state, id, 'prover', miner)) return false;
	if (id === state.config.self) {
		const hasSlotForType = state.slots.names.length > 0 && state.config.proofTypes.includes(proofType);
		return hasSlotForType && whyNoSlot(state, partition) === null;
	}
	const body = state.peers.get(id)?.record?.envelope.body;
	return body !== undefined && body.slots > 0 && body.synced && supportsProofType(body, proofType);
}
