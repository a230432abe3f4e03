/**
 * The first of the two steps that create a message. The `prepare` effect has the full node read the chain again and
 * estimate the gas. This file starts that step and judges its answer. sign.ts has the second step.
 *
 * Invariant: a message goes on to signing only if the conditions for starting it (readiness.ts) still hold when the
 * answer arrives. Nothing has been signed by then, so giving up costs nothing.
 *
 * Example: a submitter starts a message and expects nonce 7, but the full node answers that its next nonce is 8. So it
 * prepares again, and this time reads the mpool. If nonce 7 is a proof for the same partition, it gives up. Otherwise
 * it signs at nonce 8.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { PostParams } from '../../../domain/chain/message.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView, EventOf, PoolMessage } from '../../api.ts';
import { markPosted, type Partition } from '../../deadlines/index.ts';
import { emit } from '../../runtime/index.ts';
import { proofToSend } from '../content/fallback.ts';
import { estimatedGas, expectedGas, noteEstimate } from '../fees/gas.ts';
import { headEpoch, viewEpoch } from '../messages.ts';
import { nextNonce } from '../nonces/nonces.ts';
import { currentHold } from '../schedule/holds.ts';
import { whyNotSign, whyViewUnusable } from '../schedule/readiness.ts';
import { isAnySubmitterUnavailable, whyNotStart } from '../schedule/turns.ts';
import { progressOf, type Sender, type SubmissionContext, senderBusyWith, type Uses } from '../state.ts';
import { isRecovery, recentOf, targetOf } from '../targets.ts';
import { isLastChance, mayLand } from '../timing.ts';
import { noteRejection } from './mpool.ts';
import { signNew } from './sign.ts';

/** Starts a message for the most urgent partition that is ready. If none is, has the gas of a held proof estimated. */
export function prepareNext(state: SubmissionContext, view: ChainView, sender: Sender): void {
	for (const partition of recentOf(state, view)) {
		const progress = progressOf(state, partition);
		progress.reason = whyNotSign(state, partition, view, sender) ?? whyNotStart(state, view, partition) ?? 'ready';
		if (progress.reason !== 'ready') continue;
		// A submitter across a network split may be signing too. Only the mpool would show its message.
		const wantsPool = isAnySubmitterUnavailable(state, partition) && !isLastChance(view.epoch, partition.item.close);
		prepare(state, partition, view, sender, wantsPool);
		return;
	}
	const held = recentOf(state, view).find((partition) => needsEstimate(state, view, partition));
	if (held === undefined) return;
	progressOf(state, held).estimateEpoch = view.epoch + limits.stuckEpochs;
	prepare(state, held, view, sender, false);
	if (sender.busy !== null) sender.busy = { ...sender.busy, isEstimate: true };
}

/** True if the proof is held on a predicted price, and the full node could execute it by now. */
function needsEstimate(state: SubmissionContext, view: ChainView, partition: Partition): boolean {
	const { reason, estimateEpoch } = progressOf(state, partition);
	const earliest = Math.max(estimateEpoch, partition.item.open + limits.submitDelayEpochs);
	if (partition.posted || view.epoch < earliest) return false;
	const waitsForHold = reason === currentHold(state, view, partition)?.reason;
	if (!waitsForHold) return false;
	const proof = proofToSend(state, view, partition);
	return proof !== null && estimatedGas(state, partition, proof.skipped) === undefined;
}

function prepare(
	state: SubmissionContext,
	partition: Partition,
	view: ChainView,
	sender: Sender,
	wantsPool: boolean,
): void {
	const chosen = proofToSend(state, view, partition);
	if (chosen === null) return;
	const { proof, skipped } = chosen;
	// If the view could not read the mpool, do not try again here: every message would wait for the timeout.
	const readsPool = wantsPool && view.sender.pool !== null;
	sender.busy = { work: partition.item.id, nonce: null, skipped, readsPool };
	const nonce = nextNonce(state, view, 0);
	const gasLimit = expectedGas(state, view, partition, skipped);
	emit(state, { type: 'prepare', work: partition.item, proof, skipped, nonce, gasLimit, readsPool });
}

