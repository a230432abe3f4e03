/** A partly connected mesh of real nodes on loopback. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../src/domain/limits.ts';
import type { MeshMember } from '../../src/ports/mesh.ts';
import { createNode, idOf, stopAll, type TestNode, withNodes } from '../support/libp2p-nodes.ts';
import { hurriedClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const ECHO = '/test/echo/1';
const BULK = '/test/bulk/1';
const OPTIONS = { timeoutMs: 60_000, maxResponseBytes: 1 << 20 };
const BYTE = Uint8Array.of(1);

const member = ({ id, mesh }: TestNode, link: MeshMember['link'] = 'on-demand'): MeshMember => ({
	id,
	addresses: mesh.addresses(),
	link,
});
const call = (from: TestNode, to: TestNode): Promise<Uint8Array> => from.streams.call(to.id, ECHO, BYTE, OPTIONS);
const causes = (...nodes: readonly TestNode[]): string[] => [
	...new Set(nodes.flatMap(({ disconnected }) => disconnected.map(({ cause }) => cause))),
];

async function startOnDemand(...nodes: readonly TestNode[]): Promise<void> {
	for (const node of nodes) node.streams.onCall(ECHO, 1, async (_peer, request) => request);
	await Promise.all(nodes.map((node) => node.start()));
	const members = nodes.map((node) => member(node));
	for (const { mesh } of nodes) mesh.setMembers(members);
}

test('above the limit, a node closes only idle on-demand connections, and can dial them again', async () => {
	await withNodes(
		limits.fullMeshPeers + 3,
		async (hub, ...others) => {
			await startOnDemand(hub, ...others);
			const [first, second, neighbour, kept, ...busy] = others;
			const release = Promise.withResolvers<Uint8Array>();
			let held = 0;
			hub.streams.onCall(BULK, 1, () => {
				held += 1;
				return release.promise;
			});
			hub.mesh.setMembers([
				member(neighbour, 'neighbour'),
				member(kept, 'kept'),
				...[first, second, ...busy].map((node) => member(node)),
			]);
			for (const node of [neighbour, kept]) await call(hub, node);
			const requests: Promise<Uint8Array>[] = [];
			for (const node of busy) {
				requests.push(node.streams.call(hub.id, BULK, BYTE, OPTIONS));
				await until('the request is open', () => held === requests.length);
			}
			await Promise.all([call(hub, first), call(second, hub)]);
			await until('closed', () => hub.disconnected.length >= 2);
			assert.deepEqual(hub.disconnected.map(({ peer }) => peer).sort(), [first.id, second.id].sort());
			release.resolve(BYTE);
			await Promise.all(requests);
			assert.equal(await hub.mesh.probe(first.id, 60_000), true);
			assert.deepEqual(causes(hub, ...others), ['closed']);
			assert.deepEqual(second.connected, [hub.id]);
		},
		{ dht: false },
	);
});

test('a request or a probe that crosses the peer’s close succeeds', async () => {
	await withNodes(2, async (client, server) => {
		await startOnDemand(client, server);
		await call(client, server);
		for (const closer of [() => server.mesh.hangUp(client.id), () => client.mesh.hangUp(server.id)]) {
			const [, answer] = await Promise.all([closer(), call(client, server)]);
			assert.deepEqual([...answer], [1]);
			const [, isAlive] = await Promise.all([closer(), client.mesh.probe(server.id, 60_000)]);
			assert.equal(isAlive, true);
		}
		assert.deepEqual(causes(client, server), ['closed']);
	});
});

test('a slow reader gets the end of a transfer after the sender has closed the connection', async () => {
	await withNodes(2, async (client, server) => {
		const sent = Promise.withResolvers<void>();
		server.streams.onPull(BULK, 1, async (_peer, _request, writer, signal) => {
			signal.addEventListener('abort', () => sent.resolve());
			for (let frame = 0; frame < 4; frame++) await writer.write(new Uint8Array(60_000));
		});
		await startOnDemand(client, server);
		const reader = await client.streams.pull(server.id, BULK, BYTE, OPTIONS);
		await sent.promise;
		await call(client, server);
		await server.mesh.hangUp(client.id);
		await until('closed', () => client.disconnected.length === 1);
		let frames = 0;
		while ((await reader.read()) !== undefined) frames += 1;
		assert.equal(frames, 4);
	});
});

test('a dial does not wait for a silent address, and advice names the address that worked', async (t) => {
	const events: string[] = [];
	const silent = createServer((socket) => {
		events.push('tried');
		socket
			.on('error', () => undefined)
			.on('close', () => events.push('given up'))
			.resume();
	}).listen(0, '127.0.0.2');
	t.after(() => silent.close());
	await once(silent, 'listening');
	await withNodes(2, async (client, server) => {
		await startOnDemand(client, server);
		const dead = `/ip4/127.0.0.2/tcp/${(silent.address() as AddressInfo).port}`;
		client.mesh.setMembers([{ ...member(server), addresses: [dead, ...server.mesh.addresses()] }]);
		client.connected.push = () => events.push('connected');
		await call(client, server);
		await until('given up', () => events.length === 3);
		assert.deepEqual(events, ['tried', 'connected', 'given up']);
		const advised = await client.mesh.addressesOf(server.id);
		assert.deepEqual(
			advised.map((address) => `${address}/p2p/${server.id}`),
			server.mesh.addresses(),
		);
	});
});

test('a request gives up on a stalled peer, and the next one uses the same handshake', async (t) => {
	// The kernel of an overloaded machine accepts a connection long before the node reads it.
	const accepted: Socket[] = [];
	const backlog = createServer((socket) => accepted.push(socket.on('error', () => undefined))).listen(0, '127.0.0.1');
	t.after(() => backlog.close());
	await once(backlog, 'listening');
	await withNodes(2, async (client, server) => {
		await startOnDemand(client, server);
		const address = `/ip4/127.0.0.1/tcp/${(backlog.address() as AddressInfo).port}`;
		client.mesh.setMembers([{ ...member(server), addresses: [address] }]);
		await assert.rejects(call(client, server), { code: 'stream-not-connected' });
		await sleep(1_000);
		const port = Number(server.mesh.addresses()[0].split('/')[4]);
		pipeline(accepted[0], connect(port, '127.0.0.1'), accepted[0], () => undefined);
		assert.deepEqual([...(await call(client, server))], [1]);
		assert.equal(accepted.length, 1);
	});
});

test('a node gives its loopback and bridge addresses last', async () => {
	const announce = ['127.0.0.1', '172.17.0.1', '10.1.2.3'].map((host) => `/ip4/${host}/tcp/4101`);
	await withNodes(
		1,
		async (node) => {
			await node.start();
			assert.equal(node.mesh.addresses()[0], `/ip4/10.1.2.3/tcp/4101/p2p/${node.id}`);
		},
		{ announce },
	);
});

test('a node without its neighbour gets gossip through another member', async () => {
	await withNodes(
		2,
		async (node, other) => {
			await startOnDemand(node, other);
			node.mesh.setMembers([member(other), { id: await idOf(9), addresses: [] }]);
			await until('gossip arrives', async () => {
				await other.mesh.publish(crypto.getRandomValues(new Uint8Array(8)));
				return node.received.length > 0;
			});
		},
		{},
		hurriedClock,
	);
});

test('a new node finds a neighbour two hops behind the bootstrap node, and then leaves the bootstrap node', async (t) => {
	const nodes = await Promise.all([1, 2, 3].map((seed) => createNode(seed, { dht: false })));
	t.after(() => stopAll(nodes));
	await startOnDemand(...nodes);
	const [hub, middle, neighbour] = nodes;
	const fresh = await createNode(4, { dht: false, bootstrap: hub.mesh.addresses() }, hurriedClock);
	nodes.push(fresh);
	for (const { mesh } of [hub, neighbour]) mesh.setMembers([member(middle, 'neighbour'), member(fresh)]);
	middle.mesh.setMembers([member(hub, 'kept'), member(neighbour, 'kept'), member(fresh)]);
	const known = [member(hub), member(middle, 'kept'), member(neighbour, 'neighbour'), { id: await idOf(9) }];
	fresh.mesh.setMembers(known.map((each) => ({ ...each, addresses: [] })));
	await fresh.start();
	await until('found the neighbour', () => fresh.connected.includes(neighbour.id));
	fresh.mesh.setMembers(known.slice(0, -1));
	await until('left the bootstrap node', () => hub.disconnected.length > 0);
	assert.deepEqual(fresh.connected, [hub.id, middle.id, neighbour.id]);
	assert.deepEqual(causes(...nodes), ['closed']);
});

test('a node finds a neighbour in the DHT if no peer is connected to it any more', async () => {
	await withNodes(
		3,
		async (node, hub, neighbour) => {
			await startOnDemand(node, hub, neighbour);
			hub.mesh.setMembers([member(node), member(neighbour, 'kept')]);
			await call(hub, neighbour);
			await until('the hub has identified it', async () => {
				await hub.mesh.publish(crypto.getRandomValues(new Uint8Array(8)));
				return neighbour.received.length > 0;
			});
			await hub.mesh.hangUp(neighbour.id);
			node.mesh.setMembers([member(hub, 'neighbour'), { id: neighbour.id, addresses: [] }]);
			await until('found', () => node.connected.includes(neighbour.id));
		},
		{},
		hurriedClock,
	);
});

test('a dial back tells a reachable address from a wrong one, and leaves the connection and its gossip alone', async () => {
	await withNodes(3, async (node, witness, other) => {
		await startOnDemand(node, witness, other);
		node.mesh.setMembers([member(witness, 'neighbour')]);
		witness.mesh.setMembers([member(node, 'kept')]);
		await call(node, witness);
		// Behind NAT, a private address can lead to another machine.
		const addresses = other.mesh.addresses().map((address) => address.replace(other.id, node.id));
		assert.equal(await witness.mesh.canDial({ id: node.id, addresses }), false);
		assert.equal(await witness.mesh.canDial(member(node)), true);
		await until('gossip arrives at both ends', async () => {
			for (const { mesh } of [node, witness]) await mesh.publish(crypto.getRandomValues(new Uint8Array(8)));
			return node.received.length > 0 && witness.received.length > 0;
		});
		assert.deepEqual(causes(node, witness), []);
	});
});
