/**
 * The table of signed messages, from this node, its peers and the mpool. Each of these terms narrows the one before:
 *
 *     accepted    this node has validated it, and does not withhold it
 *     live        it is not dead (status.ts)
 *     current     it is the best live message with its nonce
 *     pending     the chain has not used its nonce
 *
 * Invariant: the order of two messages depends only on their signed bytes. So submitters that know the same live
 * messages agree on the current one at each nonce, whichever arrived first.
 *
 * Example: the sender's actor expects nonce 9, and three messages are live.
 *
 *     nonce 8, premium 100    current
 *     nonce 9, premium 100    only live, because it has been replaced
 *     nonce 9, premium 126    current and pending
 */

import { minerAddress } from '../../codec/chain/address.ts';
import { isMisencoded, type Submission } from '../../codec/mesh/submission.ts';
import { resultHash, shortHash } from '../../codec/mesh/work-id.ts';
import type { ActorId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { ChainView } from '../api.ts';
import { isReplicated } from '../deadlines/index.ts';
import { senderOf } from '../membership/index.ts';
import { bestResult } from '../proofs/index.ts';
import { clearAlarm, clearAlarmsOf, del, grouped, keys, type Runtime, SortedMap } from '../runtime/index.ts';
import { type Message, senderAt, type Target, type Uses } from './state.ts';
import { isDead, type MessageStatus, PENDING } from './status.ts';
import { carriesProof, isRecovery } from './targets.ts';

/** Adds an unvalidated message, or returns the identical known one. The caller enforces quotas. */
export function addMessage(
	state: Uses<'chain' | 'results' | 'senders' | 'messages' | 'unaccepted'>,
	target: Target,
	submission: Submission,
	seenEpoch: number = viewEpoch(state, target),
): Message {
	const { call, signed, cid } = submission;
	const short = shortHash(submission.bytes);
	const known = state.messages.get(cid);
	if (known?.shortHash === short && known.submission.work === submission.work) return known;
	const message: Message = {
		submission,
		sender: signed.message.from,
		nonce: signed.message.nonce,
		statement: null,
		shortHash: short,
		hash: call.kind === 'submit-post' ? resultHash(call.params.proof, call.params.skipped) : null,
		withheld: false,
		// Nobody pushes a message that must fail, and the next message takes its nonce.
		status: isMisencoded(submission) ? { name: 'misencoded' } : PENDING,
		signatureCheck: 'unchecked',
		proofCheck: 'unchecked',
		retryAt: state.now,
		seenEpoch,
		inMpool: false,
		seenInMpool: false,
		isForeign: false,
		outbid: false,
		pushing: false,
		pushAgainEpoch: null,
		passedEpoch: null,
		searching: false,
		searchedEpoch: -1,
		lookedUpEpoch: -1,
		alternatives: new SortedMap(),
		refuted: new SortedMap(),
	};
	state.messages.set(cid, message);
	state.unaccepted.set(cid, true);
	senderAt(state, message.sender);
	if (isRecovery(target) || bestResult(state, target)?.hash === message.hash) message.proofCheck = 'passed';
	state.dirty = true;
	return message;
}

export function markDead(state: Runtime, message: Message, status: MessageStatus): void {
	message.status = status;
	clearAlarm(state, 'submission-stuck', stuckSubject(message));
}

/** The alarm is per nonce, so that a replacement does not raise a new one. */
export function stuckSubject({ sender, nonce }: Message): string {
	return `${sender}/${nonce}`;
}

/** True if this node has validated the message and is not withholding it. */
export function isAccepted(message: Message): boolean {
	return message.proofCheck === 'passed' && message.signatureCheck === 'passed' && !message.withheld;
}

/** Dead messages are validated and replicated too. Otherwise digests would not converge. */
export function awaitsValidation(message: Message): boolean {
	return !isAccepted(message) && !isInvalid(message);
}

export function isInvalid({ status }: Message): boolean {
	return status.name === 'invalid';
}

export function isLive(message: Message): boolean {
	return isAccepted(message) && !isDead(message);
}

/** True if the chain has executed a message with this nonce. It may have been another one. */
export function isNonceUsed({ sender }: ChainView, { nonce }: Message): boolean {
	return nonce < sender.nonce;
}

/** If the mpool cannot be read, assumes that a message once seen there still is. */
export function isInMpool({ sender: { pool } }: ChainView, { inMpool, seenInMpool }: Message): boolean {
	return pool === null ? seenInMpool : inMpool;
}

/**
 * The epoch of the miner's local view, or -1. Message timers use only local epochs, because a false epoch from peers
 * could delay a message past the close.
 */
export function viewEpoch({ chain }: Uses<'chain'>, { item }: Target): number {
	return chain.views.get(item.miner)?.epoch ?? -1;
}

/** The epoch of the local full node's head, which is later than the view's while reads are slow or fail. */
export function headEpoch(state: Uses<'chain'>, target: Target): number {
	return Math.max(viewEpoch(state, target), state.clock.own?.epoch ?? -1);
}

/** A message for the partition that has landed or still can. */
export function liveMessageOf(state: Uses<'roster' | 'messages'>, target: Target): Message | undefined {
	return trackedMessagesOf(state, target).find(isLive);
}

/** The partition's messages from the current sender. Those of a previous sender are only waited for. */
export function trackedMessagesOf(state: Uses<'roster' | 'messages'>, target: Target): readonly Message[] {
	const address = senderOf(state, target.item.miner);
	return messagesFor(state, target).filter(({ sender }) => sender === address);
}

/** All known messages for the target, by CID. */
export function messagesFor(state: Uses<'messages'>, target: Target): readonly Message[] {
	return messagesOf(state, target.item.id);
}

export function messagesOf(state: Uses<'messages'>, work: WorkId): readonly Message[] {
	return byWorkId(state.messages).get(work)?.values() ?? [];
}

/** The addresses that have sent a known message to the miner. */
export function sendersTo(state: Uses<'messages'>, miner: ActorId): readonly string[] {
	const messages = byReceiver(state.messages).get(minerAddress(miner));
	return messages === undefined ? [] : bySender(messages).keys();
}

/** All known messages of the sender, in `compareMessages` order. */
export function messagesFrom(state: Uses<'messages'>, address: string): readonly Message[] {
	return bySender(state.messages).get(address)?.derive(inOrder) ?? [];
}

/** The winning live message for each nonce. */
export function currentMessages(state: Uses<'messages'>, address: string, fromNonce = 0): readonly Message[] {
	const live = messagesFrom(state, address).filter((message) => message.nonce >= fromNonce && isLive(message));
	return live.filter((message, i) => live[i - 1]?.nonce !== message.nonce);
}

/** The sender's winning messages that the chain has not executed, in nonce order. */
export function pendingMessages(state: Uses<'messages'>, { sender }: ChainView): readonly Message[] {
	return currentMessages(state, sender.address, sender.nonce);
}

/** When the first live message with this nonce was seen. A replacement inherits its waiting time. */
export function firstSeen(state: Uses<'messages'>, { sender, nonce }: Message): number {
	const same = messagesFrom(state, sender).filter((message) => message.nonce === nonce && isLive(message));
	return Math.min(...same.map(({ seenEpoch }) => seenEpoch));
}

/** Sorts by nonce, then proofs first, then highest premium, then lowest CID. */
export function compareMessages(
	a: Pick<Message, 'nonce' | 'submission'>,
	b: Pick<Message, 'nonce' | 'submission'>,
): number {
	if (a.nonce !== b.nonce) return a.nonce - b.nonce;
	if (carriesProof(a) !== carriesProof(b)) return carriesProof(a) ? -1 : 1;
	const premiums = b.submission.signed.message.gasPremium - a.submission.signed.message.gasPremium;
	if (premiums !== 0n) return premiums > 0n ? 1 : -1;
	return a.submission.cid < b.submission.cid ? -1 : 1;
}

function inOrder(messages: readonly Message[]): readonly Message[] {
	return messages.toSorted(compareMessages);
}

const bySender = grouped(({ sender }: Message) => sender);
const byReceiver = grouped(({ submission }: Message) => submission.signed.message.to);
const byWorkId = grouped(({ submission }: Message) => submission.work);
const byShortHash = grouped(({ shortHash: short }: Message) => short);

export function messageWithHash(state: Uses<'messages'>, short: string): Message | undefined {
	return byShortHash(state.messages).get(short)?.values()[0];
}

/**
 * Recent messages for the heartbeat record. Omits those that peers can no longer pull, because a submitter would wait
 * for them.
 */
export function messagesToAcknowledge(state: Uses<'partitions' | 'messages' | 'recentMessages'>): readonly string[] {
	return state.recentMessages.filter((short) => {
		const partition = state.partitions.get(messageWithHash(state, short)?.submission.work as WorkId);
		return partition !== undefined && isReplicated(state, partition);
	});
}

export function hasSigned(state: Uses<'senders'>): boolean {
	return (
		state.config.roles.includes('submitter') && state.senders.values().some(({ lastSigned }) => lastSigned !== null)
	);
}

export function noteStored(state: Uses<'recentMessages'>, message: Message): void {
	state.recentMessages = [message.shortHash, ...state.recentMessages].slice(0, limits.recordSubmissions);
}

/** Deletes this module's data about retired targets. */
export function forgetSubmissions(state: Uses<'submissions' | 'messages'>, ids: readonly WorkId[]): void {
	for (const id of ids) {
		if (state.submissions.get(id)?.watched) del(state, keys.watched(id));
		state.submissions.delete(id);
	}
	for (const message of ids.flatMap((id) => messagesOf(state, id))) {
		const { cid } = message.submission;
		state.messages.delete(cid);
		clearAlarmsOf(state, cid);
		// Only validated proofs were stored. A recovery expires with its extension statement.
		if (carriesProof(message) && (isAccepted(message) || message.withheld))
			del(state, keys.submission(message.sender, message.nonce, cid));
	}
}
