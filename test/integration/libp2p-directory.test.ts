import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorId } from '../../src/domain/ids.ts';
import { connectAll, createNode, stopAll } from '../support/libp2p-nodes.ts';
import { until } from '../support/until.ts';

/** More than the 20 providers at which kad-dht ends its own lookups. */
const HOLDERS = 22;
const PATIENCE_MS = 240_000;
const miner = actorId(1000);

const finds = (node, holder, of = miner) =>
	until(
		'the holder is found',
		async () => (await node.directory.find(of, PATIENCE_MS)).includes(holder.id),
		PATIENCE_MS,
		100,
	);

test('one lookup finds more than 20 holders, at a keeper to which no node is connected', async (t) => {
	const [keeper, seeker, ...holders] = await Promise.all(
		Array.from({ length: HOLDERS + 2 }, (_, i) => createNode(i + 1)),
	);
	const nodes = [keeper, seeker, ...holders];
	t.after(() => stopAll(nodes));
	await keeper.start();
	keeper.mesh.setMembers(nodes.map(({ id }) => ({ id, addresses: [], link: 'on-demand' })));
	const start = async (node) => {
		await node.start();
		node.mesh.setMembers([{ id: keeper.id, addresses: keeper.mesh.addresses(), link: 'on-demand' }]);
		node.directory.setPeers([{ id: keeper.id, incarnation: 1 }]);
	};
	// One holder runs at a time, because all of them would overload a slow machine.
	for (const holder of holders) {
		await start(holder);
		holder.directory.provide(miner, true);
		await finds(keeper, holder);
		await holder.stop();
	}
	await start(seeker);
	assert.deepEqual(seeker.mesh.peers(), []);
	assert.deepEqual(new Set(await seeker.directory.find(miner, PATIENCE_MS)), new Set(holders.map(({ id }) => id)));
});

test('a holder is found although most members have turned the DHT off', async (t) => {
	const nodes = await Promise.all([1, 2, 3, 4, 5, 6].map((seed) => createNode(seed, { dht: seed <= 2 })));
	t.after(() => stopAll(nodes));
	await connectAll(nodes);
	const [holder, seeker] = nodes;
	// The three closest members of some of these keys all have it off.
	for (const id of [1000, 1001, 1002, 1003, 1004, 1005].map(actorId)) {
		holder.directory.provide(id, true);
		await finds(seeker, holder, id);
	}
	assert.equal(holder.metrics.total('poster_directory_failures_total', { operation: 'provide' }), 4, 'one each');
});
