/** The `check-message` effect: verifies the signature of a peer's message. It needs no full node. */

import { parseAddress } from '../../../codec/chain/address.ts';
import { signingBytes } from '../../../codec/chain/message.ts';
import type { EffectOf, Event } from '../../../core/api.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { Verifier } from '../../../ports/verifier.ts';

export async function checkMessage(
	verifier: Verifier,
	{ cid, signed }: EffectOf<'check-message'>,
	enqueue: (event: Event) => void,
): Promise<void> {
	const { message, signatureType, signature } = signed;
	try {
		const from = parseAddress(message.from);
		const bytes = signingBytes(message);
		const { ok } = await verifier.verifySignature(signatureType, from.payload, bytes, signature);
		enqueue({ type: 'message-checked', cid, verdict: ok ? 'good' : 'bad' });
	} catch (error) {
		if (!isPosterError(error)) throw error;
		const verdict = error.code === 'bad-address' ? 'bad' : 'unavailable';
		enqueue({ type: 'message-checked', cid, verdict });
	}
}
