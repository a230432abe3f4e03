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
	const hub = await createNode(1);
	const seeker = await createNode(2);
	const holders = await Promise.all(Array.from({ length: HOLDERS }, (_, i) => createNode(i + 3)));
	const nodes = [hub, seeker, ...holders];
	t.after(() => stopAll(nodes));
	await hub.start();
	// The hub stores every record. Only one other node runs at a time, because 24 would overload a slow machine.
	const join = async (node: typeof hub) => {
		await node.start();
		hub.mesh.setMembers([hub, node].map(({ id }) => ({ id, addresses: [] })));
		node.mesh.setMembers([node, hub].map(({ id, mesh }) => ({ id, addresses: mesh.addresses() })));
		await until('the node is connected', () => node.mesh.peers().length === 1, PATIENCE_MS);
	};
	const blocks = Array.from({ length: 1_000 }, (_, block) => block);
	for (const [i, holder] of holders.entries()) {
		await join(holder);
		holder.directory.provide(
			miner,
			blocks.filter((block) => block % HOLDERS === i),
		);
		// A lookup without time reads only the hub's own records.
		await until(
			'the hub has the record',
			async () => (await hub.directory.find(miner, 0)).length > i,
			PATIENCE_MS,
			200,
		);
		await holder.stop();
	}
	await join(seeker);
	await until(
		'the hub answers',
		async () => (await seeker.directory.find(miner, PATIENCE_MS)).length > 0,
		PATIENCE_MS,
		200,
	);
	for (const { directory } of [hub, seeker]) {
		assert.deepEqual(new Set(await directory.find(miner, PATIENCE_MS)), new Set(holders.map(({ id }) => id)));
	}
});
