/**
 * Validates messages from peers and the mpool. A message is accepted only after its sender, receiver, method,
 * parameters, signature and proof all pass here. Otherwise a forgery could stop the submitters from sending the real
 * one.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import { recoveryExtension } from '../../codec/mesh/recovery.ts';
import { type Submission, submissionExtension } from '../../codec/mesh/submission.ts';
import { shortHash } from '../../codec/mesh/work-id.ts';
import type { CidText, NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { PROOF_BYTES } from '../../domain/proof.ts';
import type { EventOf } from '../api.ts';
import { manifestOf, type Partition, raisePartitionAlarm } from '../deadlines/index.ts';
import { extensionsOf, publishExtension } from '../extensions/index.ts';
import { acknowledge, hasRole, publish, selfHasRole, senderOf } from '../membership/index.ts';
import { bestResult } from '../proofs/index.ts';
import { emit, ignore, isReached, keys, logDecision, put, type Runtime, writeStatement } from '../runtime/index.ts';
import {
	addMessage,
	awaitsValidation,
	isAccepted,
	markDead,
	messagesOf,
	noteStored,
	submissionIn,
	viewEpoch,
} from './messages.ts';
import { noteOtherSender } from './sender-change.ts';
import { type Message, type MessageStatement, type SubmissionContext, senderAt, type Uses } from './state.ts';
import { PENDING } from './status.ts';
import { ranksBeforeSelf } from './turns.ts';

/** Concurrent signature checks, overall and per author, so that a flood delays only its sender. */
export const MESSAGE_CHECKS = 32;
export const MESSAGE_CHECKS_PER_AUTHOR = 8;
/** Forged messages remembered per sender. An older one is checked again if it is repeated. */
export const FORGED_SUBMISSIONS = 256;
/** The method number, from go-state-types `builtin/methods.go`. */
const SUBMIT_WINDOWED_POST = 5;

/** Handles a proof's message published by a peer, and ignores other extension types. */
export function onSubmission(state: SubmissionContext, statement: MessageStatement): void {
	const { from } = statement.envelope;
	const body = submissionIn(statement);
	if (body === null) return;
	const partition = state.partitions.get(body.work);
	if (partition === undefined) {
		ignore(state, 'submission-of-unknown-work');
		return;
	}
	if (!hasRole(state, from, 'submitter', partition.item.miner)) {
		ignore(state, 'submission-without-role');
		return;
	}
	const short = shortHash(body.bytes);
	const known = state.messages.get(body.cid);
	if (known !== undefined) {
		// A BLS message's CID does not cover its signature, so these bytes may be the valid ones. Sync fetches them again
		// later.
		if (known.shortHash !== short) ignore(state, 'submission-known-otherwise');
		else if (known.submission.work !== body.work) onConflictingSubmission(state, known, partition, body, statement);
		else if (known.statement === null) {
			known.statement = statement;
			state.digestRevision++;
		}
		return;
	}
	if (state.senders.get(body.signed.message.from)?.forged.includes(short) === true) {
		ignore(state, 'submission-known-forged');
		return;
	}
	const fault = findMismatch(state, partition, body);
	if (fault !== null) {
		logDecision(state, 'submission-refused', fault, { work: partition.item.id, peer: from });
		// A wrong sender is no misconduct: the peer may have used another roster version.
		if (fault === 'sender') noteOtherSender(state, partition, body.signed.message.from, statement.envelope.epoch);
		else {
			const reason = `A member published a message that fails the ${fault} check for its partition`;
			raisePartitionAlarm(state, 'bad-submission', from, { work: partition.item.id, fault, reason });
		}
		return;
	}
	if (countUnvalidated(state, from) >= limits.challengeSubmissions || state.messages.size >= limits.works) {
		ignore(state, 'too-many-submissions');
		return;
	}
	addMessage(state, partition, body).statement = statement;
}

function countUnvalidated(state: Uses<'messages' | 'unaccepted'>, author: NodeId): number {
	return unacceptedMessages(state).filter(
		(message) => awaitsValidation(message) && message.statement?.envelope.from === author,
	).length;
}

/** An accepted message stays accepted, so it leaves the list for good. */
function unacceptedMessages(state: Uses<'messages' | 'unaccepted'>): readonly Message[] {
	return state.unaccepted.keys().flatMap((cid) => {
		const message = state.messages.get(cid);
		if (message !== undefined && !isAccepted(message)) return message;
		state.unaccepted.delete(cid);
		return [];
	});
}

