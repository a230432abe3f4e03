/** Bulk data, gossip sizes and long use of real connections. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { monoMs } from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import { BULK_STALL_MS } from '../../src/io/libp2p/streams/pull-slots.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { HostilePeer } from '../support/fakes/hostile-peer.ts';
import type { TestNode } from '../support/libp2p-nodes.ts';
import { connectAll, idOf, withNodes } from '../support/libp2p-nodes.ts';
import type { LogEntry } from '../support/memory-log.ts';
import { gossipFrame, gossipMessage } from '../support/protobuf.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const BULK = '/poster/bulk/1';
/** 2,349 vanilla proofs of 32 GiB sectors: one partition, 58.6 MB. */
const PROOFS = 2_349;
const PROOF_BYTES = 24_947;
const MIB = 1024 * 1024;

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

test('a partition of vanilla proofs arrives unchanged while other exchanges go on', async () => {
	await withNodes(2, async (client, server) => {
		assert.ok(client && server);
		await connectAll([client, server]);
		const sent = createHash('sha256');
		server.streams.onPull(BULK, 10, async (_, __, writer) => {
			for (let index = 0; index < PROOFS; index += 1) {
				const proof = Buffer.alloc(PROOF_BYTES, `proof ${index}`);
				sent.update(proof);
				await writer.write(proof);
			}
		});
		server.streams.onCall('/poster/echo/1', 10, async (_, request) => request);
		const reader = await client.streams.pull(server.id, BULK, Uint8Array.of(1), {
			timeoutMs: 60_000,
			maxResponseBytes: PROOFS * PROOF_BYTES,
		});
		const received = createHash('sha256');
		let frames = 0;
		for (let frame = await reader.read(); frame !== undefined; frame = await reader.read()) {
			received.update(frame);
			frames += 1;
			if (frames % 500 === 0) {
				const answer = await client.streams.call(server.id, '/poster/echo/1', Uint8Array.of(3), {
					timeoutMs: 60_000,
					maxResponseBytes: 1,
				});
				assert.deepEqual([...answer], [3]);
			}
		}
		assert.equal(frames, PROOFS);
		assert.equal(received.digest('hex'), sent.digest('hex'));
	});
});

test('a connection cut in the middle of a pull ends both sides with an error', async () => {
	await withNodes(2, async (client, server) => {
		assert.ok(client && server);
		await connectAll([client, server]);
		const failed = Promise.withResolvers<unknown>();
		server.streams.onPull(BULK, 10, async (_, __, writer) => {
			try {
				for (;;) await writer.write(new Uint8Array(PROOF_BYTES));
			} catch (error) {
				failed.resolve(error);
				throw error;
			}
		});
		const reader = await client.streams.pull(server.id, BULK, Uint8Array.of(1), {
			timeoutMs: 60_000,
			maxResponseBytes: 1e9,
		});
		await reader.read();
		await client.mesh.hangUp(server.id);
		await assert.rejects(async () => {
			while ((await reader.read()) !== undefined);
		});
		assert.ok((await failed.promise) instanceof Error);
	});
});

test('members that read slowly do not keep the others waiting', async () => {
	let nowMs = 0;
	const clock: Clock = { ...systemClock, now: () => monoMs(nowMs) };
	const work = async (...nodes: readonly TestNode[]): Promise<void> => {
		const [server, a, b, honest] = nodes;
		assert.ok(server && a && b && honest);
		await connectAll(nodes);
		server.streams.onPull(BULK, 10, async (_, __, writer) => {
			for (;;) await writer.write(new Uint8Array(limits.bulkFrameBytes));
		});
		const pull = ({ streams }: TestNode) =>
			streams.pull(server.id, BULK, Uint8Array.of(1), { timeoutMs: 60_000, maxResponseBytes: 1e9 });
		const slow = await Promise.all([a, a, b, b].map(pull));
		for (const reader of slow) await reader.read();
		const reader = await pull(honest);
		let served = false;
		reader.read().then(
			() => (served = true),
			() => undefined,
		);
		const passes = (): boolean => {
			nowMs += 1_000;
			return served;
		};
		await until('the others are served', passes, BULK_STALL_MS / 2);
		assert.equal(server.metrics.total('poster_stream_failures_total', { reason: 'stream-slow' }), 1);
		for (const each of [...slow, reader]) each.abort(new Error('enough'));
	};
	await withNodes(4, work, {}, clock);
});

