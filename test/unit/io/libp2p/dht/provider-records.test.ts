import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { ProviderRecords } from '../../../../../src/io/libp2p/dht/provider-records.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';

const VALUE = Uint8Array.of(1);
type Key = Parameters<ProviderRecords['datastore']['put']>[0];
/** The store uses only the key's string form. */
const key = (text: string): Key => ({ toString: () => text }) as Key;

function setup() {
	const clock = new ManualClock();
	const metrics = memoryMetrics();
	const records = new ProviderRecords(clock, metrics);
	const providersOf = async (block: number): Promise<string[]> => {
		const keys: string[] = [];
		for await (const found of records.datastore.query({ prefix: prefixOf(block) })) keys.push(found.key.toString());
		return keys.map((text) => text.slice(text.lastIndexOf('/') + 1));
	};
	return {
		store: records.datastore,
		providersOf,
		refused: (reason: string) => metrics.total('poster_directory_failures_total', { operation: 'store', reason }),
		clock,
	};
}

/** As kad-dht writes it: base32 of a multihash of 34 bytes. */
const digit = (value: number): string => 'abcdefghijklmnopqrstuvwxyz234567'[value] ?? 'a';
const prefixOf = (block: number): string =>
	`/dht/provider/${'a'.repeat(51)}${digit(block >> 15)}${digit((block >> 10) & 31)}${digit((block >> 5) & 31)}${digit(block & 31)}`;
const keyOf = (block: number, provider: string): Key => key(`${prefixOf(block)}/${provider}`);

test('a provider record is returned until it expires or is deleted', async () => {
	const { store, providersOf, clock } = setup();
	await store.put(keyOf(1, 'A'), VALUE);
	clock.advance(1000);
	await store.put(keyOf(1, 'B'), VALUE);
	await store.put(keyOf(2, 'C'), VALUE);
	assert.deepEqual(await providersOf(1), ['A', 'B']);
	await store.delete(keyOf(1, 'B'));
	assert.deepEqual(await providersOf(1), ['A']);
	assert.deepEqual(await providersOf(3), []);
	clock.advance(limits.directoryValidMs - 999);
	assert.deepEqual(await providersOf(1), []);
	assert.deepEqual(await providersOf(2), ['C']);
});

test('each provider has its own record limit', async () => {
	const { store, providersOf, refused } = setup();
	for (let block = 0; block <= limits.directoryKeys; block += 1) await store.put(keyOf(block, 'A'), VALUE);
	assert.equal(refused('full'), 1);
	assert.deepEqual(await providersOf(limits.directoryKeys), []);
	await store.put(keyOf(limits.directoryKeys, 'B'), VALUE);
	assert.deepEqual(await providersOf(limits.directoryKeys), ['B']);
	await store.put(keyOf(0, 'A'), VALUE);
	assert.equal(refused('full'), 1, 'telling again is nothing new');
	await store.delete(keyOf(0, 'A'));
	await store.put(keyOf(limits.directoryKeys, 'A'), VALUE);
	assert.deepEqual(await providersOf(limits.directoryKeys), ['B', 'A']);
});

test('malformed keys are not stored', async () => {
	const { store, refused } = setup();
	for (const text of ['/dht/record/abc', '/dht/provider/a/A', `/dht/provider/${'a'.repeat(60_000)}/A`, '/peers/A']) {
		await store.put(key(text), VALUE);
	}
	assert.equal(refused('malformed'), 4);
	assert.throws(() => void store.get(keyOf(0, 'A')), { name: 'NotFoundError' });
});
