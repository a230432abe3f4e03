/** The conditions for signing a partition's message now. */

import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { ChainView } from '../api.ts';
import { type Partition, partitionsIn } from '../deadlines/index.ts';
import { isSynced } from '../membership/index.ts';
import { bestResult, isDoubtful } from '../proofs/index.ts';
import { isEpochReached, isReached } from '../runtime/index.ts';
import { proofToSend } from './fallback.ts';
import { currentHold, isPriceEscaping } from './holds.ts';
import { awaitsValidation, liveMessageOf, pendingMessages, trackedMessagesOf } from './messages.ts';
import { whyModeHolds } from './modes.ts';
import { mayUseNextNonce } from './nonces.ts';
import { awaitsOtherSender, awaitsRoster } from './sender-change.ts';
import { progressOf, type Sender, type SubmissionContext, type Target, type Uses } from './state.ts';
import { isDead } from './status.ts';
import { recentOf } from './targets.ts';
import { mayLand, stepsSince, submittersOnTurn } from './turns.ts';

/** A view older than this has an outdated nonce and mpool, and is used for signing only near the close. */
export const STALE_VIEW_EPOCHS = 2;

/**
 * Why the view is unsafe to sign on, or null. Without a fresh view and mpool, a nonce may be taken or a partition
 * already paid for. Near the close that risk is better than a miss. Urgency is judged by heads, which arrive before
 * views.
 */
export function whyViewUnusable(state: Uses<'partitions' | 'chain' | 'results'>, view: ChainView): string | null {
	if (!state.chain.reachable) return 'no-full-node';
	const hasPool = view.sender.pool !== null;
	if (hasPool && !isEpochReached(state, view.epoch + STALE_VIEW_EPOCHS + 1)) return null;
	const isUrgent = unpostedOf(state, view).some(
		({ item: { close } }) => isEpochReached(state, close - limits.hurryEpochs) && !isEpochReached(state, close),
	);
	if (isUrgent) return null;
	return hasPool ? 'old-view' : 'no-pool';
}

/** The miner's partitions that have a result and are not on chain. */
export function unpostedOf(state: Uses<'partitions' | 'results'>, view: ChainView): readonly Partition[] {
	return recentOf(state, view).filter((partition) => bestResult(state, partition) !== null && !partition.posted);
}

/** In the last epochs before the close, submitters stop waiting for each other. */
export function isLastChance({ item }: Partition, epoch: number): boolean {
	return epoch >= item.close - limits.lastEpochs;
}

/** Why this node should not start a message for the partition now, or null if it should. */
export function whyNotSign(
	state: SubmissionContext,
	partition: Partition,
	view: ChainView,
	sender: Sender,
): string | null {
	const { item } = partition;
	const best = bestResult(state, partition);
	const submission = progressOf(state, partition);
	const { epoch } = view;
	if (state.identity.cloned) return 'key-cloned';
	if (!mayLand(epoch, item.close)) return 'closed';
	if (partition.localView !== 'agrees') return 'not-in-own-view';
	if (partition.posted) return 'posted';
	if (!isOpen(view, partition)) return 'not-open';
	if (liveMessageOf(state, partition) !== undefined) return 'message-known';
	if (trackedMessagesOf(state, partition).some((message) => message.withheld && !isDead(message)))
		return 'message-held';
	// Before its first sync, a node knows neither the signed messages nor the other submitters.
	const isUrgent = isLastChance(partition, epoch);
	if (!isSynced(state) && !isUrgent) return 'not-synced';
	if (
		!isUrgent &&
		trackedMessagesOf(state, partition).some((other) => other.inMpool && !isDead(other) && awaitsValidation(other))
	)
		return 'being-checked';
	if (proofToSend(state, view, partition) === null) return 'no-result';
	const held = whyModeHolds(state, partition, view);
	if (held !== null) return held;
	if (awaitsOtherSender(state, partition, epoch) && !isPriceEscaping(state, view, partition)) {
		// The turns start when the wait ends.
		submission.readyEpoch = null;
		return 'old-sender';
	}
	const hold = currentHold(state, view, partition);
	if (hold !== null) {
		submission.readyEpoch = null;
		return hold.reason;
	}
	const doubtful = best !== null && isDoubtful(state, partition, best.result.skipped);
	// Allow one epoch for objections, and for a concurrent proof with fewer skips.
	if (doubtful && !isUrgent && !isEpochReached(state, best.storedEpoch + 1)) return 'doubtful-skips';
	// Standby has its own epochs, because it may have to be faster than the miner software.
	if (view.mode?.mode !== 'standby' && epoch < item.open + limits.submitDelayEpochs) return 'too-early';
	if (isClosedElsewhere(state, partition)) return 'closed';
	if (epoch < submission.retryEpoch) return 'refused-lately';
	submission.readyEpoch ??= epoch;
	if (awaitsRoster(state, partition, submission.readyEpoch, epoch)) return 'roster-differs';
	const turns = (since: number): readonly NodeId[] =>
		submittersOnTurn(state, partition, stepsSince(since, epoch, item.close));
	const since = turnsStartEpoch(partition, submission.readyEpoch, sender);
	if (!isUrgent && !turns(since).includes(state.config.self)) return 'better-ranked';
	if (pendingMessages(state, view).length >= limits.pendingMessages) return 'too-many-pending';
	if (isUrgent || !hasTimeToWait(state, partition, epoch)) return null;
	// Other submitters may have been ready earlier than this node.
	const rivals = turns(item.open + limits.submitDelayEpochs).filter((id) => id !== state.config.self);
	return mayUseNextNonce(state, sender, rivals, epoch) ? null : 'last-message-unconfirmed';
}

