/** SUB: a signed chain message, shared before it is pushed so that any member can push it again. */
import type { CidText, WorkId } from './ids.ts';
import type { MinerCall, SignedMessage } from './message.ts';

/** Only `work` and `bytes`, the canonical signed message, are sent on the wire. */
export interface Submission {
	readonly work: WorkId;
	readonly bytes: Uint8Array;
	/** This field and the following ones are decoded from `bytes`. */
	readonly cid: CidText;
	readonly signed: SignedMessage;
	readonly call: MinerCall;
}
