/** Finding executed messages: confidence, cancellation, taken nonces and the messages of a block. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chainMethods } from '../../../../src/devnet/rpc/chain-methods.ts';
import { messageMethods } from '../../../../src/devnet/rpc/message-methods.ts';
import { attoFil } from '../../../../src/domain/ids.ts';
import { BENCH_MINER, Bench } from '../../../support/devnet-bench.ts';

async function waiting(confidence: number) {
	const bench = new Bench();
	await bench.mineTo(1);
	const cid = await bench.push(bench.declaration('faults', 1, 0, [4]));
	const gone = new AbortController();
	const caller = { permissions: new Set(['read']), signal: gone.signal };
	const { StateWaitMsg } = messageMethods(bench.node);
	const answer = StateWaitMsg?.call(caller, [cid, confidence, -1, true]) as Promise<{ Height: number }>;
	return { bench, answer, gone, cid, caller };
}

test('the answer comes with the confidence asked for, and names the tipset after the including one', async () => {
	const { bench, answer } = await waiting(2);
	const settled = answer.then(() => true);
	await bench.mineTo(4);
	assert.equal(await Promise.race([settled, Promise.resolve('waits')]), 'waits');
	await bench.mineTo(5);
	assert.equal((await answer).Height, 3);
});

test('a wait ends when its caller disconnects', async () => {
	const { answer, gone } = await waiting(1);
	gone.abort();
	await assert.rejects(answer, { message: 'the caller disconnected' });
});

test('a nonce that another call took ends the wait, and is an error for a search that allows replacements', async () => {
	const { bench, answer, cid, caller } = await waiting(1);
	const taken = /message was replaced: found message with equal nonce .* NOT a valid replacement/;
	const refused = assert.rejects(answer, taken);
	await bench.send({ ...bench.declaration('faults', 1, 0, [5]), nonce: 0, gasPremium: attoFil(200_000n) });
	await bench.mineTo(5);
	await refused;
	const search = async (allowReplaced) =>
		messageMethods(bench.node).StateSearchMsg?.call(caller, [[], cid, -1, allowReplaced]);
	await assert.rejects(search(true), taken);
	assert.equal(await search(false), null);
});

test('a block lists its BLS messages first and without signatures', async () => {
	const bench = new Bench({ miners: [{ ...BENCH_MINER, workerKey: { type: 'bls' } }] });
	const send = (from, premium) =>
		bench.push(bench.message(0, new Uint8Array(), { from, gasPremium: attoFil(premium) }));
	const secp = await send(bench.faucet, 2n);
	const bls = await send(bench.worker, 1n);
	await bench.node.mine();
	const caller = { permissions: new Set(['read']), signal: new AbortController().signal };
	const block = await chainMethods(bench.node).ChainGetBlockMessages?.call(caller, [bench.node.chain.head.cid]);
	assert.deepEqual(block.Cids, [{ '/': bls }, { '/': secp }]);
	assert.deepEqual(
		[block.BlsMessages.map(({ From }) => From), block.SecpkMessages.map(({ Signature }) => Signature.Type)],
		[[bench.worker], [1]],
	);
});
