/** The SUB body is a work id and a signed chain message. The other fields are derived from the message. */
import type { Extension } from '../domain/envelope.ts';
import { isPosterError } from '../domain/errors.ts';
import { type Epoch, epoch, type WorkId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { SignedMessage } from '../domain/message.ts';
import type { Submission } from '../domain/submission.ts';
import { cborBytes, cborTuple, decodeCbor, encodeCbor, equalBytes } from './cbor.ts';
import { cborWorkId, hexBytes } from './mesh-cbor.ts';
import { decodeSignedMessage, encodeSignedMessage, signedMessageCid } from './message.ts';
import { decodeMinerCall, encodeMinerCall } from './miner-params.ts';
import { encodeMeshBitfield } from './rle-plus.ts';

const PREFIX = 'submission/';

export function submissionTuple({ work, bytes }: Submission): readonly unknown[] {
	return [hexBytes(work), bytes];
}

export function readSubmission(value: unknown): Submission {
	const [work, bytes] = cborTuple(value, 2, 'submission');
	const signed = cborBytes(bytes, 1, limits.submissionBytes, 'signed message');
	return submissionOf(cborWorkId(work, 'work id'), decodeSignedMessage(signed));
}

/** Throws `bad-params` unless the message is a call that poster-node sends. */
export function submissionOf(work: WorkId, signed: SignedMessage): Submission {
	return {
		work,
		bytes: encodeSignedMessage(signed),
		cid: signedMessageCid(signed),
		signed,
		call: decodeMinerCall(signed.message.method, signed.message.params),
	};
}

/** True if the chain cannot decode the parameters. Releases 0.1 and 0.2 signed such messages. */
export function isMisencoded({ signed, call }: Submission): boolean {
	return !equalBytes(encodeMinerCall(call).params, signed.message.params);
}

/**
 * Returns the extension that carries a proof's message instead of a SUB, or null if a SUB will do. Releases 0.1 and 0.2
 * ban the sender of a SUB whose skipped sectors are not in the mesh form.
 */
export function submissionExtension(submission: Submission, close: Epoch): Extension | null {
	const { work, call } = submission;
	if (call.kind !== 'submit-post' || encodeMeshBitfield(call.params.skipped).at(-1) !== 0) return null;
	if (isMisencoded(submission)) return null;
	const expires = epoch(close + limits.announcementGraceEpochs);
	return { key: `${PREFIX}${work}`, expires, data: encodeCbor(submissionTuple(submission)) };
}

/** Returns null for malformed data and for other extension types. */
export function readSubmissionExtension({ key, data }: Extension): Submission | null {
	if (!key.startsWith(PREFIX)) return null;
	try {
		return readSubmission(decodeCbor(data, limits.extensionBytes, key));
	} catch (error) {
		if (isPosterError(error)) return null;
		throw error;
	}
}