test('a gossip frame may hold several full messages, but not an oversized one', async () => {
	await withNodes(1, async (node) => {
		assert.ok(node);
		await node.start();
		node.mesh.setMembers([{ id: await idOf(66), addresses: [] }]);
		const hostile = await HostilePeer.connect(66, node.mesh.addresses()[0] ?? '');
		try {
			// What gossipsub answers to IWANT: everything asked for in one frame.
			const messages = [1, 2, 3].map((fill) => gossipMessage('poster/test/1', Buffer.alloc(limits.gossipBytes, fill)));
			await hostile.send('/meshsub/1.2.0', gossipFrame(messages), true);
			await until('all three arrived', () => node.received.length === 3);
			const tooLong = gossipMessage('poster/test/1', Buffer.alloc(limits.gossipBytes + 1, 4));
			await hostile.send('/meshsub/1.2.0', gossipFrame([tooLong]), true);
			await until('rejected', () => node.metrics.total('poster_gossip_received_total', { verdict: 'reject' }) === 1);
			assert.equal(node.received.length, 3);
		} finally {
			await hostile.stop();
		}
	});
});

test('500 connections and a 200 MB transfer leak no memory', async () => {
	await withNodes(2, async (node, other) => {
		assert.ok(node && other);
		await node.start();
		// Each node stays within its connection quota.
		const seeds = Array.from({ length: 20 }, (_, index) => 60 + index);
		const visitors = await Promise.all(seeds.map(async (seed) => ({ id: await idOf(seed), addresses: [] })));
		node.mesh.setMembers(visitors);
		const before = await settledHeap();
		const [address = ''] = node.mesh.addresses();
		for (const seed of seeds) {
			const visitor = await HostilePeer.connect(seed, address);
			for (let round = 1; round < 25; round += 1) {
				const seen = node.connected.length;
				await visitor.reconnect(address);
				await until('seen', () => node.connected.length > seen);
			}
			await visitor.stop();
		}
		await until('gone', () => node.mesh.peers().length === 0 && node.disconnected.length === node.connected.length);
		await other.start();
		for (const { mesh } of [node, other]) {
			mesh.setMembers([node, other].map((each) => ({ id: each.id, addresses: each.mesh.addresses() })));
		}
		await until('connected', () => other.mesh.peers().length === 1);
		node.streams.onPull(BULK, 10, async (_, __, writer) => {
			const frame = new Uint8Array(MIB / 32);
			for (let sent = 0; sent < 200 * MIB; sent += frame.byteLength) await writer.write(frame);
		});
		const reader = await other.streams.pull(node.id, BULK, Uint8Array.of(1), {
			timeoutMs: 60_000,
			maxResponseBytes: 200 * MIB,
		});
		let received = 0;
		for (let frame = await reader.read(); frame !== undefined; frame = await reader.read()) received += frame.length;
		assert.equal(received, 200 * MIB);
		// Drop the test's own references: logged errors retain their connections.
		(node.log.entries as LogEntry[]).length = 0;
		// libp2p's timers retain 40 KiB per connection for 10 s. A permanent leak would total 20 MiB.
		await until('memory is free again', async () => (await settledHeap()) - before < 10 * MIB);
	});
});

/** Bytes in use after garbage collection. */
async function settledHeap(): Promise<number> {
	await new Promise((resolve) => setTimeout(resolve, 200));
	collectGarbage();
	const { heapUsed, external, arrayBuffers } = process.memoryUsage();
	return heapUsed + external + arrayBuffers;
}
