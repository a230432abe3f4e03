/** libp2p ages its peer store by the wall clock, so these tests move `Date` and leave the timers alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorId } from '../../src/domain/ids.ts';
import { connectAll, createNode, stopAll } from '../support/libp2p-nodes.ts';
import { until } from '../support/until.ts';

const HOUR_MS = 3_600_000;

test('a node that joins a mesh after seven hours learns the addresses of all members and finds sector holders', async (t) => {
	const miner = actorId(1000);
	const [hub, holder] = await Promise.all([createNode(1), createNode(2)]);
	const nodes = [hub, holder];
	t.after(() => stopAll(nodes));
	const findsHolder = async ({ directory }: typeof hub) => (await directory.find(miner, 2_000)).includes(holder.id);
	await connectAll(nodes);
	holder.directory.provide(miner, true);
	await until('the record is published', () => findsHolder(hub), 60_000, 200);

	const { now } = Date;
	t.mock.method(Date, 'now', () => now() + 7 * HOUR_MS);
	const late = await createNode(3, { bootstrap: [...hub.mesh.addresses()] });
	nodes.push(late);
	const members = nodes.map(({ id }) => ({ id, addresses: [] }));
	// The holder does not know the new member yet, so only the hub can answer for it.
	hub.mesh.setMembers(members);
	await late.start();
	late.mesh.setMembers(members);
	late.directory.setPeers([{ id: hub.id, incarnation: 1 }]);
	await until('the hub returns the provider record', () => findsHolder(late), 60_000, 200);
	holder.mesh.setMembers(members);
	await until('the new member connects to the holder', () => late.mesh.peers().includes(holder.id));
	assert.deepEqual(hub.disconnected, []);
});
