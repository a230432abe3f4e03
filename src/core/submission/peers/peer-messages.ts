/**
 * Receives the proof messages that other submitters publish. It makes the checks that need no cryptography, and leaves
 * the signature and the proof to validate.ts.
 *
 * Invariant: a peer's message enters the table only if that peer is a submitter of the miner, and the message's sender,
 * receiver, method and parameters fit the partition.
 *
 * Example: beta publishes a message for partition 0 whose parameters name partition 1. It is refused, and
 * `bad-submission` names beta. A message from another address is refused too, but raises no alarm, because beta may
 * have another roster version.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { minerMethod } from '../../../codec/chain/miner-params.ts';
import type { Submission } from '../../../codec/mesh/submission.ts';
import { shortHash } from '../../../codec/mesh/work-id.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { PROOF_BYTES } from '../../../domain/proofs/proof.ts';
import { type Partition, raisePartitionAlarm } from '../../deadlines/index.ts';
import { hasRole, senderOf } from '../../membership/index.ts';
import { ignore, logDecision, type StatementOf } from '../../runtime/index.ts';
import { addMessage, awaitsValidation } from '../messages.ts';
import { noteOtherSender } from '../schedule/sender-change.ts';
import type { Message, SubmissionContext, Uses } from '../state.ts';
import { unacceptedMessages } from './validate.ts';

/** Handles a proof's message published by a peer. */
export function onSubmission(state: SubmissionContext, statement: StatementOf<'sub'>): void {
	const { from, body } = statement.envelope;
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

/** The first field of the message that does not match the partition, or null. */
export function findMismatch(state: Uses<'roster'>, { item }: Partition, { signed, call }: Submission): string | null {
	const { message } = signed;
	if (item.kind !== 'post') return 'dry-run';
	if (message.from !== senderOf(state, item.miner)) return 'sender';
	if (message.to !== minerAddress(item.miner)) return 'receiver';
	if (message.method !== minerMethod.submitWindowedPoSt || call.kind !== 'submit-post') return 'method';
	if (message.value !== 0n) return 'value';
	const { params } = call;
	if (params.deadline !== item.deadline || params.partition !== item.partition) return 'partition';
	if (params.proofType !== item.proofType) return 'proof-type';
	if (params.proof.length !== PROOF_BYTES) return 'proof-length';
	if (params.commitEpoch < item.challenge || params.commitEpoch >= item.close) return 'commit-epoch';
	if (params.skipped.size >= item.sectorCount) return 'skips';
	return null;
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
	statement: StatementOf<'sub'>,
): void {
	const isDecided = message.proofCheck === 'passed' || message.refuted.has(body.work);
	if (isDecided || findMismatch(state, partition, body) !== null) {
		ignore(state, 'submission-known-otherwise');
		return;
	}
	message.alternatives.set(statement.envelope.from, statement);
	state.dirty = true;
}