/**
 * The epoch from which turns are counted. It moves forward while a better-ranked submitter works through earlier
 * partitions, because concurrent signers can spend two nonces on one partition. Others join in after a quarter of the
 * available time.
 */
function turnsStartEpoch({ item }: Partition, readyEpoch: number, { lastPeerMessage }: Sender): number {
	const isEarlier = lastPeerMessage?.item.key === item.key && lastPeerMessage.item.partition < item.partition;
	const latest = readyEpoch + Math.floor((item.close - limits.hurryEpochs - readyEpoch) / 4);
	return isEarlier ? Math.max(readyEpoch, Math.min(lastPeerMessage.epoch, latest)) : readyEpoch;
}

/**
 * Waiting for acknowledgements costs up to an epoch per message. Near the close, wait only if every unsent message can
 * afford that.
 */
function hasTimeToWait(
	state: Uses<'roster' | 'partitions' | 'results' | 'messages'>,
	{ item }: Partition,
	epoch: number,
): boolean {
	if (epoch < item.close - limits.hurryEpochs) return true;
	const unsent = partitionsIn(state, item.key)
		.filter((other) => bestResult(state, other) !== null && !other.posted)
		.filter((other) => liveMessageOf(state, other) === undefined);
	return unsent.length < item.close - limits.lastEpochs - epoch;
}

/**
 * True if most chain nodes, counting this one, are past the close. A full node that is catching up shows old deadlines
 * as open, and messages for them waste gas. A majority is required because trusting one wrong peer would miss every
 * deadline.
 */
export function isClosedElsewhere(state: Uses<'peers'>, { item }: Target): boolean {
	const marks = state.peers.values().flatMap(({ mark }) => mark ?? []);
	if (!marks.some(({ epoch }) => epoch >= item.close)) return false;
	const reported = marks.filter(({ at }) => !isReached(state, at + limits.rankMs + 1));
	return reported.filter(({ epoch }) => epoch >= item.close).length * 2 > reported.length + 1;
}

/** Reasons that delay signing by a few epochs at most. */
const SHORT_WAITS = ['ready', 'too-early', 'roster-differs', 'better-ranked', 'last-message-unconfirmed'];

/** The partitions for which some submitter will soon sign a message, unless an earlier one was refused. */
export function dueProofs(state: SubmissionContext, view: ChainView, sender: Sender): readonly Partition[] {
	return recentOf(state, view).filter((partition) => {
		if (progressOf(state, partition).rejections > 0) return false;
		return SHORT_WAITS.includes(whyNotSign(state, partition, view, sender) ?? 'ready');
	});
}

/** True if the partition's deadline is open at the view's head. */
export function isOpen(view: ChainView, { item }: Partition): boolean {
	return view.challenges.some(
		({ challenge, posted }) =>
			posted !== null && challenge.periodStart === item.periodStart && challenge.deadline === item.deadline,
	);
}
