/** Seeing signed messages onto the chain: push again what no pool shows, find what landed, judge it five epochs deep. */
import { limits } from '../domain/limits.ts';
import type { ChainView, EventOf } from './api.ts';
import { fillGap } from './gap.ts';
import { keys, writeNumbers } from './keys.ts';
import { isSynced } from './members.ts';
import { isBad, type Message } from './message.ts';
import { bury, stuckSubject } from './messages.ts';
import { currentMessages, messagesFrom, type Sender } from './nonces.ts';
import { alarm, clearAlarm, decide, del, effect, put } from './outbox.ts';
import { replaceStuck } from './replacement.ts';
import type { State, Work } from './state.ts';
import { isOpen, liveMessageOf, messagesAbout, pushMessage } from './submission.ts';
import { rankFrom, rankStep, submitters } from './turns.ts';
import { byChallenge } from './works.ts';

export function followMessages(state: State, view: ChainView, sender: Sender): void {
	for (const message of messagesFrom(state, sender.address)) {
		const work = state.works.get(message.submission.work);
		if (work === undefined || isBad(message)) continue;
		if (message.done && !isUndone(view, message, work)) continue;
		message.done = false;
		followMessage(state, view, message, work);
	}
	pushAgain(state, view, sender);
	// Before the first sync the message that is missed here may be known to all others.
	// Another process with this identity signs at the same rank.
	if (!isSynced(state) || state.identity.cloned) return;
	replaceStuck(state, view, sender);
	fillGap(state, view, sender);
}

/** A reorg deeper than the confirmation took it out: the chain is before it, or does not show its partition any more. */
function isUndone(view: ChainView, message: Message, work: Work): boolean {
	return view.sender.nonce <= message.nonce || (!work.posted && isOpen(view, work));
}

function followMessage(state: State, view: ChainView, message: Message, work: Work): void {
	const { epoch } = view;
	if (message.seenEpoch < 0) message.seenEpoch = epoch;
	if (view.sender.nonce <= message.nonce) {
		message.passedEpoch = null;
		// A displaced one comes back only where nothing else was signed for its work since: both would land.
		const isBack = message.dead === 'nonce-taken' && liveMessageOf(state, work) === undefined;
		if (message.includedAt !== null || isBack) {
			// The chain went back to before it: the same bytes again.
			message.includedAt = null;
			message.dead = null;
			message.pushAgainEpoch = null;
			decide(state, 'reverted', 'reorg', { work: work.item.id, facts: { nonce: message.nonce } });
		}
		if (epoch >= work.item.close && message.dead === null) bury(state, message, 'closed');
		return;
	}
	message.passedEpoch ??= epoch;
	if (message.searching || message.searchedEpoch >= epoch || epoch > work.item.close + limits.searchEpochs) return;
	if (!isWorthSearching(state, message, work, epoch)) return;
	search(state, message, work, epoch);
}

function search(state: State, message: Message, work: Work, epoch: number): void {
	message.searching = true;
	message.searchedEpoch = epoch;
	effect(state, { type: 'search', cid: message.submission.cid, work: work.item });
}

/** What landed is judged at its depth, or when its partition is not proven any more: a reorg may have put another there. */
function isWorthSearching(state: State, message: Message, { posted }: Work, epoch: number): boolean {
	const { dead, includedAt, searchedEpoch } = message;
	if (dead === 'nonce-taken') {
		const known = rivalsOf(state, message).some((rival) => rival.includedAt !== null);
		return !known && epoch >= searchedEpoch + limits.confirmationEpochs;
	}
	if (dead !== null && dead !== 'closed') return false;
	return includedAt === null || !posted || epoch >= includedAt + limits.confirmationEpochs;
}

/** Other known messages of the sender with the same nonce. */
function rivalsOf(state: State, message: Message): readonly Message[] {
	return messagesFrom(state, message.sender).filter((other) => other !== message && other.nonce === message.nonce);
}

/** Another message holds its nonce: its work needs a new one, and the ranks take their turns anew. */
function displace(state: State, message: Message): void {
	if (message.dead === 'nonce-taken') return;
	bury(state, message, 'nonce-taken');
	const { work: id } = message.submission;
	const work = state.works.get(id);
	if (work !== undefined) work.submission.readyEpoch = null;
	decide(state, 'displaced', 'nonce-taken', { work: id, facts: { nonce: message.nonce } });
}

