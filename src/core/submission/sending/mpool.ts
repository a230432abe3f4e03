/**
 * Keeps the mesh's messages in the mpool, and reports pushes that fail. It also adopts the sender's proofs that it
 * finds there, because their gossip may have been lost.
 *
 * Invariant: a push repeats the signed bytes. The chain executes those at most once, so any submitter may push them.
 *
 * Example: alpha signs and publishes a message at epoch 104, and dies before it can push it. At 106 beta's mpool still
 * lacks the message, so beta pushes it. If that fails too, gamma pushes it at 108.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { Submission } from '../../../codec/mesh/submission.ts';
import type { Shortfall } from '../../../domain/chain/fees.ts';
import type { PostParams } from '../../../domain/chain/message.ts';
import { limits } from '../../../domain/limits.ts';
import type { ActorRefusal, ChainView, EventOf, PoolMessage } from '../../api.ts';
import type { Partition } from '../../deadlines/index.ts';
import { senderOf } from '../../membership/index.ts';
import {
	alarmFacts,
	clearAlarm,
	emit,
	logDecision,
	type Runtime,
	raiseAlarm,
	updateAlarm,
} from '../../runtime/index.ts';
import { addMessage, headEpoch, messagesFrom, pendingMessages } from '../messages.ts';
import { mayUseNonce } from '../nonces/nonces.ts';
import { findMismatch } from '../peers/peer-messages.ts';
import { acceptIfValid, isRefuted } from '../peers/validate.ts';
import { isBorrowed, standbyEpoch } from '../schedule/modes.ts';
import { rankForMessage } from '../schedule/turns.ts';
import { type Message, progressOf, type SubmissionContext, type Target, type Uses } from '../state.ts';
import { includedAt } from '../status.ts';
import { isRecovery, raiseTargetAlarm, recentOf, targetOf } from '../targets.ts';
import { landingEpochs, rankStep } from '../timing.ts';

export function pushMessage(state: Runtime, message: Message, why: string): void {
	const { cid, signed, work } = message.submission;
	message.pushing = true;
	logDecision(state, 'push', why, { work, facts: { nonce: message.nonce, cid } });
	emit(state, { type: 'push', cid, signed });
}

export function onPushed(
	state: Uses<'partitions' | 'recoveries' | 'chain' | 'submissions' | 'messages'>,
	{ cid, code, detail, isLostRace }: EventOf<'pushed'>,
): void {
	const message = state.messages.get(cid);
	if (message === undefined) return;
	message.pushing = false;
	if (code === null) message.seenInMpool = true;
	message.outbid = code === 'chain-outbid';
	state.dirty = true;
	const target = targetOf(state, message.submission.work);
	const view = target && state.chain.views.get(target.item.miner);
	if (target === undefined || view === undefined) return;
	// Retry a failed push in the next epoch. Repeat a successful one only if the mpool loses the message.
	const epoch = headEpoch(state, target);
	message.pushAgainEpoch = epoch + (code === null ? landingEpochs(view, target.item.close) : 1);
	// An old view cannot show that the message has landed.
	const mayHaveLanded = isLostRace === true && view.epoch < epoch;
	if (code === null) clearAlarm(state, 'submission-refused', target.item.id);
	else if (detail !== undefined && !mayHaveLanded) noteRejection(state, target, code, detail);
}

/** Counts a failure to prepare or push the target's message. A repeated one raises `submission-refused`. */
export function noteRejection(
	state: Uses<'partitions' | 'recoveries' | 'chain' | 'submissions'>,
	target: Target,
	code: string,
	detail: string,
	actor?: ActorRefusal,
): void {
	const { id } = target.item;
	const progress = progressOf(state, target);
	progress.rejections++;
	logDecision(state, 'submission-refused', code, { work: id, facts: { detail } });
	const blamesFullNode = code.startsWith('chain-') && !detail.includes('funds');
	// A borrowed sender's push gets only one attempt, so it often fails on a degraded full node, which has its warning.
	const view = state.chain.views.get(target.item.miner);
	const mayBeRandom = blamesFullNode && !actor && view?.isSlow === true && isBorrowed(view);
	if (progress.rejections < (mayBeRandom ? limits.randomFailuresAlarming : limits.refusalsAlarming)) return;
	const fix = blamesFullNode && { advice: "Check the full node's log, or add another full node to [chain] fallback." };
	const cause = actor ? explainRefusal(actor) : { reason: `The message could not be sent: ${detail}`, ...fix };
	// The actor's reason replaces an earlier cause, such as a timeout.
	if (actor && alarmFacts(state, 'submission-refused', id)?.exit !== actor.exit)
		clearAlarm(state, 'submission-refused', id);
	raiseTargetAlarm(state, 'submission-refused', target, { code, detail, ...cause });
}

