/** Workarounds whose loss the other tests would not notice. See docs/development/architecture.md#library-workarounds. */
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import os from 'node:os';
import { test } from 'node:test';
import { KEEP_ALIVE, type Stream } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { isPrivateIp } from '@libp2p/utils';
import { actorId } from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import { boundPeerStore } from '../../src/io/libp2p/connections/peer-store-guard.ts';
import { GOSSIP_PROTOCOLS } from '../../src/io/libp2p/gossip/gossip.ts';
import { connectAll, idOf, plainNode, withNodes } from '../support/libp2p-nodes.ts';
import { hurriedClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const ECHO = '/test/echo/1';
/** Reserved for documentation (RFC 6676). libp2p counts the unicast ranges for documentation as private. */
const PUBLIC_HOST = '233.252.0.1';
/** The length prefix of a Noise message. */
const PREFIX_BYTES = 2;

const reset = (stream: Stream): void => stream.abort(new Error('reset by the test'));

for (const [when, onStream] of Object.entries({
	'after its first message': (stream: Stream) => stream.addEventListener('message', () => reset(stream)),
	'together with its negotiation': reset,
})) {
	test(`a gossip stream that is reset ${when} is opened again on the same connection`, async (t) => {
		const peer = await plainNode(t, 2);
		let opened = 0;
		await peer.handle([...GOSSIP_PROTOCOLS], (stream) => {
			opened += 1;
			onStream(stream);
		});
		await withNodes(
			1,
			async (node) => {
				await node.start();
				node.mesh.setMembers([
					{ id: node.id, addresses: [] },
					{ id: peer.peerId.toString(), addresses: peer.getMultiaddrs().map(String) },
				]);
				// The first identify request makes gossipsub try once for each of its protocols.
				await until('the stream is opened again', () => opened > GOSSIP_PROTOCOLS.length);
				assert.deepEqual([node.connected.length, node.disconnected], [1, []]);
			},
			{ dht: false },
			hurriedClock,
		);
	});
}

test('a node announces the public address of its interface', async (t) => {
	assert.equal(isPrivateIp(PUBLIC_HOST), false);
	t.mock.method(os, 'networkInterfaces', () => ({ eth0: [{ address: PUBLIC_HOST, family: 'IPv4' }] }));
	await withNodes(
		1,
		async (node) => {
			await node.start();
			assert.deepEqual(
				node.mesh.addresses().map((address) => address.split('/tcp/')[0]),
				[`/ip4/${PUBLIC_HOST}`],
			);
		},
		{ listen: ['/ip4/0.0.0.0/tcp/0'] },
	);
});

test('a message and its length reach the socket in one write', async (t) => {
	await withNodes(2, async (client, server) => {
		server.streams.onCall(ECHO, 1, async (_peer, request) => request);
		await connectAll([client, server]);
		const single = t.mock.method(Socket.prototype, '_write').mock;
		const several = t.mock.method(Socket.prototype, '_writev').mock;
		await client.streams.call(server.id, ECHO, Uint8Array.of(1), { timeoutMs: 60_000, maxResponseBytes: 1 });
		assert.equal(single.calls.filter(({ arguments: [bytes] }) => bytes.length === PREFIX_BYTES).length, 0);
		assert.ok(several.callCount() > 0);
	});
});

test('the DHT keeps working after the wall clock has stepped back', async (t) => {
	const { now } = Date;
	let offsetMs = 0;
	t.mock.method(Date, 'now', () => now() + offsetMs);
	await withNodes(2, async (holder, other) => {
		await connectAll([holder, other]);
		for (const miner of [1000, 1001, 1002].map(actorId)) {
			holder.directory.provide(miner, true);
			await until(
				'the record is found',
				async () => (await other.directory.find(miner, 60_000)).includes(holder.id),
				60_000,
				200,
			);
			offsetMs -= 7_200_000;
		}
	});
});

test('the peer store drops the keep-alive tags, for which libp2p would redial', async (t) => {
	const { peerStore, peerId } = await plainNode(t, 1);
	const member = peerIdFromString(await idOf(2));
	boundPeerStore(peerStore, peerId, { has: () => true });
	await peerStore.merge(member, { tags: { [`${KEEP_ALIVE}-kad-dht`]: { value: 1 }, other: { value: 1 } } });
	assert.deepEqual([...(await peerStore.get(member)).tags.keys()], ['other']);
});

test('many probes of one peer can run at once', async () => {
	await withNodes(2, async (client, server) => {
		await connectAll([client, server]);
		const probes = Array.from({ length: limits.pingStreams }, () => client.mesh.probe(server.id, 60_000));
		assert.ok((await Promise.all(probes)).every(Boolean));
	});
});

test('libp2p writes a protocol to the peer store once per connection, and not for every stream', async (t) => {
	const [client, server] = await Promise.all([plainNode(t, 1), plainNode(t, 2)]);
	let served = 0;
	await server.handle(ECHO, () => {
		served++;
	});
	const connection = await client.dial(server.getMultiaddrs());
	const merges = [client, server].map(({ peerStore }) => t.mock.method(peerStore, 'merge').mock);
	for (const count of [1, 2, 3]) {
		await connection.newStream(ECHO);
		await until('the stream is served', () => served === count);
	}
	assert.deepEqual(
		merges.map(({ calls }) => calls.filter(({ arguments: [, data] }) => data.protocols?.includes(ECHO)).length),
		[1, 1],
	);
});
