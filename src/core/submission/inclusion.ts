/** Tracks messages until they are `limits.confirmationEpochs` deep in the chain, and handles failures and reorgs. */

import { limits } from '../../domain/limits.ts';
import type { ChainView, EventOf } from '../api.ts';
import { type Partition, raisePartitionAlarm } from '../deadlines/index.ts';
import { clearAlarm, emit, logDecision, type Runtime } from '../runtime/index.ts';
import { isInvalid, liveMessageOf, markDead, messagesFor, messagesFrom, stuckSubject } from './messages.ts';
import { isOpen } from './readiness.ts';
import { type Message, progressOf, type Sender, type Uses } from './state.ts';
import { availableSubmitters } from './turns.ts';

export function trackInclusion(
	state: Uses<'roster' | 'partitions' | 'messages'>,
	view: ChainView,
	sender: Sender,
): void {
	for (const message of messagesFrom(state, sender.address)) {
		const partition = state.partitions.get(message.submission.work);
		if (partition === undefined || isInvalid(message)) continue;
		if (message.done && !isReverted(view, message, partition)) continue;
		message.done = false;
		trackMessage(state, view, message, partition);
	}
}

/** True if a deep reorg removed a confirmed message. */
function isReverted(view: ChainView, message: Message, partition: Partition): boolean {
	return view.sender.nonce <= message.nonce || (!partition.posted && isOpen(view, partition));
}

function trackMessage(
	state: Uses<'roster' | 'messages'>,
	view: ChainView,
	message: Message,
	partition: Partition,
): void {
	const { epoch } = view;
	if (message.seenEpoch < 0) message.seenEpoch = epoch;
	if (view.sender.nonce <= message.nonce) {
		message.passedEpoch = null;
		// Revive a displaced message only if its partition has no other live message. Otherwise both would land.
		const isRevived = message.dead === 'nonce-taken' && liveMessageOf(state, partition) === undefined;
		if (message.includedAt !== null || isRevived) {
			// A reorg freed the nonce, so push the same bytes again.
			message.includedAt = null;
			message.dead = null;
			message.pushAgainEpoch = null;
			logDecision(state, 'reverted', 'reorg', { work: partition.item.id, facts: { nonce: message.nonce } });
		}
		if (epoch >= partition.item.close && message.dead === null) markDead(state, message, 'closed');
		return;
	}
	message.passedEpoch ??= epoch;
	if (
		message.searching ||
		message.searchedEpoch >= epoch ||
		epoch > partition.item.close + limits.announcementGraceEpochs
	)
		return;
	if (!isWorthSearching(state, message, partition, epoch)) return;
	searchMessage(state, message, partition, epoch);
}

export function searchMessage(state: Runtime, message: Message, partition: Partition, epoch: number): void {
	message.searching = true;
	message.searchedEpoch = epoch;
	emit(state, { type: 'search', cid: message.submission.cid, work: partition.item });
}

/** An included message is looked up again at confirmation depth, or when a reorg makes its partition unproven. */
function isWorthSearching(state: Uses<'messages'>, message: Message, { posted }: Partition, epoch: number): boolean {
	const { dead, includedAt, searchedEpoch } = message;
	if (dead === 'nonce-taken') {
		const known = rivalsOf(state, message).some((rival) => rival.includedAt !== null);
		return !known && epoch >= searchedEpoch + limits.confirmationEpochs;
	}
	if (dead !== null && dead !== 'closed') return false;
	return includedAt === null || !posted || epoch >= includedAt + limits.confirmationEpochs;
}

/** The sender's other messages with the same nonce. */
function rivalsOf(state: Uses<'messages'>, message: Message): readonly Message[] {
	return messagesFrom(state, message.sender).filter((other) => other !== message && other.nonce === message.nonce);
}

/** Another message took the nonce. The partition needs a new message, and the turns start again. */
function displace(state: Uses<'partitions' | 'submissions'>, message: Message): void {
	if (message.dead === 'nonce-taken') return;
	markDead(state, message, 'nonce-taken');
	const { work: id } = message.submission;
	const partition = state.partitions.get(id);
	if (partition !== undefined) progressOf(state, partition).readyEpoch = null;
	logDecision(state, 'displaced', 'nonce-taken', { work: id, facts: { nonce: message.nonce } });
}