/** The first field of the message that does not match the partition, or null. */
export function findMismatch(state: Uses<'roster'>, { item }: Partition, { signed, call }: Submission): string | null {
	const { message } = signed;
	if (item.kind !== 'post') return 'dry-run';
	if (message.from !== senderOf(state, item.miner)) return 'sender';
	if (message.to !== minerAddress(item.miner)) return 'receiver';
	if (message.method !== SUBMIT_WINDOWED_POST || call.kind !== 'submit-post') return 'method';
	if (message.value !== 0n) return 'value';
	const { params } = call;
	if (params.deadline !== item.deadline || params.partition !== item.partition) return 'partition';
	if (params.proofType !== item.proofType) return 'proof-type';
	if (params.proof.length !== PROOF_BYTES) return 'proof-length';
	if (params.commitEpoch < item.challenge || params.commitEpoch >= item.close) return 'commit-epoch';
	if (params.skipped.size >= item.sectorCount) return 'skips';
	return null;
}

/** Starts the outstanding signature checks and proof verifications. */
export function validateMessages(state: SubmissionContext): void {
	const messages = unacceptedMessages(state);
	if (state.config.keys === null) return;
	let running = 0;
	let checking = 0;
	const byAuthor = new Map<NodeId, number>();
	for (const message of messages) {
		if (message.proofCheck === 'running') running++;
		if (message.signatureCheck !== 'running') continue;
		checking++;
		byAuthor.set(authorOf(state, message), (byAuthor.get(authorOf(state, message)) ?? 0) + 1);
	}
	for (const known of messages) {
		const { cid } = known.submission;
		const message = reattribute(state, known);
		if (!awaitsValidation(message)) continue;
		if (!isReached(state, message.retryAt)) continue;
		const author = authorOf(state, message);
		const ofAuthor = byAuthor.get(author) ?? 0;
		const room = checking < MESSAGE_CHECKS && ofAuthor < MESSAGE_CHECKS_PER_AUTHOR;
		if (message.signatureCheck === 'unchecked' && room) {
			message.signatureCheck = 'running';
			checking++;
			byAuthor.set(author, ofAuthor + 1);
			emit(state, { type: 'check-message', cid, signed: message.submission.signed });
		}
		// Verify the proof only after the signature.
		if (message.signatureCheck !== 'passed' || message.proofCheck !== 'unchecked') continue;
		const {
			hash,
			submission: { work, call },
		} = message;
		const partition = state.partitions.get(work);
		if (partition === undefined || call.kind !== 'submit-post' || hash === null) continue;
		const sectors = manifestOf(state, partition);
		if (running >= limits.verifications || sectors === null) continue;
		const { proof, skipped } = call.params;
		// The chain rejects skipped sectors outside the partition. The verifier would not notice them.
		if (!skipped.isSubsetOf(sectors)) {
			refute(state, message, 'skips');
			continue;
		}
		message.proofCheck = 'running';
		running++;
		emit(state, { type: 'verify', work: partition.item, hash, proof, skipped });
	}
}

export function onMessageChecked(state: SubmissionContext, { cid, verdict }: EventOf<'message-checked'>): void {
	const message = state.messages.get(cid);
	if (message === undefined) return;
	state.dirty = true;
	// The mpool or this node supplied a valid signature meanwhile, so the verification is about other bytes.
	if (message.signatureCheck === 'passed') return;
	message.signatureCheck = 'unchecked';
	if (verdict === 'unavailable') message.retryAt = state.now + limits.verifyRetryMs;
	else if (verdict === 'bad') {
		rejectMessage(state, message, 'signature');
		dropForged(state, message);
	} else {
		message.signatureCheck = 'passed';
		acceptIfValid(state, cid, message);
	}
}

/** Applies a verification to every message that carries the proof. */
export function onMessageProof(state: SubmissionContext, { work, hash, verdict }: EventOf<'verified'>): void {
	for (const message of messagesOf(state, work)) {
		if (message.hash !== hash || message.proofCheck === 'passed') continue;
		message.proofCheck = 'unchecked';
		state.dirty = true;
		if (verdict === 'unavailable') message.retryAt = state.now + limits.verifyRetryMs;
		else if (verdict === 'bad') refute(state, message, 'proof');
		else {
			message.proofCheck = 'passed';
			acceptIfValid(state, message.submission.cid, message);
		}
	}
}

/** The member that published the message, or this node if it came from the mpool. */
function authorOf(state: Runtime, { statement }: Message): NodeId {
	return statement?.envelope.from ?? state.config.self;
}

function refute(state: Uses<'partitions'>, message: Message, fault: 'proof' | 'skips'): void {
	message.refuted.set(message.submission.work, true);
	rejectMessage(state, message, fault);
}

