import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorId } from '../../src/domain/ids.ts';
import { createNode, stopAll } from '../support/libp2p-nodes.ts';
import { until } from '../support/until.ts';

/** More than the 20 providers at which kad-dht ends a lookup. */
const HOLDERS = 22;
const PATIENCE_MS = 240_000;

test('one DHT lookup finds all holders of sectors that span 1,000 blocks and more than 20 nodes', async (t) => {
	const miner = actorId(1000);
	const [hub, seeker] = [await createNode(1), await createNode(2)];
	const holders = await Promise.all(Array.from({ length: HOLDERS }, (_, i) => createNode(i + 3)));
	const nodes = [hub, seeker, ...holders];
	t.after(() => stopAll(nodes));
	for (const node of nodes) await node.start();
	// A star keeps the test cheap. The hub stores every record, and the seeker has to ask it.
	hub.mesh.setMembers(nodes.map(({ id }) => ({ id, addresses: [] })));
	for (const { id, mesh } of [seeker, ...holders]) {
		mesh.setMembers([
			{ id, addresses: [] },
			{ id: hub.id, addresses: hub.mesh.addresses() },
		]);
		await until('the node is connected', () => mesh.peers().length === 1, PATIENCE_MS);
	}
	const blocks = Array.from({ length: 1_000 }, (_, block) => block);
	// Holders publish one at a time, because 1,000 concurrent provides would overload a single process.
	for (const [i, { directory, metrics }] of holders.entries()) {
		directory.provide(
			miner,
			blocks.filter((block) => block % HOLDERS === i),
		);
		await until('the first key is published', () => metrics.total('poster_directory_provided_total') > 0, PATIENCE_MS);
		// Stops further provides. The hub keeps its records.
		directory.provide(miner, []);
	}
	for (const { directory } of [hub, seeker]) {
		const find = () => directory.find(miner, PATIENCE_MS);
		await until('all holders are found', async () => (await find()).length >= HOLDERS, PATIENCE_MS, 500);
		assert.deepEqual(new Set(await find()), new Set(holders.map(({ id }) => id)));
	}
});
