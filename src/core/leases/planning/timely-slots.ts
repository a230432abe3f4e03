/**
 * Decides which slots are fast enough for a partition. Claims, the choice of a slot and preemption all ask here.
 *
 * A partition's first proof must end in time to land. If that proof skips sectors, the submitters hold it back for a
 * while, and a better one may follow. That one has less time: it must end before the held proof is sent.
 *
 * Example: a deadline closes at epoch 160. At 139, a slot needs 16 epochs. It may make a first proof, which must end by
 * 157. It is too slow for a better one, because the held proof is sent at 154.
 */

import { closesWithin, type Partition } from '../../deadlines/index.ts';
import { bestResult, longestHold } from '../../proofs/index.ts';
import { isWithin, shortEpochMs } from '../../runtime/index.ts';
import { eligibleSlots, isInTime, isNearlyAsFast, measuredMs, recentProofMs } from '../../slots/index.ts';
import type { LeasesContext } from '../state.ts';

/** True if a proof that takes `ms` would still be sent. A better proof must end before the held one is sent instead. */
export function wouldBeSent(state: LeasesContext, partition: Partition, ms: number): boolean {
	if (bestResult(state, partition) === null) return isInTime(state, partition, ms);
	return isWithin(state, longestHold(state, partition), ms, shortEpochMs(state.clock)) !== true;
}

/**
 * The eligible slots whose proof would be sent, or all of them if there is none. A slow CPU must not take a partition
 * from the GPU next to it. A first proof can still land until the close, so it may also use a slot that is nearly as fast.
 */
export function timelySlots(state: LeasesContext, partition: Partition): readonly string[] {
	const eligible = eligibleSlots(state, partition);
	// An untimed slot counts as fast enough.
	const proofMs = (name: string): number => measuredMs(state, partition.item.proofType, name) ?? 0;
	const timely = eligible.filter((name) => wouldBeSent(state, partition, proofMs(name)));
	if (timely.length === 0) return eligible;
	if (bestResult(state, partition) !== null) return timely;
	// For this comparison, an untimed slot gets the time of the node's earlier proofs. If it kept the 0 from above, no
	// other slot would be nearly as fast.
	const untimedMs = recentProofMs(state, partition);
	const fastestMs = Math.min(...timely.map((name) => proofMs(name) || untimedMs));
	const beatsWaiting = (ms: number): boolean => isNearlyAsFast(ms, fastestMs) && !closesWithin(state, partition, ms);
	return eligible.filter((name) => timely.includes(name) || beatsWaiting(proofMs(name)));
}
