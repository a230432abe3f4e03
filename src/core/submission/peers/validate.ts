/**
 * Checks the signature and the proof of each message from a peer or the mpool. A live message stops the other
 * submitters from signing its partition, so a forgery could otherwise cost the deadline.
 *
 * Invariant: a message is accepted only when its signature and its proof have both passed. Only then is it stored and
 * acknowledged. The signature comes first, so a forger without the key cannot keep the verifier busy.
 *
 * Example: beta publishes a message with the proof that this node has already verified as the partition's best result,
 * so only its signature is checked. If that is bad, the message is dropped, `bad-submission` names beta, and the
 * partition still gets a real message.
 */

import { recoveryExtension } from '../../../codec/mesh/recovery.ts';
import type { CidText, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { EventOf } from '../../api.ts';
import { manifestOf, raisePartitionAlarm } from '../../deadlines/index.ts';
import { extensionsOf, publishExtension } from '../../extensions/index.ts';
import { acknowledge, publish, selfHasRole } from '../../membership/index.ts';
import { bestResult } from '../../proofs/index.ts';
import { emit, isReached, keys, logDecision, put, type Runtime, writeStatement } from '../../runtime/index.ts';
import { awaitsValidation, isAccepted, markDead, messagesOf, noteStored, viewEpoch } from '../messages.ts';
import { ranksBeforeSelf } from '../schedule/turns.ts';
import { type Message, type SubmissionContext, senderAt, type Uses } from '../state.ts';
import { PENDING } from '../status.ts';

/** Concurrent signature checks, overall and per author, so that a flood delays only its sender. */
export const MESSAGE_CHECKS = 32;
export const MESSAGE_CHECKS_PER_AUTHOR = 8;
/** Forged messages remembered per sender. An older one is checked again if it is repeated. */
export const FORGED_SUBMISSIONS = 256;

/** An accepted message stays accepted, so it leaves the list for good. */
export function unacceptedMessages(state: Uses<'messages' | 'unaccepted'>): readonly Message[] {
	return state.unaccepted.keys().flatMap((cid) => {
		const message = state.messages.get(cid);
		if (message !== undefined && !isAccepted(message)) return message;
		state.unaccepted.delete(cid);
		return [];
	});
}

/** Starts the outstanding signature checks and proof verifications. */
export function validateMessages(state: SubmissionContext): void {
	const messages = unacceptedMessages(state);
	if (state.config.keys === null) return;
	let proofChecks = 0;
	let signatureChecks = 0;
	const checksByAuthor = new Map<NodeId, number>();
	for (const message of messages) {
		if (message.proofCheck === 'running') proofChecks++;
		if (message.signatureCheck !== 'running') continue;
		signatureChecks++;
		checksByAuthor.set(authorOf(state, message), (checksByAuthor.get(authorOf(state, message)) ?? 0) + 1);
	}
	for (const known of messages) {
		const { cid } = known.submission;
		const message = reattribute(state, known);
		if (!awaitsValidation(message)) continue;
		if (!isReached(state, message.retryAt)) continue;
		const author = authorOf(state, message);
		const ofAuthor = checksByAuthor.get(author) ?? 0;
		const hasRoom = signatureChecks < MESSAGE_CHECKS && ofAuthor < MESSAGE_CHECKS_PER_AUTHOR;
		if (message.signatureCheck === 'unchecked' && hasRoom) {
			message.signatureCheck = 'running';
			signatureChecks++;
			checksByAuthor.set(author, ofAuthor + 1);
			emit(state, { type: 'check-message', cid, signed: message.submission.signed });
		}
		// Verify the proof only after the signature.
		const needsVerification = message.signatureCheck === 'passed' && message.proofCheck === 'unchecked';
		if (needsVerification && proofChecks < limits.verifications && startVerification(state, message)) proofChecks++;
	}
}

/** False if the partition's sectors are not known yet, or if the proof fails without a verification. */
function startVerification(state: SubmissionContext, message: Message): boolean {
	const { hash, submission } = message;
	const partition = state.partitions.get(submission.work);
	if (partition === undefined || submission.call.kind !== 'submit-post' || hash === null) return false;
	const sectors = manifestOf(state, partition);
	if (sectors === null) return false;
	const { proof, skipped } = submission.call.params;
	// The chain rejects skipped sectors outside the partition. The verifier would not notice them.
	if (!skipped.isSubsetOf(sectors)) {
		refute(state, message, 'skips');
		return false;
	}
	message.proofCheck = 'running';
	emit(state, { type: 'verify', work: partition.item, hash, proof, skipped });
	return true;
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
	// A recovery is published as an extension statement, which is stored and synced like any other extension.
	if (recovery !== undefined) {
		if (message.statement !== null) return;
		const extension = recoveryExtension(recovery.item, submission);
		publishExtension(state, extension);
		message.statement = extensionsOf(state, state.config.self).get(extension.key) ?? null;
		return;
	}
	// No member has published this proof's message: it was signed here, or found in the mpool.
	if (message.statement === null) {
		const partition = state.partitions.get(submission.work);
		if (partition === undefined || !selfHasRole(state, 'submitter', partition.item.miner)) return;
		message.statement = { envelope: publish(state, { kind: 'sub', body: submission }), raw: null };
	}
	put(state, keys.submission(message.sender, message.nonce, cid), writeStatement(message.statement));
	noteStored(state, message);
	const { from } = message.statement.envelope;
	acknowledge(state, from);
	if (from !== state.config.self) notePeerMessage(state, message, from);
}

/** While a better-ranked submitter keeps signing, this node's own turn moves back (readiness.ts). */
function notePeerMessage(state: SubmissionContext, message: Message, from: NodeId): void {
	const { submission } = message;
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

/** True if the proof failed for the partition that the message is attributed to. */
export function isRefuted({ refuted, submission }: Message): boolean {
	return refuted.has(submission.work);
}

/**
 * A message's signed bytes do not contain its work id, so peers can attribute it to different partitions
 * (peer-messages.ts). If its proof has failed for the current one, or that one's sectors are unknown, this tries the
 * next. Returns the message to validate.
 */
function reattribute(state: SubmissionContext, message: Message): Message {
	if (message.proofCheck === 'passed' || message.alternatives.size === 0) return message;
	const current = state.partitions.get(message.submission.work);
	if (!isRefuted(message) && current !== undefined && manifestOf(state, current) !== null) return message;
	for (const [author, statement] of message.alternatives) {
		const { body } = statement.envelope;
		const partition = state.partitions.get(body.work);
		if (partition === undefined || message.refuted.has(body.work)) {
			message.alternatives.delete(author);
			continue;
		}
		if (manifestOf(state, partition) === null) continue;
		// The two attributions change places, because the current one may only lack its manifest.
		message.alternatives.delete(author);
		const { statement: before } = message;
		if (before?.envelope.kind === 'sub')
			message.alternatives.set(before.envelope.from, { ...before, envelope: before.envelope });
		const proofCheck = bestResult(state, partition)?.hash === message.hash ? 'passed' : 'unchecked';
		const updated: Message = { ...message, submission: body, statement, proofCheck, status: PENDING };
		state.messages.set(body.cid, updated);
		acceptIfValid(state, body.cid, updated);
		return updated;
	}
	return message;
}
