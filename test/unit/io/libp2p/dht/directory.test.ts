import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerId } from '@libp2p/interface';
import type { KadDHT } from '@libp2p/kad-dht';
import { Key } from 'interface-datastore';
import { base32 } from 'multiformats/bases/base32';
import type { CID } from 'multiformats/cid';
import { actorId } from '../../../../../src/domain/ids.ts';
import {
	ALL_BLOCKS,
	DhtDirectory,
	DIRECTORY_LOOK_MS,
	DIRECTORY_MINER_RENEW_MS,
	holdingsKey,
	PROVIDE_BACKLOG,
	PROVIDE_BACKLOG_INTERVAL_MS,
	PROVIDE_INTERVAL_MS,
	PROVIDE_RETRY_MAX_MS,
} from '../../../../../src/io/libp2p/dht/directory.ts';
import { ProviderRecords } from '../../../../../src/io/libp2p/dht/provider-records.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';

const miner = actorId(1000);

/** A DHT that accepts records only for these blocks. Timers fire at once. */
function setup(taken: ReadonlySet<number>) {
	const blocks = new Map([ALL_BLOCKS, 0, 1, 2, ...taken].map((block) => [holdingsKey(miner, block).toString(), block]));
	const provided: (number | undefined)[] = [];
	const pauses: number[] = [];
	const time = { now: 0 };
	const dht = {
		async *findProviders() {},
		async *provide(cid: CID) {
			const block = blocks.get(cid.toString());
			provided.push(block);
			if (block !== undefined && taken.has(block)) yield { name: 'PEER_RESPONSE', messageName: 'ADD_PROVIDER' };
		},
		cancelReprovide: () => Promise.resolve(),
	} as unknown as KadDHT;
	const clock: Clock = {
		...systemClock,
		now: () => time.now as ReturnType<Clock['now']>,
		after(ms, run) {
			pauses.push(ms);
			return systemClock.after(0, run);
		},
	};
	const self = { toString: () => 'self' } as PeerId;
	const records = new ProviderRecords(clock, memoryMetrics());
	const directory = new DhtDirectory({
		records,
		membership: { size: 3 },
		dht,
		self,
		clock,
		log: memoryLog(),
		metrics: memoryMetrics(),
	});
	return { directory, provided, pauses, time, records };
}

test('a failing key does not block the other keys', async (t) => {
	const { directory, provided } = setup(new Set([ALL_BLOCKS, 1, 2]));
	t.after(() => directory.stop());
	directory.provide(miner, [0, 1, 2]);
	await until('all had their turn', () => provided.length >= 6);
	assert.deepEqual(provided.slice(0, 6), [ALL_BLOCKS, 0, 1, 2, 0, 0]);
});

test('provides back off while they fail and speed up after a success', async (t) => {
	const taken = new Set<number>();
	const { directory, provided, pauses } = setup(taken);
	t.after(() => directory.stop());
	directory.provide(miner, [0, 1]);
	await until('the pause has grown', () => pauses.includes(PROVIDE_RETRY_MAX_MS));
	assert.deepEqual(
		pauses.slice(0, 5),
		[1, 2, 4, 8, 16].map((times) => times * PROVIDE_INTERVAL_MS),
	);
	const before = pauses.length;
	for (const block of [0, 1]) taken.add(block);
	await until('it is quick again', () => pauses.slice(before).includes(PROVIDE_INTERVAL_MS));
	assert.ok(provided.length > 0);
});

test('the miner key is provided at once, and a backlog of block keys slowly', async (t) => {
	const blocks = Array.from({ length: PROVIDE_BACKLOG + 2 }, (_, block) => block);
	const { directory, provided, pauses } = setup(new Set([ALL_BLOCKS, ...blocks]));
	t.after(() => directory.stop());
	directory.provide(miner, blocks);
	await until('all keys are provided', () => provided.length > blocks.length);
	assert.deepEqual(provided, [ALL_BLOCKS, ...blocks]);
	const fast = PROVIDE_INTERVAL_MS;
	const slow = PROVIDE_BACKLOG_INTERVAL_MS;
	assert.deepEqual(pauses.slice(0, 5), [fast, fast, slow, slow, fast]);
});

test("a miner's key is renewed long before its block keys", async (t) => {
	const { directory, provided, pauses, time } = setup(new Set([ALL_BLOCKS, 0]));
	t.after(() => directory.stop());
	directory.provide(miner, [0]);
	await until('both keys are provided', () => pauses.includes(DIRECTORY_LOOK_MS));
	time.now = DIRECTORY_MINER_RENEW_MS;
	pauses.length = 0;
	await until('no key is due', () => pauses.includes(DIRECTORY_LOOK_MS));
	assert.deepEqual(provided, [ALL_BLOCKS, 0, ALL_BLOCKS]);
});

test('a lookup returns all locally stored providers, beyond the 20 that kad-dht returns', async () => {
	const { directory, records } = setup(new Set());
	const key = base32.baseEncode(holdingsKey(miner, ALL_BLOCKS).multihash.bytes);
	const holders = Array.from({ length: 30 }, (_, i) => 'a'.repeat(i + 1));
	for (const id of holders) await records.datastore.put(new Key(`/dht/provider/${key}/${id}`), new Uint8Array());
	assert.deepEqual(await directory.find(miner, 60_000), holders);
});