export function onSearched(state: State, { cid, epoch, lookup, posted }: EventOf<'searched'>): void {
	const message = state.messages.get(cid);
	if (message === undefined) return;
	message.searching = false;
	if (epoch < 0) return;
	message.lookedUpEpoch = epoch;
	state.dirty = true;
	if (lookup === null) {
		// A full node names only what replaced the very same call: of another message at the nonce it says nothing.
		const passedFor = message.passedEpoch === null ? -1 : epoch - message.passedEpoch;
		if (passedFor >= limits.displacedEpochs) displace(state, message);
		return;
	}
	const work = state.works.get(message.submission.work);
	const about = { work: message.submission.work, facts: { nonce: message.nonce, exit: lookup.exitCode } };
	if (lookup.message !== cid) {
		displace(state, message);
		return;
	}
	for (const rival of rivalsOf(state, message)) if (!isBad(rival)) displace(state, rival);
	if (lookup.exitCode !== 0) {
		bury(state, message, `exit-${lookup.exitCode}`);
		decide(state, 'submission-refused', `exit-${lookup.exitCode}`, about);
		if (work !== undefined) noteFailedMessage(state, work, epoch);
		noticeDouble(state, message);
		return;
	}
	message.dead = null;
	if (message.includedAt === null) decide(state, 'included', posted ? 'posted' : 'not-posted', about);
	message.includedAt = lookup.height;
	clearAlarm(state, 'submission-stuck', stuckSubject(message));
	clearAlarm(state, 'submission-refused', message.submission.work);
	clearAlarm(state, 'submission-fails', message.submission.work);
	if (posted && epoch >= lookup.height + limits.confirmationEpochs) {
		message.done = true;
		decide(state, 'done', 'confirmed', about);
	}
	noticeDouble(state, message);
}

/** A partition was paid for again after its proof had landed; the chain executes the messages of a sender by nonce. */
function noticeDouble(state: State, message: Message): void {
	const { work } = message.submission;
	for (const other of state.messages.values()) {
		if (other === message || other.submission.work !== work) continue;
		const [first, second] = message.nonce < other.nonce ? [message, other] : [other, message];
		const landed = second.includedAt !== null || second.dead?.startsWith('exit-') === true;
		if (first.includedAt !== null && landed) alarm(state, 'double-submission', work, { nonce: second.nonce });
	}
}

/**
 * The next one waits until no reorg is likely to take the failure back: the same bytes would land again, and both be paid
 * for. Where there is no time for that it is sent soon, by the first in rank again, later ones not before a pause: each is
 * paid for, and fails as likely as not.
 */
function noteFailedMessage(state: State, work: Work, epoch: number): void {
	const codes = messagesAbout(state, work).flatMap(({ dead }) => (dead?.startsWith('exit-') === true ? [dead] : []));
	const again = codes.length >= limits.refusalsAlarming;
	// Not again and again: a submitter whose messages all fail would keep its turn.
	if (!again) work.submission.readyEpoch = null;
	const hasTime = epoch + limits.confirmationEpochs < work.item.close - limits.doubtfulEpochs;
	const pause = again ? limits.refusedRetryEpochs : 1;
	// After a second failure all have their turn: they take it one after another, first the next in rank.
	const order = submitters(state, work);
	const place = (order.indexOf(state.config.self) + 1 + codes.length * (order.length - 1)) % Math.max(1, order.length);
	const wait = limits.confirmationEpochs + (again ? place * limits.fallbackEpochs : 0);
	work.submission.retryEpoch = epoch + (hasTime ? wait : pause);
	if (again) alarm(state, 'submission-fails', work.item.id, { messages: codes.length, code: codes.at(-1) ?? '' });
}