function explainRefusal(actor: ActorRefusal): ActorRefusal & { readonly advice: string } {
	return {
		...actor,
		reason: `The miner actor refuses the message with exit code ${actor.exit}: ${actor.reason}`,
		advice: actor.reason.includes('consensus fault')
			? 'The chain accepts no recovery for 900 epochs after a consensus fault. Make sure that only one system mines blocks for this miner.'
			: "Fix the cause that the actor names. Check the miner's addresses and balance, and upgrade poster-node.",
	};
}

/** Reports that the fee limit or the balance does not pay for the target's message. */
export function noteShortfall(state: Uses<'partitions' | 'submissions'>, target: Target, shortfall: Shortfall): void {
	const { code, reason: detail } = shortfall;
	progressOf(state, target).rejections++;
	logDecision(state, 'submission-refused', code, { work: target.item.id, facts: { detail } });
	// A recovery that is not declared endangers no healthy sector.
	const facts = { ...shortfall, detail, ...(isRecovery(target) && { severity: 'warning' as const }) };
	raiseTargetAlarm(state, 'submission-refused', target, facts);
	updateAlarm(state, 'submission-refused', target.item.id, facts);
}

/**
 * Pushes messages that the mpool lacks: the signer at once, other submitters by rank. Pushing the same bytes is free.
 */
export function repushMissing(
	state: Uses<'roster' | 'peers' | 'extensions' | 'chain' | 'partitions' | 'recoveries' | 'messages'>,
	view: ChainView,
): void {
	for (const message of pendingMessages(state, view)) {
		if (message.inMpool || message.pushing) continue;
		if (!mayUseNonce(state, view, message.nonce, message.submission.call)) continue;
		const target = targetOf(state, message.submission.work);
		if (target === undefined || includedAt(message) !== null) continue;
		// Only a newer view can show that the mpool lacks a message. After our own push has failed, we need no view.
		const hasPushFailed = message.pushAgainEpoch !== null && !message.seenInMpool;
		const epoch = hasPushFailed ? headEpoch(state, target) : view.epoch;
		if (headEpoch(state, target) >= target.item.close) continue;
		const isOwn = message.statement?.envelope.from === state.config.self;
		const step = isOwn ? 0 : rankStep(epoch, target.item.close);
		// Every other submitter waits at least one step. Check that before computing the rank.
		if (epoch < (message.pushAgainEpoch ?? message.seenEpoch + step)) continue;
		const rank = rankForMessage(state, message, target);
		if (epoch < (message.pushAgainEpoch ?? message.seenEpoch + rank * step)) continue;
		pushMessage(state, message, rank === 0 ? 'not-in-pool' : 'fallback');
	}
}

/** Records which of the sender's messages the view's mpool holds. */
export function applyMpool(state: SubmissionContext, view: ChainView): void {
	const address = senderOf(state, view.miner);
	const { pool } = view.sender;
	if (address === undefined || address !== view.sender.address) return;
	// An unreadable mpool may have lost every message, so treat it as empty and push them again.
	const inMpool = new Set(pool?.map(({ cid }) => cid));
	for (const message of messagesFrom(state, address)) {
		message.inMpool = inMpool.has(message.submission.cid);
		message.seenInMpool ||= message.inMpool;
	}
	for (const waiting of pool ?? []) {
		const known = state.messages.get(waiting.cid);
		if (known === undefined || isRefuted(known)) adoptFromMpool(state, view, waiting, known);
	}
}

/**
 * Handles an unknown message from the miner's sender. Either its gossip was lost, or something outside the mesh uses
 * the address.
 */
function adoptFromMpool(
	state: SubmissionContext,
	view: ChainView,
	{ cid, bytes, signed, call }: PoolMessage,
	known: Message | undefined,
): void {
	const partition = call?.kind === 'submit-post' ? findOpenPartition(state, view, call.params) : undefined;
	if (call !== null && partition !== undefined) {
		const submission: Submission = { work: partition.item.id, bytes, cid, signed, call };
		if (known?.refuted.has(partition.item.id) !== true && findMismatch(state, partition, submission) === null) {
			const isForeign = isBorrowed(view) && view.epoch < standbyEpoch(state, partition, view);
			const message = Object.assign(addMessage(state, partition, submission), { isForeign });
			// The full node checked the signature. The proof still has to be verified.
			message.signatureCheck = 'passed';
			message.inMpool = true;
			message.seenInMpool = true;
			acceptIfValid(state, cid, message);
			return;
		}
	}
	if (known !== undefined || isBorrowed(view)) return;
	const { from, nonce, method } = signed.message;
	const reason = `The mpool holds message ${nonce} of ${from}, which calls method ${method}. No known member signed it.`;
	raiseAlarm(state, 'foreign-message', cid, { miner: minerAddress(view.miner), nonce, method, reason });
}

function findOpenPartition(state: Uses<'partitions'>, view: ChainView, post: PostParams): Partition | undefined {
	const isNamed = ({ item }: Partition): boolean =>
		item.deadline === post.deadline && item.partition === post.partition;
	const isOpen = ({ item, localView }: Partition): boolean => localView === 'agrees' && view.epoch < item.close;
	return recentOf(state, view).find((partition) => isNamed(partition) && isOpen(partition));
}
