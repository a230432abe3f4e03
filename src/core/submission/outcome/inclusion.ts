/**
 * Follows each message until it is confirmed or dead, and schedules the retry after a failure. A view shows only that a
 * nonce has been used, so a search must tell which message used it, and with which exit code.
 *
 * Invariant: a message is confirmed only when it has succeeded, has had its effect, and is 5 epochs deep. If a reorg
 * frees its nonce, even after that, the same message is pending again.
 *
 * Example: a message has nonce 7.
 *
 *     106    the actor expects 8, and a search finds the message at height 106    included
 *     107    after a reorg, the actor expects 7 again                             pending, and pushed again
 *     109    a search finds it at height 109                                      included
 *     114    another search finds it there too                                    confirmed
 */

import { limits } from '../../../domain/limits.ts';
import type { ChainView, EventOf } from '../../api.ts';
import { raisePartitionAlarm } from '../../deadlines/index.ts';
import { clearAlarm, emit, logDecision, type Runtime } from '../../runtime/index.ts';
import {
	isInvalid,
	isNonceUsed,
	liveMessageOf,
	markDead,
	messagesFor,
	messagesFrom,
	messagesOf,
	stuckSubject,
} from '../messages.ts';
import { isOpen } from '../schedule/readiness.ts';
import { availableSubmitters } from '../schedule/turns.ts';
import { type Message, progressOf, type Sender, type Target, type Uses } from '../state.ts';
import { includedAt, isDead, PENDING, statusCode } from '../status.ts';
import { carriesProof, isPosted, isRecovery, raiseTargetAlarm, targetOf } from '../targets.ts';

export function trackInclusion(
	state: Uses<'roster' | 'partitions' | 'recoveries' | 'messages'>,
	view: ChainView,
	sender: Sender,
): void {
	for (const message of messagesFrom(state, sender.address)) {
		const target = targetOf(state, message.submission.work);
		if (target === undefined || isInvalid(message)) continue;
		if (message.status.name === 'confirmed') {
			if (!isReverted(view, message, target)) continue;
			message.status = { name: 'included', height: message.status.height };
		}
		trackMessage(state, view, message, target);
	}
}

/** True if a deep reorg removed a confirmed message. */
function isReverted(view: ChainView, message: Message, target: Target): boolean {
	if (!isNonceUsed(view, message)) return true;
	return !isRecovery(target) && !target.posted && isOpen(view, target);
}

function trackMessage(state: Uses<'roster' | 'messages'>, view: ChainView, message: Message, target: Target): void {
	const { epoch } = view;
	if (message.seenEpoch < 0) message.seenEpoch = epoch;
	if (!isNonceUsed(view, message)) {
		trackUnexecuted(state, message, target, epoch);
		return;
	}
	message.passedEpoch ??= epoch;
	const isAsked = message.searching || message.searchedEpoch >= epoch;
	const isLongClosed = epoch > target.item.close + limits.announcementGraceEpochs;
	if (isAsked || isLongClosed) return;
	if (isWorthSearching(state, message, target, epoch)) searchMessage(state, message, target, epoch);
}

/** The message's nonce is unused. Either it still waits, or a reorg has freed the nonce. */
function trackUnexecuted(state: Uses<'roster' | 'messages'>, message: Message, target: Target, epoch: number): void {
	message.passedEpoch = null;
	// Revive a displaced message only if its partition has no other live message. Otherwise both would land.
	const isRevived =
		message.status.name === 'nonce-taken' && !isRecovery(target) && liveMessageOf(state, target) === undefined;
	if (includedAt(message) !== null || isRevived) {
		// A reorg freed the nonce, so push the same bytes again.
		message.status = PENDING;
		message.pushAgainEpoch = null;
		logDecision(state, 'reverted', 'reorg', { work: target.item.id, facts: { nonce: message.nonce } });
	}
	if (epoch >= target.item.close && !isDead(message)) markDead(state, message, { name: 'closed' });
}