/** Messages that no pool shows: the signer at once, others by rank; the same bytes cost nothing. */
function pushAgain(state: State, view: ChainView, sender: Sender): void {
	for (const message of currentMessages(state, sender.address)) {
		if (message.pooled || message.pushing || message.nonce < view.sender.nonce) continue;
		const work = state.works.get(message.submission.work);
		if (work === undefined || message.includedAt !== null) continue;
		const isOwn = message.statement?.envelope.from === state.config.self;
		const step = isOwn ? 0 : rankStep(view.epoch, work.item.close);
		// The first of the others waits one step: the order of all of them is seldom needed.
		if (view.epoch < (message.pushAgainEpoch ?? message.seenEpoch + step)) continue;
		const rank = rankFrom(state, message, work);
		if (view.epoch < (message.pushAgainEpoch ?? message.seenEpoch + rank * step)) continue;
		pushMessage(state, message, rank === 0 ? 'not-in-pool' : 'fallback');
	}
}

/** Alarms about a partition that end when the chain shows its proof, whoever submitted it. */
const CLEARED_WHEN_POSTED = ['submission-refused', 'nothing-left-to-prove', 'crashing-partition'] as const;

/**
 * Due work that closed without a message on the chain: nothing can be done any more, but an operator must know. It is
 * judged at the first view that comes late enough, whenever that is, in a later life of this node too.
 */
export function noticeMissed(state: State, view: ChainView): void {
	for (const [id, work] of state.works) {
		const { item, ownView, posted } = work;
		if (item.kind !== 'post' || item.miner !== view.miner) continue;
		if (posted) for (const code of CLEARED_WHEN_POSTED) clearAlarm(state, code, id);
		if (view.epoch < item.close && ownView !== 'unknown') watch(state, work, ownView === 'agrees' && !posted);
		if (!work.watched || view.epoch < item.close + limits.confirmationEpochs) continue;
		const known = messagesAbout(state, work);
		const isLanded = known.some(({ includedAt }) => includedAt !== null);
		// Both are asked at once.
		const awaited = isLanded ? [] : [awaitsLookup(state, view, work, known), awaitsEnd(state, view, work)];
		if (isLanded) {
			watch(state, work, false);
			clearAlarm(state, 'deadline-missed', id);
		} else if (!awaited.includes(true)) {
			alarm(state, 'deadline-missed', id, { deadline: item.deadline, partition: item.partition });
		}
	}
}

function watch(state: State, work: Work, watched: boolean): void {
	if (work.watched === watched) return;
	work.watched = watched;
	if (watched) put(state, keys.watched(work.item.id), writeNumbers([]));
	else del(state, keys.watched(work.item.id));
}

/**
 * Looks for every known message of the work once more: what landed in the last tipset before the close is on the chain,
 * and no view has shown it as posted. True while an answer is awaited: not for ever where each search fails, or nobody
 * would learn of the miss.
 */
function awaitsLookup(state: State, view: ChainView, work: Work, known: readonly Message[]): boolean {
	const judged = work.item.close + limits.confirmationEpochs;
	const unsure = known.filter((message) => !isBad(message) && message.lookedUpEpoch < judged);
	const isLate = view.epoch >= work.item.close + limits.searchEpochs;
	const awaited = unsure.some(({ searching, searchedEpoch }) => !isLate || searching || searchedEpoch < judged);
	for (const message of unsure) if (!message.searching) search(state, message, work, view.epoch);
	return awaited;
}

/**
 * This node may have been off while others proved and posted: how the deadline ended is asked of the chain, once for all its
 * partitions, and again with each head for as long as messages are looked for. True while an answer is awaited.
 */
function awaitsEnd(state: State, view: ChainView, { item, end }: Work): boolean {
	const isLate = view.epoch >= item.close + limits.searchEpochs;
	if (end === 'told' || (end === 'failed' && isLate)) return false;
	if (end === 'asked') return true;
	for (const work of byChallenge(state.works).get(item.key) ?? []) work.end = 'asked';
	effect(state, { type: 'look-back', work: item });
	return true;
}

export function onLookedBack(state: State, { key, posted }: EventOf<'looked-back'>): void {
	for (const work of byChallenge(state.works).get(key) ?? []) {
		work.end = posted === null ? 'failed' : 'told';
		if (posted?.has(work.item.partition) !== true) continue;
		work.posted = true;
		watch(state, work, false);
		clearAlarm(state, 'deadline-missed', work.item.id);
	}
	// Else the next view asks again.
	if (posted !== null) for (const view of state.chain.views.values()) noticeMissed(state, view);
}
