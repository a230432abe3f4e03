/** Requests through one node that has no full node: a damaged sector, and the ways to stop. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { withoutSender } from '../../src/domain/roster.ts';
import { cli } from '../support/cli.ts';
import { MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';

const MINER = 1100;

test('a node without a full node reports only damaged sectors, and finishes its requests before it stops', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1] } }]);
	const { cluster } = bench;
	const path = await bench.storage('solo', { [MINER]: [0, 1] });
	const config = { ...bench.standInConfig(), storage: { paths: [path] } };
	const solo = { name: 'solo', example: 'prover', roles: ['prover', 'storage'], slots: 1, config };
	await bench.createMesh({ ...bench.mesh([solo]), miners: [withoutSender(MINER)] });
	const node = cluster.node('solo');
	const sectors = bench.sealedOf(MINER).sectors.map(({ number, commR }) => ({ number, commR }));
	let count = 0;
	const prove = () => {
		const request = { miner: MINER, proofType: 10, randomness: `0${++count}`.repeat(32), sectors };
		return node.control.post('/window-post', request, PATIENCE_MS);
	};
	const open = (requests) =>
		bench.waitFor('the requests are open', async () => {
			const { claims } = await node.claims();
			return claims.filter(({ kind, why }) => kind === 'request' && why === 'own').length === requests;
		});

	const terminate = () => node.process.kill('SIGTERM');
	const drain = () => cli('stop', '--drain', '--home', node.home.paths.root);
	for (const [name, stop] of Object.entries({ SIGTERM: terminate, 'a drain': drain })) {
		await bench.rule(t, `${name} refuses new requests, and finishes a running and a queued one`, async () => {
			await cluster.startNodes(['solo'], []);
			await bench.holdProofs();
			const proofs = Promise.all([prove(), prove()]);
			await open(2);
			const stopped = stop();
			await bench.waitFor('the node refuses calls', () => refuses(node));
			await bench.releaseProofs();
			for (const { proof } of await proofs) assert.equal(Buffer.from(proof, 'base64').length, 192);
			assert.equal((await node.process.exited).code, 0);
			await stopped;
		});
	}

	await cluster.startNodes(['solo'], []);
	await bench.rule(t, 'a damaged sector that its holder still lists is reported', async () => {
		await writeFile(join(path, 'sealed', `s-t0${MINER}-1`), Buffer.alloc(2048, 1));
		assert.deepEqual(await prove(), { proof: null, skipped: [1] });
		sectors.pop();
	});

	await bench.rule(t, 'a second signal stops the node while a request is open', async () => {
		await bench.holdProofs();
		const failed = assert.rejects(prove());
		await open(1);
		terminate();
		await bench.waitFor('the node refuses calls', () => refuses(node));
		terminate();
		assert.equal((await node.process.exited).code, 0);
		await failed;
	});
	bench.finish();
});

/** A running node refuses this request for its miner instead. */
function refuses(node) {
	const sectors = [{ number: 0, commR: '01'.repeat(32) }];
	return node.control.post('/window-post', { miner: 7, proofType: 10, randomness: '00'.repeat(32), sectors }).then(
		() => false,
		({ code }) => code === 'node-stopped',
	);
}
