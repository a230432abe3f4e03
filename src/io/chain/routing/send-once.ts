/**
 * Sends a borrowed key's message with MpoolPushMessage, for which the full node assigns the nonce. A second call would
 * pay for a second message, so a failed one is repeated neither on this full node nor on the next. The submitter looks
 * into the mpool at a later head, and sends again only if the message is not there.
 *
 * That look is too early while the full node still runs a call that we, or a load balancer, have given up. So after a
 * call that hung, we first wait for its end. Lotus and Venus run one push per sender at a time, and refuse a message
 * that has a nonce only when its turn has come (Lotus `node/impl/full/mpool.go`). That refusal shows that the earlier
 * call has ended. Forest does the same from 0.41. An older one refuses at once, so it gives no such proof.
 */
import { randomUUID } from 'node:crypto';
import { messageToJson, signedMessageFromJson } from '../../../codec/chain/lotus-json.ts';
import type { Message, SignedMessage } from '../../../domain/chain/message.ts';
import { expected, type PosterError } from '../../../domain/errors.ts';
import { ask, type ChainRequest } from '../calls/ask.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { isUnreachable } from '../rpc/errors.ts';

/** A call that fails sooner than this did not hang. */
const HUNG_MS = 15_000;

export async function sendOnce(endpoint: RpcEndpoint, message: Message, signal: AbortSignal): Promise<SignedMessage> {
	const { clock, health } = endpoint;
	let startMs = clock.now();
	try {
		return await ask(endpoint, pushOf(message), signal);
	} catch (error) {
		let failure: SignedMessage | PosterError = expected(error);
		while (isUnreachable(failure) && clock.now() - startMs >= HUNG_MS && health.canServe) {
			startMs = clock.now();
			failure = await ask(endpoint, { ...pushOf({ ...message, nonce: 1 }), isMeantToFail: true }, signal).catch(
				expected,
			);
		}
		throw error;
	}
}

function pushOf(message: Message): ChainRequest<SignedMessage> {
	// Without MaxFee, the full node lowers the fee cap to its own default.
	const maxFee = message.gasFeeCap * BigInt(message.gasLimit);
	// A proxy may repeat the request. Lotus recognizes the UUID of a message that it has sent, and returns that message.
	const params = [messageToJson(message), sendSpec(maxFee, randomUUID())];
	return { method: 'MpoolPushMessage', params, read: signedMessageFromJson, isOnce: true };
}

/** Forest requires every field. Lotus takes the zero UUID as none. */
export function sendSpec(maxFee: bigint, uuid = '00000000-0000-0000-0000-000000000000'): unknown {
	return { MaxFee: maxFee.toString(), MsgUuid: uuid, MaximizeFeeCap: false };
}
