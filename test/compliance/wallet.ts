/** Compliance tests for the Wallet port. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress } from '../../src/codec/chain/address.ts';
import { signingBytes } from '../../src/codec/chain/message.ts';
import { decodeMinerCall } from '../../src/codec/chain/miner-params.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import type { Gas, PostParams } from '../../src/domain/chain/message.ts';
import { isPosterError } from '../../src/domain/errors.ts';
import { actorId, attoFil, deadlineIndex, epoch, hex32, partitionIndex } from '../../src/domain/ids.ts';
import type { WalletOptions } from '../../src/io/chain/wallets/post-policy.ts';
import type { Wallet } from '../../src/ports/wallet.ts';
import { verifySignature } from '../support/verify-signature.ts';

export interface WalletSubject {
	/** Key address whose key the implementation holds. */
	readonly address: string;
	readonly open: (options: WalletOptions) => Promise<Wallet>;
}

const miner = actorId(1001);
const postParams: PostParams = {
	deadline: deadlineIndex(1),
	partition: partitionIndex(3),
	skipped: Bitfield.of([7]),
	proofType: 10,
	proof: new Uint8Array(192).fill(3),
	commitEpoch: epoch(194),
	commitRandomness: hex32('ab'.repeat(32)),
};
export const postCall = { kind: 'submit-post', params: postParams } as const;
const gas: Gas = { limit: 24_635_541, feeCap: attoFil(101_071n), premium: attoFil(100_017n) };
const fee = attoFil(BigInt(gas.limit) * gas.feeCap);
const refused = (code: string) => (error: unknown) => isPosterError(error, code);

export function walletCompliance(name: string, { address, open }: WalletSubject): void {
	const openFor = (sender: string, maxFee = fee): Promise<Wallet> =>
		open({ miners: new Map([[miner, { sender }]]), maxFee });

	test(`${name}: signs exactly the call that was asked for, and the signature verifies`, async () => {
		const wallet = await openFor(address);
		assert.equal(wallet.sender(miner), address);
		const { message, signatureType, signature } = await wallet.sign(miner, postCall, 42, gas);
		const { method, params, ...rest } = message;
		assert.deepEqual(decodeMinerCall(method, params), { kind: 'submit-post', params: postParams });
		assert.deepEqual(rest, {
			version: 0,
			to: 'f01001',
			from: address,
			nonce: 42,
			value: 0n,
			gasLimit: gas.limit,
			gasFeeCap: gas.feeCap,
			gasPremium: gas.premium,
		});
		const { payload, protocol } = parseAddress(address);
		assert.equal(signatureType, protocol === 3 ? 2 : 1);
		const verdict = await verifySignature(signatureType, payload, signingBytes(message), signature);
		assert.deepEqual(verdict, { ok: true });
	});

	test(`${name}: signing is deterministic, so a restart creates no second message`, async () => {
		const first = await (await openFor(address)).sign(miner, postCall, 1, gas);
		const second = await (await openFor(address)).sign(miner, postCall, 1, gas);
		assert.deepEqual(first, second);
	});

	test(`${name}: accepts the sender with a testnet prefix`, async () => {
		const wallet = await openFor(`t${address.slice(1)}`);
		assert.equal(wallet.sender(miner), address);
		assert.equal((await wallet.sign(miner, postCall, 0, gas)).message.from, address);
	});

	test(`${name}: a miner that is not configured is refused`, async () => {
		const wallet = await openFor(address);
		assert.throws(() => wallet.sender(actorId(1002)), refused('wallet-not-allowed'));
		await assert.rejects(
			wallet.sign(miner, { kind: 'declare-faults', declarations: [] }, 0, gas),
			refused('wallet-not-allowed'),
		);
		await assert.rejects(wallet.sign(actorId(1002), postCall, 0, gas), refused('wallet-not-allowed'));
	});

	test(`${name}: signs up to the maximum fee and no higher`, async () => {
		await (await openFor(address, fee)).sign(miner, postCall, 0, gas);
		const capped = await openFor(address, attoFil(fee - 1n));
		await assert.rejects(capped.sign(miner, postCall, 0, gas), refused('wallet-fee-cap'));
		const odd = { ...gas, premium: attoFil(gas.feeCap + 1n) };
		await assert.rejects((await openFor(address)).sign(miner, postCall, 0, odd), refused('wallet-fee-cap'));
	});

	test(`${name}: reports a missing key in advance and refuses to sign`, async () => {
		await (await openFor(address)).checkKey(miner);
		const wallet = await openFor('f17uoq6tp427uzv7fztkbsnn64iwotfrristwpryy');
		await assert.rejects(wallet.checkKey(miner), refused('wallet-no-key'));
		await assert.rejects(wallet.sign(miner, postCall, 0, gas), refused('wallet-no-key'));
	});

	test(`${name}: a sender by actor id is refused: signatures are checked against key addresses`, async () => {
		const wallet = await openFor('f0103');
		await assert.rejects(wallet.checkKey(miner), refused('wallet-not-allowed'));
		await assert.rejects(wallet.sign(miner, postCall, 0, gas), refused('wallet-not-allowed'));
	});
}
