import assert from 'node:assert/strict';
import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { SignedMessage } from '../../../../../src/domain/chain/message.ts';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { actorId, attoFil } from '../../../../../src/domain/ids.ts';
import { KeyFileWallet } from '../../../../../src/io/chain/wallets/key-file-wallet.ts';
import { RemoteWallet } from '../../../../../src/io/chain/wallets/remote-wallet.ts';
import { postCall } from '../../../../compliance/wallet.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { verifySignature } from '../../../../support/verify-signature.ts';
import { walletAnswers } from '../../../../support/wallet-answers.ts';
import { lotusKeys } from '../../../../vectors/lotus-keys.ts';
import { openChain, startNodes } from '../client.ts';

const miner = actorId(1001);
const gas = { limit: 1_000_000, feeCap: attoFil(100n), premium: attoFil(50n) };
const optionsFor = (sender: string) => ({ miners: new Map([[miner, { sender }]]), maxFee: attoFil(10n ** 18n) });
const folder = temporaryFolder('poster-keys-');

test('a remotely signed message must be unchanged and have a valid signature', async (t) => {
	const { address: sender } = lotusKeys.secp256k1;
	const changes: Record<string, (signed: SignedMessage) => SignedMessage> = {
		'another nonce': (signed) => ({ ...signed, message: { ...signed.message, nonce: 8 } }),
		'another receiver': (signed) => ({ ...signed, message: { ...signed.message, to: 'f01002' } }),
		'other parameters': (signed) => ({ ...signed, message: { ...signed.message, params: Uint8Array.of(0x80) } }),
		'another signature': (signed) => ({ ...signed, signature: new Uint8Array(65).fill(1) }),
		'the signature of the other kind': (signed) => ({ ...signed, signatureType: 2, signature: new Uint8Array(96) }),
	};
	for (const [change, tamper] of Object.entries(changes)) {
		await t.test(change, async (t) => {
			const [node] = await startNodes(t, { call: walletAnswers(tamper) });
			const chain = openChain(t, { endpoints: [{ url: node.url }] });
			const wallet = new RemoteWallet({ chain, verifier: { verifySignature } }, optionsFor(sender));
			await assert.rejects(wallet.sign(miner, postCall, 7, gas), (error) => isPosterError(error, 'chain-bad-answer'));
		});
	}
});

test('checkKey reports a missing key', async () => {
	const chain = {
		walletHas: async (address: string) => address === 'nobody',
		walletSignMessage: () => Promise.reject(),
	};
	const wallet = new RemoteWallet({ chain, verifier: { verifySignature } }, optionsFor(lotusKeys.bls.address));
	await assert.rejects(wallet.checkKey(miner), (error) => isPosterError(error, 'wallet-no-key'));
});

test('a key file that others can read is refused with a chmod hint', async () => {
	const { address, keyFile } = lotusKeys.bls;
	const path = join(folder, 'open');
	await writeFile(path, keyFile);
	for (const mode of [0o644, 0o640, 0o604, 0o660, 0o610]) {
		await chmod(path, mode);
		await assert.rejects(
			KeyFileWallet.open([path], optionsFor(address)),
			(error) => isPosterError(error, 'wallet-key-mode') && error.advice === `chmod 600 ${path}`,
			mode.toString(8),
		);
	}
	await chmod(path, 0o400);
	await KeyFileWallet.open([path], optionsFor(address));
});

test('the error for a malformed key file does not quote its content', async () => {
	const { address, keyFile } = lotusKeys.bls;
	const json = JSON.parse(Buffer.from(keyFile, 'hex').toString());
	const hex = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('hex');
	const contents: Record<string, string> = {
		empty: '',
		'not hex': Buffer.from(keyFile, 'hex').toString(),
		'not JSON': 'abcdef',
		'another type': hex({ ...json, Type: 'delegated' }),
		'short key': hex({ ...json, PrivateKey: json.PrivateKey.slice(0, 40) }),
		'zero key': hex({ ...json, PrivateKey: Buffer.alloc(32).toString('base64') }),
		'no key': hex({ Type: 'bls' }),
		'too long': '00'.repeat(20_000),
	};
	for (const [what, content] of Object.entries(contents)) {
		const path = join(folder, what);
		await writeFile(path, content, { mode: 0o600 });
		await assert.rejects(
			KeyFileWallet.open([path], optionsFor(address)),
			(error) =>
				isPosterError(error, 'wallet-key-file') &&
				!`${error.message} ${error.advice} ${String(error.cause)}`.includes(json.PrivateKey.slice(0, 8)),
			what,
		);
	}
	await assert.rejects(KeyFileWallet.open([join(folder, 'missing')], optionsFor(address)), (error) =>
		isPosterError(error, 'wallet-key-file'),
	);
});

test('each key file signs for its own sender', async () => {
	const paths: string[] = [];
	const miners = new Map<ReturnType<typeof actorId>, { sender: string }>();
	for (const [i, [type, { address, keyFile }]] of Object.entries(lotusKeys).entries()) {
		paths.push(join(folder, type));
		await writeFile(join(folder, type), keyFile, { mode: 0o600 });
		miners.set(actorId(1001 + i), { sender: address });
	}
	const wallet = await KeyFileWallet.open(paths, { miners, maxFee: attoFil(10n ** 18n) });
	for (const [id, { sender }] of miners) {
		assert.equal((await wallet.sign(id, postCall, 0, gas)).message.from, sender);
	}
});
