/** The SUB body is a work id and a signed chain message. The other fields are derived from the message. */

import type { MinerCall, SignedMessage } from '../../domain/chain/message.ts';
import type { CidText, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { equalBytes } from '../cbor.ts';
import { decodeSignedMessage, encodeSignedMessage, signedMessageCid } from '../chain/message.ts';
import { decodeMinerCall, encodeMinerCall } from '../chain/miner-params.ts';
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
 * Up to release 0.15, a store holds a proof's message as an extension if the two forms of its skips differ (rle-plus.ts).
 * Returns null for malformed data and for other extension types.
 */
export function readSubmissionExtension({ key, data }: Extension): Submission | null {
	return key.startsWith(PREFIX) ? DATA.decode(data) : null;
}
