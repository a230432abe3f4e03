/**
 * Decides whether this node may sign a partition's message now. If not, it gives the reason that the operator sees.
 *
 * Invariant: no new message is started for a partition that is posted, or that has a live message from the miner's
 * sender.
 *
 * Example: a deadline opens at epoch 100, and its proof is ready at 101. These are the reasons on beta, the second
 * submitter.
 *
 *     101 to 103    'too-early'        messages start 4 epochs after the deadline opens
 *     104 to 105    'better-ranked'    it is alpha's turn
 *     106           null               beta signs
 *
 * If alpha's message has arrived by then, the reason is 'message-known' instead.
 */

import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { softwareMaySend } from '../../../domain/modes/mode.ts';
import type { UnsentReason } from '../../../domain/wait-reasons.ts';
import type { ChainView } from '../../api.ts';
import { type Partition, partitionsIn } from '../../deadlines/index.ts';
import { isSynced } from '../../membership/index.ts';
import { bestResult, hasRiskySkips } from '../../proofs/index.ts';
import { isEpochReached, isReached } from '../../runtime/index.ts';
import { proofToSend } from '../content/fallback.ts';
import { awaitsValidation, liveMessageOf, pendingMessages, trackedMessagesOf } from '../messages.ts';
import { mayUseNextNonce } from '../nonces/nonces.ts';
import { progressOf, type Sender, type SubmissionContext, type Target, type Uses } from '../state.ts';
import { isDead } from '../status.ts';
import { recentOf } from '../targets.ts';
import { isLastChance, isUrgent, mayLand, stepsSince, urgentFrom } from '../timing.ts';
import { currentHold, isPriceEscaping } from './holds.ts';
import { whyModeHolds } from './modes.ts';
import { awaitsOtherSender, awaitsRoster } from './sender-change.ts';
import { submittersOnTurn } from './turns.ts';

/**
 * A view older than this is used for signing only near the close. A slow full node needs several epochs for the views
 * of dozens of miners. Such a view will do, because `prepare` reads the nonce and the partition's state again.
 */
export const STALE_VIEW_EPOCHS = 10;
/** The same for the full node's own head. If that lags behind the mesh, `prepare` reads an outdated state too. */
const STALE_HEAD_EPOCHS = 2;

/**
 * Why the view is unsafe to sign on, or null. Without a fresh view and mpool, a nonce may be taken or a partition
 * already paid for. Near the close that risk is better than a miss. Urgency is judged by heads, which arrive before
 * views.
 */
export function whyViewUnusable(state: Uses<'partitions' | 'chain' | 'results'>, view: ChainView): UnsentReason | null {
	if (!state.chain.reachable) return 'no-full-node';
	const hasPool = view.sender.pool !== null;
	const head = Math.max(view.epoch, state.clock.own?.epoch ?? -1);
	const lastEpoch = Math.min(view.epoch + STALE_VIEW_EPOCHS, head + STALE_HEAD_EPOCHS);
	if (hasPool && !isEpochReached(state, lastEpoch + 1)) return null;
	const hasUrgentProof = unpostedOf(state, view).some(
		({ item: { close } }) => isEpochReached(state, urgentFrom(close)) && !isEpochReached(state, close),
	);
	if (hasUrgentProof) return null;
	return hasPool ? 'old-view' : 'no-pool';
}

/** The miner's partitions that have a result and are not on chain. */
export function unpostedOf(state: Uses<'partitions' | 'results'>, view: ChainView): readonly Partition[] {
	return recentOf(state, view).filter((partition) => bestResult(state, partition) !== null && !partition.posted);
}

/**
 * Why this node should not start a message for the partition now, or null if it should. It also keeps `readyEpoch`,
 * from which the turns count: the first epoch in which only the turns were left to wait for.
 */
export function whyNotSign(
	state: SubmissionContext,
	partition: Partition,
	view: ChainView,
	sender: Sender,
): UnsentReason | null {
	const progress = progressOf(state, partition);
	const reason =
		whyNotDue(state, partition, view) ??
		whyDuplicate(state, partition, view) ??
		whyProofWaits(state, partition, view) ??
		whyWrongEpoch(state, partition, view);
	if (reason !== null) return reason;
	progress.readyEpoch ??= view.epoch;
	return whyNotOnTurn(state, partition, view, sender, progress.readyEpoch);
}

/** This node may not sign at all, or its own view does not show the partition as open and unproven. */
function whyNotDue(state: SubmissionContext, partition: Partition, view: ChainView): UnsentReason | null {
	if (state.identity.cloned) return 'key-cloned';
	if (!mayLand(view.epoch, partition.item.close)) return 'closed';
	if (partition.localView !== 'agrees') return 'not-in-own-view';
	if (partition.posted) return 'posted';
	return isOpen(view, partition) ? null : 'not-open';
}

