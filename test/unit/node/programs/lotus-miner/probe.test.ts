import assert from 'node:assert/strict';
import { test } from 'node:test';
import { probeLotus } from '../../../../../src/node/programs/lotus-miner/probe.ts';

function probeWith(session) {
	const reply = (fields) => ({ status: 200, body: JSON.stringify({ jsonrpc: '2.0', id: 1, ...fields }) });
	const post = async ({ json }) => {
		const call = JSON.stringify(json);
		if (call.includes('Session')) return session(reply);
		return reply({ result: call.includes('ActorAddress') ? 'f01000' : 2048 });
	};
	return probeLotus({ href: 'http://miner/rpc/v0', label: 'miner' }, { post }, new AbortController().signal);
}

test('a lotus-miner whose proxy refuses Session is up, and has no session', async () => {
	for (const refusal of [
		() => ({ status: 403, body: 'Forbidden' }),
		(reply) => reply({ error: { code: -32601, message: 'method not found' } }),
		(reply) => reply({ error: { code: 1, message: 'not allowed' } }),
	])
		assert.deepEqual(await probeWith(refusal), { miners: [1000], session: undefined, hasFullNode: true });
});

test('a lotus-miner that dies during the probe is down', async () => {
	const reset = () => Promise.reject(new Error('socket hang up'));
	await assert.rejects(probeWith(reset), { code: 'adapter-unreachable' });
});