export function searchMessage(state: Runtime, message: Message, target: Target, epoch: number): void {
	message.searching = true;
	message.searchedEpoch = epoch;
	emit(state, {
		type: 'search',
		cid: message.submission.cid,
		work: target.item,
		message: message.submission.signed.message,
	});
}

/** An included message is looked up again at confirmation depth, or when a reorg makes its partition unproven. */
function isWorthSearching(state: Uses<'messages'>, message: Message, target: Target, epoch: number): boolean {
	const { status, searchedEpoch } = message;
	if (status.name === 'nonce-taken') {
		const isWinnerKnown = rivalsOf(state, message).some((rival) => includedAt(rival) !== null);
		return !isWinnerKnown && epoch >= searchedEpoch + limits.confirmationEpochs;
	}
	if (status.name === 'included') return !isPosted(target) || epoch >= status.height + limits.confirmationEpochs;
	return status.name === 'pending' || status.name === 'closed' || status.name === 'yielded';
}

/** The sender's other messages with the same nonce. */
function rivalsOf(state: Uses<'messages'>, message: Message): readonly Message[] {
	return messagesFrom(state, message.sender).filter((other) => other !== message && other.nonce === message.nonce);
}

/** Another message took the nonce. The partition needs a new message, and the turns start again. */
function displace(state: Uses<'partitions' | 'recoveries' | 'submissions'>, message: Message): void {
	if (message.status.name === 'nonce-taken') return;
	markDead(state, message, { name: 'nonce-taken' });
	const { work: id } = message.submission;
	const target = targetOf(state, id);
	if (target !== undefined) progressOf(state, target).readyEpoch = null;
	logDecision(state, 'displaced', 'nonce-taken', { work: id, facts: { nonce: message.nonce } });
}

export function onSearched(
	state: Uses<'roster' | 'peers' | 'extensions' | 'partitions' | 'recoveries' | 'submissions' | 'messages'>,
	{ cid, epoch, lookup, posted, fee }: EventOf<'searched'>,
): void {
	const message = state.messages.get(cid);
	if (message === undefined) return;
	message.searching = false;
	const hasFailed = epoch < 0;
	if (hasFailed) return;
	message.lookedUpEpoch = epoch;
	state.dirty = true;
	if (lookup === null) {
		// StateSearchMsg reports only replacements of the same call. Any other message at the nonce shows as not found.
		const passedFor = message.passedEpoch === null ? -1 : epoch - message.passedEpoch;
		if (passedFor >= limits.displacedEpochs) displace(state, message);
		return;
	}
	const target = targetOf(state, message.submission.work);
	const { work, signed, call } = message.submission;
	const { exitCode: exit, height, gasUsed } = lookup;
	const kind = carriesProof(message) ? 'post' : 'recovery';
	const declared = call.kind !== 'submit-post' && { declarations: call.declarations.length };
	const cost = { gasUsed, gasLimit: signed.message.gasLimit, ...(fee === undefined ? {} : { fee: String(fee) }) };
	const about = { work, facts: { nonce: message.nonce, exit, kind, cid, height, ...cost, ...declared } };
	if (lookup.message !== cid) {
		displace(state, message);
		return;
	}
	for (const rival of rivalsOf(state, message)) if (!isInvalid(rival)) displace(state, rival);
	if (lookup.exitCode !== 0) {
		markDead(state, message, { name: 'failed', exitCode: exit });
		logDecision(state, 'submission-refused', statusCode(message), about);
		if (target !== undefined) noteFailedMessage(state, target, epoch);
		detectDoubleSubmission(state, message);
		return;
	}
	if (includedAt(message) === null) logDecision(state, 'included', posted ? 'posted' : 'not-posted', about);
	message.status = { name: 'included', height };
	clearAlarm(state, 'submission-stuck', stuckSubject(message));
	clearAlarm(state, 'submission-refused', message.submission.work);
	clearAlarm(state, 'submission-fails', message.submission.work);
	if (posted && epoch >= lookup.height + limits.confirmationEpochs) {
		message.status = { name: 'confirmed', height };
		logDecision(state, 'done', 'confirmed', about);
	}
	detectDoubleSubmission(state, message);
}