/** The partition has a message, or may have one. At the last chance, only a message that is certain counts. */
function whyDuplicate(state: SubmissionContext, partition: Partition, view: ChainView): UnsentReason | null {
	if (liveMessageOf(state, partition) !== undefined) return 'message-known';
	const messages = trackedMessagesOf(state, partition).filter((message) => !isDead(message));
	if (messages.some(({ withheld }) => withheld)) return 'message-held';
	const hasTime = !isLastChance(view.epoch, partition.item.close);
	// Before its first sync, a node knows neither the signed messages nor the other submitters.
	if (!isSynced(state) && hasTime) return 'not-synced';
	const isBeingChecked = messages.some((message) => message.inMpool && awaitsValidation(message));
	return isBeingChecked && hasTime ? 'being-checked' : null;
}

/** There is no proof, or it waits for the miner software, the previous sender or a better proof. */
function whyProofWaits(state: SubmissionContext, partition: Partition, view: ChainView): UnsentReason | null {
	if (proofToSend(state, view, partition) === null) return 'no-result';
	const modeReason = whyModeHolds(state, partition, view);
	if (modeReason !== null) return modeReason;
	const awaitsOldSender = awaitsOtherSender(state, partition, view.epoch) && !isPriceEscaping(state, view, partition);
	const holdReason = awaitsOldSender ? 'old-sender' : currentHold(state, view, partition)?.reason;
	if (holdReason !== undefined) {
		// The turns start when the wait ends.
		progressOf(state, partition).readyEpoch = null;
		return holdReason;
	}
	return awaitsObjections(state, partition, view) ? 'doubtful-skips' : null;
}

/**
 * Even after its hold has ended, a result with risky skips leaves one epoch for objections and for a better proof.
 */
function awaitsObjections(state: SubmissionContext, partition: Partition, view: ChainView): boolean {
	const best = bestResult(state, partition);
	if (best === null || !hasRiskySkips(state, partition, best.result.skipped)) return false;
	return !isLastChance(view.epoch, partition.item.close) && !isEpochReached(state, best.storedEpoch + 1);
}

function whyWrongEpoch(state: SubmissionContext, partition: Partition, view: ChainView): UnsentReason | null {
	// Miner software that still sends may skip sectors, so the mesh may have to be faster. Standby has its own epochs.
	const delayEpochs = softwareMaySend('active', view.oldWindowPost) ? 1 : limits.submitDelayEpochs;
	if (view.mode?.mode !== 'standby' && view.epoch < partition.item.open + delayEpochs) return 'too-early';
	if (isClosedElsewhere(state, partition)) return 'closed';
	return view.epoch < progressOf(state, partition).retryEpoch ? 'refused-lately' : null;
}

/** The message could be signed, but another submitter or the sender's earlier messages go first. */
function whyNotOnTurn(
	state: SubmissionContext,
	partition: Partition,
	view: ChainView,
	sender: Sender,
	readyEpoch: number,
): UnsentReason | null {
	const { open, close } = partition.item;
	const { epoch } = view;
	const { self } = state.config;
	if (awaitsRoster(state, partition, readyEpoch, epoch)) return 'roster-differs';
	const onTurnSince = (since: number): readonly NodeId[] =>
		submittersOnTurn(state, partition, stepsSince(since, epoch, close));
	const takesTurns = !isLastChance(epoch, close);
	if (takesTurns && !onTurnSince(turnsStartEpoch(partition, readyEpoch, sender)).includes(self)) return 'better-ranked';
	if (pendingMessages(state, view).length >= limits.pendingMessages) return 'too-many-pending';
	if (!takesTurns || !hasTimeToWait(state, partition, epoch)) return null;
	// Other submitters may have been ready earlier than this node.
	const rivals = onTurnSince(open + limits.submitDelayEpochs).filter((id) => id !== self);
	return mayUseNextNonce(state, sender, rivals, epoch) ? null : 'last-message-unconfirmed';
}

/**
 * The epoch from which turns are counted. It moves forward while a better-ranked submitter works through earlier
 * partitions, because concurrent signers can spend two nonces on one partition. Others join in after a quarter of the
 * available time.
 */
function turnsStartEpoch({ item }: Partition, readyEpoch: number, { lastPeerMessage }: Sender): number {
	const isEarlier = lastPeerMessage?.item.key === item.key && lastPeerMessage.item.partition < item.partition;
	if (!isEarlier) return readyEpoch;
	const latest = readyEpoch + Math.floor((urgentFrom(item.close) - readyEpoch) / 4);
	return Math.max(readyEpoch, Math.min(lastPeerMessage.epoch, latest));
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
	if (!isUrgent(epoch, item.close)) return true;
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
	const recent = marks.filter(({ at }) => !isReached(state, at + limits.rankMs + 1));
	const pastClose = recent.filter(({ epoch }) => epoch >= item.close).length;
	const chainNodes = recent.length + 1;
	return pastClose * 2 > chainNodes;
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
