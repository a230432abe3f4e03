/** Malformed input ends the sender's stream or connection, is counted and affects no other peer. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { limits } from '../../src/domain/limits.ts';
import { PENDING_CONNECTIONS } from '../../src/io/libp2p/libp2p-node.ts';
import type { TestNode } from '../support/libp2p-nodes.ts';
import { withNodes } from '../support/libp2p-nodes.ts';
import { framed, requestOf } from '../support/requests.ts';
import { randomBytes } from '../support/seeded.ts';
import { ECHO, MAX_REQUEST, underAttack } from '../support/under-attack.ts';
import { until } from '../support/until.ts';

function frameHeader(length: number): Uint8Array {
	const header = new Uint8Array(4);
	new DataView(header.buffer).setUint32(0, length);
	return header;
}

const garbage = (node: TestNode, labels: Readonly<Record<string, string>> = {}): number =>
	node.metrics.total('poster_mesh_garbage_total', labels);

for (const { name, bytes, reason } of [
	{ name: 'a frame cut short', bytes: Buffer.concat([frameHeader(10), randomBytes(5)]), reason: 'stream-truncated' },
	{ name: 'half a frame header', bytes: Buffer.of(0, 0), reason: 'stream-truncated' },
	{ name: 'no frame at all', bytes: Buffer.alloc(0), reason: 'stream-truncated' },
	{ name: 'a length prefix of 4 GiB', bytes: Buffer.from(frameHeader(0xffffffff)), reason: 'stream-too-long' },
	{ name: 'one byte too many', bytes: Buffer.from(frameHeader(MAX_REQUEST + 1)), reason: 'stream-too-long' },
]) {
	test(`${name} resets the stream and is counted as ${reason}`, async () => {
		await underAttack(async (victim, hostile) => {
			for (const protocol of [ECHO, '/poster/peers/1']) {
				const stream = await hostile.send(protocol, bytes);
				await until('counted', () => garbage(victim, { protocol, reason }) === 1);
				await until('reset', () => stream.status === 'reset');
			}
			assert.equal(hostile.connection.status, 'open', 'a little garbage is forgiven');
		});
	});
}

for (const protocol of ['/poster/kad/1.0.0', '/ipfs/id/push/1.0.0', '/poster/peers/1', ECHO, '/meshsub/1.2.0']) {
	test(`random bytes on ${protocol}, again and again, end the connection`, async () => {
		await underAttack(async (victim, hostile) => {
			// 0xff bytes are an endless varint, or 4 GiB as a u32 prefix.
			const bytes = Buffer.concat([Buffer.alloc(8, 0xff), randomBytes(4096)]);
			while (hostile.connection.status === 'open') {
				const sent = garbage(victim);
				try {
					await hostile.send(protocol, bytes, true);
				} catch {
					// A send fails only if the connection is closing.
					await until('cut', () => hostile.connection.status !== 'open');
				}
				await until('counted or cut', () => garbage(victim) > sent || hostile.connection.status !== 'open');
			}
			assert.ok(garbage(victim) > 0);
			assert.equal(victim.metrics.total('poster_mesh_bans_total'), 1);
			assert.ok(!victim.mesh.peers().includes(hostile.id));
		});
	});
}

test('a stream that is not closed after its request is reset', async () => {
	await underAttack(async (victim, hostile) => {
		const pushes = '/ipfs/id/push/1.0.0';
		const pulls = '/poster/bulk/1';
		victim.streams.onPull(pulls, MAX_REQUEST, async () => undefined);
		const push = requestOf(pushes, hostile.id);
		assert.ok(push);
		const request = framed(randomBytes(16));
		// The request is followed by nothing, by empty frames or by another request.
		const sent = [
			{ protocol: pushes, bytes: push, drip: null },
			{ protocol: pushes, bytes: push, drip: Buffer.of(0) },
			{ protocol: pushes, bytes: push, drip: push },
			...[ECHO, pulls, '/poster/peers/1'].map((protocol) => ({ protocol, bytes: request, drip: null })),
		];
		const streams = await Promise.all(
			sent.map(async (each) => ({ ...each, stream: await hostile.send(each.protocol, each.bytes, true) })),
		);
		const open = () => streams.filter(({ stream }) => stream.status === 'open');
		const drip = setInterval(() => {
			for (const { stream, drip: bytes } of open()) if (bytes !== null) stream.send(bytes);
		}, 400);
		try {
			await until('all are given up', () => open().length === 0, 3 * limits.requestReadMs).catch(() => {
				const left = open().map(({ protocol }) => protocol);
				assert.deepEqual(left, [], 'these streams are still open');
			});
			const reason = 'stream-timeout';
			assert.equal(victim.metrics.total('poster_stream_failures_total', { side: 'server', reason }), sent.length);
			assert.equal(hostile.connection.status, 'open', 'slowness is no breach');
		} finally {
			clearInterval(drip);
		}
	});
});

test('random bytes on the ping and identify protocols do no harm', async () => {
	await underAttack(async (_, hostile) => {
		for (const protocol of ['/ipfs/ping/1.0.0', '/ipfs/id/1.0.0']) await hostile.send(protocol, randomBytes(4096));
	});
});

test('a yamux frame that claims 4 GiB ends the connection before they are stored', async () => {
	await underAttack(async (victim, hostile) => {
		const header = Buffer.alloc(12);
		header.writeUInt32BE(1, 4);
		header.writeUInt32BE(0xffffffff, 8);
		hostile.sendBelowStreams(header);
		let sent = 0;
		while (hostile.connection.status === 'open' && sent < 64 << 20) {
			hostile.sendBelowStreams(Buffer.alloc(64 << 10));
			sent += 64 << 10;
			await new Promise((resolve) => setImmediate(resolve));
		}
		await until('counted', () => garbage(victim, { protocol: 'yamux' }) === 1);
	});
});

test('a connection that does not speak libp2p is counted and closed', async () => {
	await underAttack(async (victim) => {
		const port = Number(victim.mesh.addresses()[0]?.split('/')[4]);
		// Send as many bytes as the first byte declares, or libp2p would wait for the timeout.
		for (const bytes of [Buffer.alloc(2000, 32), Buffer.from(`GET /${'x'.repeat(100)} HTTP/1.1\r\n\r\n`)]) {
			const socket = connect(port, '127.0.0.1');
			socket.on('error', () => undefined);
			socket.write(bytes);
			await new Promise((resolve) => socket.once('close', resolve));
		}
		await until('counted', () => victim.metrics.total('poster_mesh_refused_total') >= 2);
	});
});

test('idle connections of non-members do not block members', async () => {
	await withNodes(2, async (node, friend) => {
		assert.ok(node && friend);
		await node.start();
		const port = Number(node.mesh.addresses()[0]?.split('/')[4]);
		const sockets = Array.from({ length: PENDING_CONNECTIONS / 2 }, () => connect(port, '127.0.0.1'));
		try {
			await Promise.all(sockets.map((socket) => once(socket, 'connect')));
			await friend.start();
			for (const { mesh } of [node, friend]) {
				mesh.setMembers([node, friend].map((each) => ({ id: each.id, addresses: each.mesh.addresses() })));
			}
			await until('connected', () => node.mesh.peers().length === 1);
		} finally {
			for (const socket of sockets) socket.destroy();
		}
	});
});
