/** Requests through one node that has no full node: a damaged sector, and the ways to stop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROOF_BYTES } from '../../../../../src/domain/proofs/proof.ts';
import { claimsOf, TIMING, windowRequest } from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;

test('a node without a full node reports only damaged sectors, and finishes its requests before it stops', async (t) => {
	using world = await World.create({
		...TIMING,
		proveMs: 20_000,
		machines: [{ name: 'solo', roles: ['prover', 'storage'], disks: { '/disk': { [MINER]: [0, 1] } } }],
		miners: [{ id: MINER, mode: 'shadow', deadlines: { 1: [0, 1] } }],
	});
	const node = world.machine('solo');
	let count = 0;
	const nextRequest = () => windowRequest(MINER, [0, 1], `0${++count}`.repeat(32));
	/** It does not run the clock. */
	const send = async (request) => {
		const { body } = await node.send('POST', '/window-post', Buffer.from(JSON.stringify(request)));
		return JSON.parse(Buffer.from(body as Uint8Array).toString());
	};
	const ways = {
		SIGTERM: () => node.terminate(),
		'a drain': async () => assert.deepEqual(await node.post('/drain'), { proofs: 1, requests: 2 }),
	};

	for (const [name, stop] of Object.entries(ways)) {
		await t.test(`${name} refuses new requests, and finishes a running and a queued one`, async () => {
			await node.start();
			const proofs = Promise.all([send(nextRequest()), send(nextRequest())]);
			const isOpen = ({ kind, why }) => kind === 'request' && why === 'own';
			await world.until('both requests are open', async () => (await claimsOf(node)).filter(isOpen).length === 2);
			await world.epochs(1);
			await stop();
			await assert.rejects(node.post('/window-post', nextRequest()), { code: 'node-stopped' });
			for (const { proof } of await world.time.during(proofs))
				assert.equal(Buffer.from(proof, 'base64').length, PROOF_BYTES);
			await world.until('the node stops', () => !node.isRunning, 10);
			assert.equal(node.failure, undefined);
		});
	}

	await t.test('a damaged sector that its holder still lists is reported', async () => {
		await node.start();
		node.disks[0].write(MINER, [1], 'corrupt');
		assert.deepEqual(await node.post('/window-post', nextRequest()), { proof: null, skipped: [1] });
	});
});
