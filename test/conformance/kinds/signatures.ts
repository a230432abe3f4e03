/** The key file wallet signs and the libraries verify. The libraries sign and the worker verifies. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseAddress } from '../../../src/codec/chain/address.ts';
import { messageToJson, signedMessageFromJson } from '../../../src/codec/chain/lotus-json.ts';
import { encodeSignedMessage, signedMessageCid, signingBytes } from '../../../src/codec/chain/message.ts';
import { exportedKey, type KeyType, keyFromSeed } from '../../../src/devnet/keys.ts';
import type { SignedMessage } from '../../../src/domain/chain/message.ts';
import { attoFil } from '../../../src/domain/ids.ts';
import { KeyFileWallet } from '../../../src/io/chain/wallets/key-file-wallet.ts';
import type { Kind } from '../kind.ts';
import { hex, someAmount, someCall, someInteger, someMiner } from '../shapes.ts';
import type { UpstreamMessage } from '../upstream.ts';
import { upstreamCall } from './params.ts';

export function signatureOf(type: KeyType): Kind {
	return async (random, { upstream, verifier, folder }) => {
		const key = keyFromSeed(String(random.next()), 'sender', type);
		const path = join(folder, 'key');
		await writeFile(path, exportedKey(key), { mode: 0o600 });
		const miner = someMiner(random);
		const miners = new Map([[miner, { sender: key.address }]]);
		const wallet = await KeyFileWallet.open([path], { miners, maxFee: attoFil(1n << 128n) });
		const call = someCall(random, random.pick(['submit-post', 'declare-recovered']));
		const feeCap = someAmount(random);
		const gas = { limit: 1 + someInteger(random, 33), feeCap, premium: attoFil(feeCap / 3n) };
		const signed = await wallet.sign(miner, call, someInteger(random, 26), gas);

		const read = await upstream.ask<{ cid: string; call: unknown }>(
			'inspect-message',
			hex(encodeSignedMessage(signed)),
		);
		assert.deepEqual([read.cid, read.call], [signedMessageCid(signed), upstreamCall(call)]);

		const verify = async ({ message, signatureType, signature }: SignedMessage): Promise<boolean> => {
			const { payload } = parseAddress(message.from);
			return (await verifier.verifySignature(signatureType, payload, signingBytes(message), signature)).ok;
		};
		const signing = { type: key.signatureType, key: hex(key.privateKey), message: messageToJson(signed.message) };
		const theirs = signedMessageFromJson((await upstream.ask<UpstreamMessage>('sign-message', signing)).json);
		// Both schemes are deterministic.
		assert.deepEqual(theirs, signed);
		assert(await verify(theirs), 'the worker refuses a valid signature');

		const at = random.pick([0, signed.signature.length - 1, random.between(0, signed.signature.length - 1)]);
		const bit = 1 << random.between(0, 7);
		const forged = random.pick([
			{ ...signed, signature: signed.signature.map((byte, i) => (i === at ? byte ^ bit : byte)) },
			{ ...signed, message: { ...signed.message, nonce: signed.message.nonce + 1 } },
		]);
		const answer = await upstream.answer('inspect-message', hex(encodeSignedMessage(forged)));
		assert.equal(await verify(forged), 'value' in answer);
	};
}