/** Raises an alarm if a second message was paid for after the partition's proof landed. */
function detectDoubleSubmission(state: Uses<'partitions' | 'messages'>, message: Message): void {
	if (!carriesProof(message)) return;
	const { work } = message.submission;
	for (const other of messagesOf(state, work)) {
		if (other === message) continue;
		// The nonces of two senders say nothing about their order.
		const isFirst = message.sender === other.sender ? message.nonce < other.nonce : includedAt(message) !== null;
		const [first, second] = isFirst ? [message, other] : [other, message];
		const landed = includedAt(second) !== null || second.status.name === 'failed';
		if (includedAt(first) !== null && landed)
			raisePartitionAlarm(state, 'double-submission', work, { nonce: second.nonce, ...whySentTwice(first, second) });
	}
}

/** In the first two cases, the mesh chose to pay twice (docs/development/adr/0013). */
function whySentTwice(landed: Message, failed: Message): { readonly reason: string; readonly advice?: string } {
	const advice = 'Only the gas of one message was lost. `poster-node history` shows the proof that landed.';
	if (landed.sender !== failed.sender)
		return { reason: `The previous sender's message landed after the new sender had taken over`, advice };
	return landed.seenEpoch > failed.seenEpoch && landed.hash === failed.hash
		? { reason: `The proof was sent again at nonce ${landed.nonce}, to pass a message that was stuck there`, advice }
		: { reason: `Message ${failed.nonce} was paid for, although message ${landed.nonce} had proven the partition` };
}

/**
 * Schedules the retry after a message failed on chain. If time allows, it waits until the failure is confirmed, because
 * after a reorg both messages could land. Otherwise it retries soon, with a pause after repeated failures because each
 * one costs gas.
 */
function noteFailedMessage(
	state: Uses<'roster' | 'peers' | 'extensions' | 'partitions' | 'recoveries' | 'submissions' | 'messages'>,
	target: Target,
	epoch: number,
): void {
	const codes = messagesFor(state, target)
		.filter(({ status }) => status.name === 'failed')
		.map(statusCode);
	const isRepeated = codes.length >= limits.refusalsAlarming;
	// Restart the turns only once. A submitter whose messages always fail must not stay first.
	if (!isRepeated) progressOf(state, target).readyEpoch = null;
	const hasTime = epoch + limits.confirmationEpochs < target.item.close - limits.skipHoldEpochs;
	const pause = isRepeated ? limits.refusedRetryEpochs : 1;
	// After a second failure every submitter is on turn, so their retries are staggered instead.
	const rank = rotatedRank(state, target, codes.length);
	const stagger = isRepeated ? rank * limits.turnEpochs : 0;
	progressOf(state, target).retryEpoch = epoch + (hasTime ? limits.confirmationEpochs + stagger : pause);
	if (!isRepeated) return;
	const code = codes.at(-1) ?? '';
	const reason = `${codes.length} messages landed and failed, the last with ${code.replace('exit-', 'exit code ')}`;
	raiseTargetAlarm(state, 'submission-fails', target, { messages: codes.length, code, reason });
}

/** Each failure after the first moves the first submitter to the end: a, b, c becomes b, c, a, and then c, a, b. */
function rotatedRank(state: Uses<'roster' | 'peers' | 'extensions'>, target: Target, failures: number): number {
	const order = availableSubmitters(state, target);
	const count = Math.max(1, order.length);
	const rotations = (failures - 1) % count;
	return (order.indexOf(state.config.self) + count - rotations) % count;
}
