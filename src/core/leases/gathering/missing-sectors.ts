/**
 * Decides when a partition is proven without the sectors that no storage node delivers (`whySkip`). They may return,
 * so one prover keeps asking until the latest start: the last moment at which the proof still ends before the safety
 * margin. The other provers leave the partition to it (`waitForRetryMs`).
 *
 * Meanwhile an idle prover may make an early proof, which skips those sectors. The submitters hold it back, and send it
 * only if no better one follows (docs/development/adr/0021).
 *
 * Invariant: an early proof costs the missing sectors no time, because it ends by the latest start of the full proof.
 *
 * Example: a proof takes 20 epochs, and the deadline closes at 160. The latest start is therefore at 132.
 *
 *     a disk is missing from 80    an early proof runs from 86 to 106, and a full one follows if the disk returns
 *     the first try fails at 120   an early proof would end after 132, so the prover keeps asking until then
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { manifestOf, type Partition } from '../../deadlines/index.ts';
import { isPresent, isReachable, scaleByHealth } from '../../membership/index.ts';
import { awaitsOnlyArrivals, backedSkips, bestResult, isReopened, noteImproving } from '../../proofs/index.ts';
import { isReached, longEpochMs } from '../../runtime/index.ts';
import { givenUp, holdersOf, holdingsOf } from '../../sectors/index.ts';
import { nodeProofMs, pastNoReturn, slotProofMs } from '../../slots/index.ts';
import { hasIdleSlot } from '../claiming/capacity.ts';
import { isLatestStart, type Load } from '../planning/load.ts';
import { isBeingProven } from '../planning/unproven.ts';
import { pickSlot } from '../proving/assign-slots.ts';
import { claimOf, type LeasesContext, type Uses } from '../state.ts';
import { hasHolderToAsk } from './gather-sources.ts';

/**
 * Sectors must be missing for the longer of these two before an idle prover proves the rest. A storage node restarts
 * in less.
 */
export const MISSING_EPOCHS = 6;
export const MISSING_LEAST_MS = 30_000;

/** `prover-idle` allows a proof only in a slot that no other partition needs. */
export type SkipReason = 'refused-by-all-holders' | 'given-up' | 'still-arriving' | 'latest-start-time' | 'prover-idle';

/** Rank steps that the other provers add to the retry pause, for the claim to reach them. */
const RETRY_STEPS = 2;

/** Why the partition may be proven without the missing sectors now, or null. `keptSlots` are taken by other jobs. */
export function whySkip(
	state: LeasesContext,
	partition: Partition,
	missing: Bitfield,
	load: Load,
	late: boolean = isLatestStart(state, partition, load),
	keptSlots?: ReadonlySet<string>,
): SkipReason | null {
	const unrefused = missing.subtract(backedSkips(state, partition, missing));
	if (unrefused.size === 0) return 'refused-by-all-holders';
	if (givenUp(state, partition, unrefused).size === unrefused.size) return 'given-up';
	if (late) return 'latest-start-time';
	if (partition.item.kind !== 'post') return null;
	// The submitters wait only briefly for arriving sectors, so this proof cannot wait for an idle slot.
	if (awaitsOnlyArrivals(state, partition, missing) && isPatienceOver(state, partition)) return 'still-arriving';
	const slot = pickSlot(state, partition, load, keptSlots);
	const proofMs = slot === undefined ? nodeProofMs(state, partition) : slotProofMs(state, partition, slot);
	// Now an early proof would still occupy the slot at the latest start. If the partition has no proof, the job waits
	// and keeps the slot free for a full one. If it has a held proof, the job starts now, to end before that is sent.
	const isTooLateForEarlyProof = isLatestStart(state, partition, load, longEpochMs(state.clock), proofMs);
	if (isTooLateForEarlyProof) return bestResult(state, partition) === null ? null : 'latest-start-time';
	return isPatienceOver(state, partition) ? 'prover-idle' : null;
}

function isPatienceOver(state: Uses<'claims'>, partition: Partition): boolean {
	const { missingAt } = claimOf(state, partition);
	const patienceMs = Math.max(MISSING_LEAST_MS, MISSING_EPOCHS * longEpochMs(state.clock));
	return missingAt !== null && isReached(state, missingAt + patienceMs);
}

/** True if this node would claim the partition only to prove it early. */
export function isEarlyClaim(state: LeasesContext, partition: Partition, load: Load): boolean {
	const { missing } = claimOf(state, partition);
	if (missing === null || hasHolderToAsk(state, partition, missing)) return false;
	return whySkip(state, partition, missing, load) === 'prover-idle';
}

/** Records for each reopened partition whether its better proof is running. Submitters then hold its result longer. */
export function noteImprovements(state: LeasesContext, partitions: readonly Partition[]): void {
	for (const partition of partitions) {
		if (isReopened(state, partition)) noteImproving(state, partition, isBeingProven(state, partition));
	}
}

export function withoutReachableHolder(
	state: Uses<'roster' | 'peers' | 'extensions' | 'holdings'>,
	{ item: { miner } }: Partition,
	sectors: Bitfield,
): Bitfield {
	return holdersOf(state, miner, sectors)
		.filter((id) => isReachable(state, id))
		.reduce((rest, id) => rest.subtract(holdingsOf(state, id, miner)?.intersect(sectors) ?? Bitfield.empty), sectors);
}

/** The last holder of a lease, if it released the unproven partition for lack of sectors. It will ask for them again. */
function waitingPeer(state: LeasesContext, partition: Partition): NodeId | null {
	const { lastHolder } = claimOf(state, partition);
	if (lastHolder === null || partition.item.kind !== 'post' || bestResult(state, partition) !== null) return null;
	const ended = state.peers.get(lastHolder)?.record?.envelope.body.ended ?? [];
	const isWaiting = ended.some(({ work, reason }) => work === partition.item.id && reason === 'incomplete');
	return isWaiting && isPresent(state, lastHolder) ? lastHolder : null;
}

/** Learns from a peer's incomplete gather, so that this node does not repeat it while it cannot reach the holders either. */
export function observeShortfall(state: LeasesContext, partition: Partition): void {
	const claim = claimOf(state, partition);
	if (claim.missingAt !== null || waitingPeer(state, partition) === null) return;
	claim.missingAt = state.now;
	const unreachable = withoutReachableHolder(state, partition, manifestOf(state, partition) ?? Bitfield.empty);
	if (unreachable.size > 0) claim.missing ??= unreachable;
}

/** How long this node leaves the partition to a peer that has its other sectors. An idle node takes it from a busy one. */
export function waitForRetryMs(state: LeasesContext, partition: Partition): number {
	const peer = waitingPeer(state, partition);
	const record = peer === null ? undefined : state.peers.get(peer)?.record?.envelope.body;
	if (record === undefined || pastNoReturn(state, partition)) return 0;
	// Gathers do not count, because they may be about to fail in the same way.
	const isBusy = record.leases.filter(({ phase }) => phase !== 'gather').length >= record.slots;
	if (isBusy && hasIdleSlot(state)) return 0;
	return limits.gatherPauseMs + RETRY_STEPS * scaleByHealth(state, limits.rankStepMs);
}
