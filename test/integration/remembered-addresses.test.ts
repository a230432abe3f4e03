/** A restarted node rejoins its mesh even if every bootstrap address is dead. */
import assert from 'node:assert/strict';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { REMEMBERED_ADDRESSES } from '../../src/io/libp2p/connections/address-book.ts';
import { addressFile } from '../../src/node/base/home/address-file.ts';
import type { MeshMember } from '../../src/ports/mesh.ts';
import type { TestNode } from '../support/libp2p-nodes.ts';
import { createNode, idOf, stopAll } from '../support/libp2p-nodes.ts';
import { hurriedClock } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const root = temporaryFolder('poster-addresses-');

const unlisted = (...nodes: readonly { readonly id: TestNode['id'] }[]): MeshMember[] =>
	nodes.map(({ id }) => ({ id, addresses: [] }));

test('after a restart a node finds members by their remembered addresses when every bootstrap node is dead', async () => {
	const path = join(root, 'known.txt');
	const hub = await createNode(1, { dht: false });
	await hub.start();
	const bootstrap = [...hub.mesh.addresses()];
	const friend = await createNode(2, { dht: false, bootstrap });
	const forgetful = { dht: false, bootstrap };
	const node = await createNode(3, { ...forgetful, addressFile: addressFile(path) }, hurriedClock);
	const living = [hub, friend, node];
	try {
		await Promise.all([friend.start(), node.start()]);
		for (const { mesh } of living) mesh.setMembers(unlisted(...living));
		await until('full mesh', () => living.every(({ mesh }) => mesh.peers().length === 2));
		const remembered = async (): Promise<string> =>
			(await stat(path).catch(() => undefined)) ? readFile(path, 'utf8') : '';
		await until('taken down', async () => (await remembered()).includes(friend.id));
		await stopAll([hub, node]);

		const restarted = await createNode(3, { ...forgetful, addressFile: addressFile(path) });
		living.push(restarted);
		// The peer cannot dial first, because it does not know the node's new address.
		friend.mesh.setMembers(unlisted(friend, restarted));
		await restarted.start();
		restarted.mesh.setMembers(unlisted(hub, friend, restarted));
		await until('found', () => restarted.mesh.peers().includes(friend.id));
	} finally {
		await stopAll(living);
	}
});

test('saves a bounded number of addresses per connected member, and drops removed members', async () => {
	const path = join(root, 'bounded.txt');
	const gone = await idOf(9);
	await writeFile(path, `/ip4/192.0.2.9/tcp/1/p2p/${gone}\nno address at all\n`);
	const announce = Array.from({ length: 10 }, (_, i) => `/ip4/127.0.0.1/tcp/${20_000 + i}`);
	const node = await createNode(1, { addressFile: addressFile(path) }, hurriedClock);
	const other = await createNode(2, { announce });
	try {
		await Promise.all([node.start(), other.start()]);
		node.mesh.setMembers(unlisted(node, other, { id: await idOf(8) }));
		other.mesh.setMembers([{ id: node.id, addresses: node.mesh.addresses() }]);
		const lines = async (): Promise<string[]> => (await readFile(path, 'utf8')).trim().split('\n');
		await until('taken down', async () => (await lines()).every((line) => line.endsWith(other.id)));
		assert.equal((await lines()).length, REMEMBERED_ADDRESSES);
	} finally {
		await stopAll([node, other]);
	}
});

test('an unreadable or unwritable address file does not stop the node', async () => {
	const node = await createNode(1, { addressFile: addressFile(root) });
	try {
		await node.start();
		node.mesh.setMembers(unlisted(node));
	} finally {
		await node.stop();
	}
	assert.ok(node.log.entries.some(({ message }) => /cannot read the saved peer addresses/.test(message)));
});
