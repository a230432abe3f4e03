/** What became of a partition, for the history. This is much cheaper than a view. */

import type { CidText, NodeId } from '../../domain/ids.ts';
import { type DeadlinesState, isRejected, type Partition } from '../deadlines/index.ts';
import type { MembershipState } from '../membership/index.ts';
import { bestResult, type ProofsState } from '../proofs/index.ts';
import { inspect, type Runtime } from '../runtime/index.ts';
import { includedAt, isDead, isMissed, messagesFor, type SubmissionState } from '../submission/index.ts';

type OutcomeContext = Runtime &
	Pick<MembershipState, 'roster'> &
	Pick<DeadlinesState, 'partitions'> &
	Pick<ProofsState, 'results'> &
	Pick<SubmissionState, 'submissions' | 'messages'>;

export interface Outcome {
	readonly posted: boolean;
	readonly missed: boolean;
	/** The partition is no longer due in this form, as after a reorg. */
	readonly rejected: boolean;
	readonly result: { readonly prover: NodeId; readonly proveMs: number; readonly skipped: number } | null;
	/** The included message, or else any valid one. */
	readonly message: {
		readonly cid: CidText;
		readonly signer: NodeId | null;
		readonly skipped: number;
		readonly includedAt: number | null;
		readonly confirmed: boolean;
		/** The first view in which its nonce was used, by this message or another. */
		readonly passedEpoch: number | null;
	} | null;
	/** No message of the mesh can have proven it: there is none, or the chain has refused them. */
	readonly isUnsent: boolean;
}

export function outcomeOf(state: OutcomeContext, now: number, partition: Partition): Outcome {
	return inspect(state, now, () => {
		const best = bestResult(state, partition);
		const messages = messagesFor(state, partition).filter(({ signatureCheck }) => signatureCheck === 'passed');
		const message = messages.find((each) => includedAt(each) !== null) ?? messages[0] ?? null;
		return {
			posted: partition.posted,
			missed: isMissed(state, partition),
			rejected: isRejected(state, partition),
			result: best && {
				prover: best.statement.envelope.from,
				proveMs: best.result.proveMs,
				skipped: best.result.skipped.size,
			},
			message: message && {
				cid: message.submission.cid,
				signer: message.statement?.envelope.from ?? null,
				skipped: message.submission.call.kind === 'submit-post' ? message.submission.call.params.skipped.size : 0,
				includedAt: includedAt(message),
				confirmed: message.status.name === 'confirmed',
				passedEpoch: message.passedEpoch,
			},
			isUnsent: message === null || (messages.every(isDead) && messages.some(({ status }) => status.name === 'failed')),
		};
	});
}
