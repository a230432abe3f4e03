/** Which of several full nodes gets the message of a borrowed key. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LotusChain } from '../../../../../src/io/chain/lotus-chain.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { result, scriptedNode } from '../../../../support/scripted-node.ts';

const GAS = { gasLimit: 1, gasFeeCap: 1n, gasPremium: 1n };
const MESSAGE = { from: 'f0100', to: 'f01000', nonce: 0, value: 0n, method: 5, params: new Uint8Array(), ...GAS };

const CASES = [
	{ name: 'the first full node with the key', wallets: ['down', 'empty', 'key', 'key'], chosen: 2 },
	{ name: 'a lender, although another has the key too', wallets: ['key', 'key'], lenders: [1], chosen: 1 },
	{ name: 'the first lender, if none answers', wallets: ['key', 'down', 'down'], lenders: [1, 2], chosen: 1 },
];

/** It fails every push, so that a repeat on another full node would show. */
function fullNode(wallet: string) {
	return scriptedNode({
		call: (request) =>
			request.method === 'WalletHas' && wallet !== 'down'
				? result(request, wallet === 'key')
				: { status: 503, body: '' },
	});
}

for (const { name, wallets, lenders, chosen } of CASES) {
	test(`a message without a nonce goes only to ${name}`, async (t) => {
		const nodes = await Promise.all(wallets.map(fullNode));
		const chain = new LotusChain(
			{ clock: new ManualClock(), log: memoryLog(), metrics: memoryMetrics() },
			{ endpoints: nodes.map(({ url }) => ({ url })), lendersOf: () => lenders?.map((index) => nodes[index].url) },
		);
		t.after(() => Promise.all([chain, ...nodes].map((one) => one.close())));
		await assert.rejects(chain.pushMessage(MESSAGE));
		const pushedTo = nodes.flatMap(({ requests }, index) =>
			requests.filter(({ method }) => method === 'MpoolPushMessage').map(() => index),
		);
		assert.deepEqual(pushedTo, [chosen]);
	});
}