export function onPrepared(state: SubmissionContext, event: EventOf<'prepared'>): void {
	const partition = state.partitions.get(event.work);
	const sender = senderBusyWith(state, event.work);
	if (sender === undefined) return;
	if (partition === undefined) {
		// The partition was retired meanwhile.
		sender.busy = null;
		return;
	}
	const view = state.chain.views.get(partition.item.miner);
	const { skipped = Bitfield.empty } = sender.busy ?? {};
	if (!event.posted && event.isPredicted !== true) noteEstimate(state, partition, skipped, event.gas.limit);
	const chosen = view === undefined ? null : proofToSend(state, view, partition);
	if (event.posted || isViewOutdated(state, partition, event)) {
		sender.busy = null;
		if (event.posted) markPosted(partition);
		// The full node is ahead of the view, so a retry before the next view would end the same way.
		else progressOf(state, partition).retryEpoch = viewEpoch(state, partition) + 1;
		return;
	}
	// The estimate holds for any proof with the same skips.
	const isEstimated = chosen?.skipped.equals(skipped) === true;
	if (!isEstimated || view === undefined || !isStillReady(state, partition, view, sender)) {
		sender.busy = null;
		return;
	}
	const isNonceTaken = event.nextNonce > nextNonce(state, view, 0);
	const hasSkippedPool = sender.busy?.readsPool === false;
	if (isNonceTaken && hasSkippedPool && view.sender.pool !== null) {
		// A nonce was taken since the view. Read the mpool to see whether it was for this partition.
		prepare(state, partition, view, sender, true);
		return;
	}
	const params: PostParams = {
		deadline: partition.item.deadline,
		partition: partition.item.partition,
		skipped: chosen.skipped,
		proofType: partition.item.proofType,
		proof: chosen.proof,
		commitEpoch: event.commitEpoch,
		commitRandomness: event.commitRandomness,
	};
	const nonce = nextNonce(state, view, event.nextNonce);
	const { gas, isPredicted } = event;
	signNew(state, view, partition, { call: { kind: 'submit-post', params }, nonce, gas, isPredicted });
}

/** True if what the full node has just read contradicts the view on which the message was started. */
function isViewOutdated(state: SubmissionContext, partition: Partition, event: EventOf<'prepared'>): boolean {
	return (
		event.randomness !== partition.item.randomness ||
		partition.localView !== 'agrees' ||
		!mayLand(Math.max(event.epoch, headEpoch(state, partition)), partition.item.close) ||
		hasNewMpoolMessage(state, partition, event.pool)
	);
}

function isStillReady(state: SubmissionContext, partition: Partition, view: ChainView, sender: Sender): boolean {
	// The answer is newer than the view. If the view's age voided it, a slow full node would prepare for ever.
	const isUsable = [null, 'old-view'].includes(whyViewUnusable(state, view));
	return isUsable && whyNotSign(state, partition, view, sender) === null;
}

/**
 * True if an unknown message for the partition entered the mpool since the view, probably from a submitter across a
 * network split. The next view validates it.
 */
function hasNewMpoolMessage(
	state: Uses<'chain' | 'messages'>,
	{ item }: Partition,
	pool: readonly PoolMessage[],
): boolean {
	const seen = new Set(state.chain.views.get(item.miner)?.sender.pool?.map(({ cid }) => cid));
	return pool.some(
		({ cid, signed, call }) =>
			!seen.has(cid) &&
			!state.messages.has(cid) &&
			signed.message.to === minerAddress(item.miner) &&
			call?.kind === 'submit-post' &&
			call.params.deadline === item.deadline &&
			call.params.partition === item.partition,
	);
}

export function onPrepareFailed(
	state: Uses<'partitions' | 'recoveries' | 'chain' | 'submissions' | 'senders'>,
	{ work: id, code, refused, detail, actor }: EventOf<'prepare-failed'>,
): void {
	const sender = senderBusyWith(state, id);
	const isEstimate = sender?.busy?.isEstimate === true;
	if (sender !== undefined) sender.busy = null;
	const target = targetOf(state, id);
	// Nobody wanted to send a held proof, so its message was not refused.
	if (target === undefined || isEstimate) return;
	if (isRecovery(target)) target.preparing = false;
	// A rejection is likely to repeat for a while. A full node that did not answer may be back at the next head.
	// The retry waits for a view of a later head, because a borrowed sender's message may have been sent all the same.
	progressOf(state, target).retryEpoch = headEpoch(state, target) + (refused ? limits.refusedRetryEpochs : 1);
	noteRejection(state, target, code, detail, actor);
}
