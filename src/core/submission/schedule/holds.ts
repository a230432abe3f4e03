/**
 * A proof that skips sectors is held in the hope of a better one (proofs/skips.ts). This file ends that wait early if
 * fees or the time of its messages make it dangerous, or if standby must land the proof before a worse one.
 *
 * Invariant: a proof is held only while the fee limit and the balance would pay twice the present price for it.
 *
 * Example: a proof with many skips is held until epoch 148, 12 before its close. It needs 50 million gas, and the fee
 * limit is 0.1 FIL. The hold ends as soon as the market price exceeds 1 nanoFIL, although the limit would pay up to 2.
 */

import { findShortfall } from '../../../domain/chain/fees.ts';
import { epoch } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView } from '../../api.ts';
import type { Partition } from '../../deadlines/index.ts';
import { awaitedSkips, type Hold, hasManySkips, holdOf } from '../../proofs/index.ts';
import { isEpochReached } from '../../runtime/index.ts';
import { gasAtStake } from '../content/fallback.ts';
import { firstSeen, pendingMessages } from '../messages.ts';
import type { Uses } from '../state.ts';
import { goesFirst, latestStart, type StandbyContext, standbyEpoch } from './modes.ts';

/** The hold on the partition's best result, as far as this node's view shows the fees. */
export function currentHold(state: StandbyContext, view: ChainView | undefined, partition: Partition): Hold | null {
	const isSlow = view !== undefined && isLandingSlow(state, view);
	const modeEpoch = standbyEpoch(state, partition, view);
	const hold = holdOf(state, partition, isSlow, modeEpoch);
	if (hold === null || view === undefined) return hold;
	// Waiting for a few sectors could cost the hundreds that the software skips. A proof with many skips is still held:
	// we do not know when the software has read the sectors, so its proof may be the better one.
	if (goesFirst(state, partition, view) && !hasManySkips(partition, awaitedSkips(state, partition))) return null;
	const until = epoch(Math.min(hold.until, Math.max(modeEpoch, latestStart(state, partition, view))));
	return isEpochReached(state, until) || isPriceEscaping(state, view, partition) ? null : { ...hold, until };
}

/**
 * True if twice the present price would leave the held proof unpaid. The base fee can double in 6 epochs. Noticing a
 * rise and landing take three, and the turn of a dead submitter takes two more.
 */
export function isPriceEscaping(
	state: Uses<'manifests' | 'results' | 'submissions' | 'messages'>,
	view: ChainView,
	partition: Partition,
): boolean {
	const gas = gasAtStake(state, view, partition);
	return findShortfall({ what: 'the proof', gas, room: limits.feeRoom }, view, view.sender) !== null;
}

/** True if the sender's next message has waited longer than a turn, in which a message normally lands. */
function isLandingSlow(state: Uses<'messages'>, view: ChainView): boolean {
	const [first] = pendingMessages(state, view);
	return first !== undefined && view.epoch - firstSeen(state, first) > limits.turnEpochs;
}
