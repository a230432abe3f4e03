/** The SUB body is a work id and a signed chain message. The other fields are derived from the message. */
import { type CidText, type Epoch, epoch, type WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { MinerCall, SignedMessage } from '../../domain/message.ts';
import { equalBytes } from '../cbor.ts';
import { decodeSignedMessage, encodeSignedMessage, signedMessageCid } from '../chain/message.ts';
import { decodeMinerCall, encodeMinerCall } from '../chain/miner-params.ts';
import { encodeMeshBitfield } from '../chain/rle-plus.ts';
import { type Extension, extensionData } from './extension.ts';
import * as wire from './wire.ts';

const PREFIX = 'submission/';

const SENT = wire.tuple({
	work: wire.work,
	/** The canonical signed message. */
	bytes: wire.bytes(1, limits.submissionBytes),
});

/** SUB: a signed chain message, shared before it is pushed so that any member can push it again. */
export interface Submission extends wire.Value<typeof SENT> {
	/** This field and the following ones are decoded from `bytes`. */
	readonly cid: CidText;
	readonly signed: SignedMessage;
	readonly call: MinerCall;
}

export const SUBMISSION = wire.convert(
	SENT,
	({ work, bytes }) => submissionOf(work, decodeSignedMessage(bytes)),
	(submission) => submission,
);
const DATA = extensionData('submission', SUBMISSION);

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

/** True if the chain cannot decode the parameters. A store of release 0.1 or 0.2 may hold such a message. */
export function isMisencoded({ signed, call }: Submission): boolean {
	return !equalBytes(encodeMinerCall(call).params, signed.message.params);
}

/**
 * Returns the extension that carries a proof's message instead of a SUB, or null if a SUB will do.
 *
 * A SUB carries only a message whose skipped sectors have the same bytes in the chain's form and in the mesh form
 * (rle-plus.ts). The two differ only if the mesh form ends in a zero byte.
 */
export function submissionExtension(submission: Submission, close: Epoch): Extension | null {
	const { work, call } = submission;
	if (call.kind !== 'submit-post' || encodeMeshBitfield(call.params.skipped).at(-1) !== 0) return null;
	if (isMisencoded(submission)) return null;
	const expires = epoch(close + limits.announcementGraceEpochs);
	return { key: `${PREFIX}${work}`, expires, data: DATA.encode(submission) };
}

/** Returns null for malformed data and for other extension types. */
export function readSubmissionExtension({ key, data }: Extension): Submission | null {
	return key.startsWith(PREFIX) ? DATA.decode(data) : null;
}