export function onSearched(
	state: Uses<'roster' | 'peers' | 'partitions' | 'submissions' | 'messages'>,
	{ cid, epoch, lookup, posted }: EventOf<'searched'>,
): void {
	const message = state.messages.get(cid);
	if (message === undefined) return;
	message.searching = false;
	if (epoch < 0) return;
	message.lookedUpEpoch = epoch;
	state.dirty = true;
	if (lookup === null) {
		// StateSearchMsg reports only replacements of the same call. Any other message at the nonce shows as not found.
		const passedFor = message.passedEpoch === null ? -1 : epoch - message.passedEpoch;
		if (passedFor >= limits.displacedEpochs) displace(state, message);
		return;
	}
	const partition = state.partitions.get(message.submission.work);
	const about = { work: message.submission.work, facts: { nonce: message.nonce, exit: lookup.exitCode } };
	if (lookup.message !== cid) {
		displace(state, message);
		return;
	}
	for (const rival of rivalsOf(state, message)) if (!isInvalid(rival)) displace(state, rival);
	if (lookup.exitCode !== 0) {
		markDead(state, message, `exit-${lookup.exitCode}`);
		logDecision(state, 'submission-refused', `exit-${lookup.exitCode}`, about);
		if (partition !== undefined) noteFailedMessage(state, partition, epoch);
		detectDoubleSubmission(state, message);
		return;
	}
	message.dead = null;
	if (message.includedAt === null) logDecision(state, 'included', posted ? 'posted' : 'not-posted', about);
	message.includedAt = lookup.height;
	clearAlarm(state, 'submission-stuck', stuckSubject(message));
	clearAlarm(state, 'submission-refused', message.submission.work);
	clearAlarm(state, 'submission-fails', message.submission.work);
	if (posted && epoch >= lookup.height + limits.confirmationEpochs) {
		message.done = true;
		logDecision(state, 'done', 'confirmed', about);
	}
	detectDoubleSubmission(state, message);
}

/** Raises an alarm if a second message was paid for after the partition's proof landed. */
function detectDoubleSubmission(state: Uses<'partitions' | 'messages'>, message: Message): void {
	const { work } = message.submission;
	for (const other of state.messages.values()) {
		if (other === message || other.submission.work !== work) continue;
		const [first, second] = message.nonce < other.nonce ? [message, other] : [other, message];
		const landed = second.includedAt !== null || second.dead?.startsWith('exit-') === true;
		if (first.includedAt !== null && landed)
			raisePartitionAlarm(state, 'double-submission', work, { nonce: second.nonce });
	}
}

/**
 * Schedules the retry after a message failed on chain. If time allows, it waits until the failure is confirmed, because
 * after a reorg both messages could land. Otherwise it retries soon, with a pause after repeated failures because each
 * one costs gas.
 */
function noteFailedMessage(
	state: Uses<'roster' | 'peers' | 'partitions' | 'submissions' | 'messages'>,
	partition: Partition,
	epoch: number,
): void {
	const codes = messagesFor(state, partition).flatMap(({ dead }) => (dead?.startsWith('exit-') === true ? [dead] : []));
	const again = codes.length >= limits.refusalsAlarming;
	// Restart the turns only once. A submitter whose messages always fail must not stay first.
	if (!again) progressOf(state, partition).readyEpoch = null;
	const hasTime = epoch + limits.confirmationEpochs < partition.item.close - limits.doubtfulEpochs;
	const pause = again ? limits.refusedRetryEpochs : 1;
	// After a second failure every submitter is on turn. Stagger them, starting with the next in rank.
	const order = availableSubmitters(state, partition);
	const place = (order.indexOf(state.config.self) + 1 + codes.length * (order.length - 1)) % Math.max(1, order.length);
	const wait = limits.confirmationEpochs + (again ? place * limits.fallbackEpochs : 0);
	progressOf(state, partition).retryEpoch = epoch + (hasTime ? wait : pause);
	if (again)
		raisePartitionAlarm(state, 'submission-fails', partition.item.id, {
			messages: codes.length,
			code: codes.at(-1) ?? '',
		});
}