function rejectMessage(state: Uses<'partitions'>, message: Message, fault: 'signature' | 'proof' | 'skips'): void {
	markDead(state, message, { name: 'invalid', fault });
	const from = authorOf(state, message);
	logDecision(state, 'submission-refused', fault, { work: message.submission.work, peer: from });
	const reason = `A member published a message with ${fault === 'skips' ? 'unjustified skips' : `an invalid ${fault}`}`;
	raisePartitionAlarm(state, 'bad-submission', from, { work: message.submission.work, fault, reason });
}

/** A forged message cannot use a nonce. Only its hash is kept, to recognize repeats. */
function dropForged(state: Uses<'senders' | 'messages'>, { sender, shortHash: short, submission }: Message): void {
	const entry = senderAt(state, sender);
	entry.forged = [short, ...entry.forged].slice(0, FORGED_SUBMISSIONS);
	state.messages.delete(submission.cid);
}

/** Once a message is fully validated, stores it, acknowledges it, and publishes it if nobody has. */
export function acceptIfValid(state: SubmissionContext, cid: CidText, message: Message): void {
	if (!isAccepted(message)) return;
	const { submission } = message;
	const recovery = state.recoveries.get(submission.work);
	if (recovery !== undefined) {
		if (message.statement !== null) return;
		const extension = recoveryExtension(recovery.item, submission);
		publishExtension(state, extension);
		message.statement = extensionsOf(state, state.config.self).get(extension.key) ?? null;
		return;
	}
	if (message.statement === null) {
		const partition = state.partitions.get(submission.work);
		if (partition === undefined || !selfHasRole(state, 'submitter', partition.item.miner)) return;
		// The extension is not added to this node's extensions, which would serve a withheld message after a restart.
		const extension = submissionExtension(submission, partition.item.close);
		message.statement =
			extension === null
				? { envelope: publish(state, { kind: 'sub', body: submission }), raw: null }
				: { envelope: publish(state, { kind: 'ext', body: extension }), raw: null };
	}
	put(state, keys.submission(message.sender, message.nonce, cid), writeStatement(message.statement));
	noteStored(state, message);
	const { from } = message.statement.envelope;
	acknowledge(state, from);
	if (from !== state.config.self) {
		const partition = state.partitions.get(submission.work);
		if (partition !== undefined && ranksBeforeSelf(state, partition, from)) {
			senderAt(state, message.sender).lastPeerMessage = { item: partition.item, epoch: viewEpoch(state, partition) };
		}
		logDecision(state, 'adopt', 'submission-holds', {
			work: submission.work,
			peer: from,
			facts: { nonce: message.nonce },
		});
	}
}

/**
 * A peer attributes a known message to another work id. The signed bytes do not contain that id, so a wrong attribution
 * could hide a valid message. Each peer's latest attribution is kept until the proof verifies for one of them.
 */
function onConflictingSubmission(
	state: Uses<'roster'>,
	message: Message,
	partition: Partition,
	body: Submission,
	statement: MessageStatement,
): void {
	if (
		message.proofCheck === 'passed' ||
		message.refuted.has(body.work) ||
		findMismatch(state, partition, body) !== null
	) {
		ignore(state, 'submission-known-otherwise');
		return;
	}
	message.alternatives.set(statement.envelope.from, statement);
	state.dirty = true;
}

/** True if the proof failed for the partition that the message is attributed to. */
export function isRefuted({ refuted, submission }: Message): boolean {
	return refuted.has(submission.work);
}

/**
 * Switches to another attribution if the current one is refuted or has no manifest. Returns the message to validate.
 */
function reattribute(state: SubmissionContext, message: Message): Message {
	if (message.proofCheck === 'passed' || message.alternatives.size === 0) return message;
	const current = state.partitions.get(message.submission.work);
	if (!isRefuted(message) && current !== undefined && manifestOf(state, current) !== null) return message;
	for (const [author, statement] of message.alternatives) {
		const body = submissionIn(statement);
		const partition = body === null ? undefined : state.partitions.get(body.work);
		if (body === null || partition === undefined || message.refuted.has(body.work)) message.alternatives.delete(author);
		else if (manifestOf(state, partition) !== null) {
			message.alternatives.delete(author);
			const { statement: before } = message;
			if (before !== null) message.alternatives.set(before.envelope.from, before);
			const proofCheck = bestResult(state, partition)?.hash === message.hash ? 'passed' : 'unchecked';
			const updated: Message = { ...message, submission: body, statement, proofCheck, status: PENDING };
			state.messages.set(body.cid, updated);
			acceptIfValid(state, body.cid, updated);
			return updated;
		}
	}
	return message;
}
