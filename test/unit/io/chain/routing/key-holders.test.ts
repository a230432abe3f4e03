/** Which of several full nodes gets the message of a borrowed key. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { result } from '../../../../support/scripted-node.ts';
import { openChain, startNodes } from '../client.ts';

const GAS = { gasLimit: 1, gasFeeCap: 1n, gasPremium: 1n };
const MESSAGE = { from: 'f0100', to: 'f01000', nonce: 0, value: 0n, method: 5, params: new Uint8Array(), ...GAS };

const CASES = [
	{ name: 'the first full node with the key', wallets: ['down', 'empty', 'key', 'key'], chosen: 2 },
	{ name: 'a lender, although another has the key too', wallets: ['key', 'key'], lenders: [1], chosen: 1 },
	{ name: 'the first lender, if none answers', wallets: ['key', 'down', 'down'], lenders: [1, 2], chosen: 1 },
];

/** It fails every push, so that a repeat on another full node would show. */
const fullNode = (wallet: string) => ({
	call: (request) =>
		request.method === 'WalletHas' && wallet !== 'down' ? result(request, wallet === 'key') : { status: 503, body: '' },
});

for (const { name, wallets, lenders, chosen } of CASES) {
	test(`a message without a nonce goes only to ${name}`, async (t) => {
		const nodes = await startNodes(t, ...wallets.map(fullNode));
		const endpoints = nodes.map(({ url }) => ({ url }));
		const lendersOf = () => lenders?.map((index) => nodes[index].url);
		const chain = openChain(t, { endpoints, lendersOf }, { clock: new ManualClock() });
		await assert.rejects(chain.pushMessage(MESSAGE));
		const pushedTo = nodes.flatMap(({ requests }, index) =>
			requests.filter(({ method }) => method === 'MpoolPushMessage').map(() => index),
		);
		assert.deepEqual(pushedTo, [chosen]);
	});
}
