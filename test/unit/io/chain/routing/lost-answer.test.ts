/** The transport repeats most requests after the reset of a kept connection, although the full node may have run them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startDevnet } from '../../../../../src/devnet/devnet.ts';
import { LotusChain } from '../../../../../src/io/chain/lotus-chain.ts';
import { BENCH_MINER, MINER } from '../../../../support/devnet-bench.ts';
import { TagVerifier } from '../../../../support/fakes/tag-verifier.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { scriptedNode } from '../../../../support/scripted-node.ts';

test('a message without a nonce is sent once, although a proxy drops the connection before the answer', async (t) => {
	const ports = { clock: new ManualClock(), log: memoryLog(), metrics: memoryMetrics(), verifier: new TagVerifier() };
	const devnet = await startDevnet({ miners: [BENCH_MINER], running: false }, ports);
	let pushes = 0;
	const proxy = await scriptedNode({
		async call({ id, method, params }) {
			const body = JSON.stringify({ jsonrpc: '2.0', id, method: `Filecoin.${method}`, params });
			const headers = { authorization: `Bearer ${devnet.tokens.admin}` };
			const response = await fetch(devnet.urls[0], { method: 'POST', headers, body });
			if (method === 'MpoolPushMessage' && ++pushes === 2) proxy.dropConnections();
			return { body: await response.text() };
		},
	});
	const chain = new LotusChain(ports, { endpoints: [{ url: proxy.url }] });
	t.after(() => Promise.all([chain, proxy, devnet].map((one) => one.close())));

	const gas = { gasLimit: 10_000_000, gasFeeCap: 1_000n, gasPremium: 1n };
	const from = devnet.workers.get(MINER).address;
	const transfer = { version: 0, from, to: from, nonce: 0, value: 0n, method: 0, params: new Uint8Array(), ...gas };
	const first = await chain.pushMessage(transfer);
	await assert.rejects(chain.pushMessage(transfer), { code: 'chain-unreachable' });

	assert.equal(pushes, 2);
	assert.equal(await chain.nextNonce(from), first.message.nonce + 2);
});
