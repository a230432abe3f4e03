import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { actorId } from '../../../../../src/domain/ids.ts';
import {
	DhtDirectory,
	DIRECTORY_MINER_RENEW_MS,
	holdingsKey,
	PROVIDE_INTERVAL_MS,
	PROVIDE_RETRY_MAX_MS,
} from '../../../../../src/io/libp2p/dht/directory.ts';
import { KEEPERS } from '../../../../../src/io/libp2p/dht/keepers.ts';
import { idOf } from '../../../../support/libp2p-nodes.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';

const miner = actorId(1000);
const [self, ...ids] = await Promise.all(Array.from({ length: 9 }, (_, seed) => idOf(seed)));
const PEERS = ids.map((id) => ({ id, incarnation: 1 }));
const WITHOUT_DHT = Object.assign(new Error('protocol selection failed'), { name: 'UnsupportedProtocolError' });

/** A request to a member in `errors` fails. `sent` lists the attempts to provide a key. */
function setup() {
	const clock = new ManualClock();
	const metrics = memoryMetrics();
	const errors = new Map<string, Error>();
	const stored = new Map<string, string[]>();
	const sent: { keeper: string; key: string }[] = [];
	const requests = {
		async addProvider(keeper, key) {
			sent.push({ keeper, key: String(key) });
			if (errors.has(keeper)) throw errors.get(keeper);
		},
		async getProviders(keeper) {
			if (errors.has(keeper)) throw errors.get(keeper);
			return stored.get(keeper) ?? [];
		},
	};
	const records = { providersOf: () => stored.get(self) ?? [] };
	const directory = new DhtDirectory({ requests, self, records, clock, log: memoryLog(), metrics });
	directory.setPeers(PEERS);
	/** Returns what was sent in this time. */
	const run = async (ms: number, stepMs = PROVIDE_INTERVAL_MS) => {
		for (let left = ms; left > 0; left -= stepMs) {
			clock.advance(stepMs);
			await turn();
		}
		return sent.splice(0);
	};
	const keepersSentTo = async (ms = 5_000) => (await run(ms)).map(({ keeper }) => keeper);
	return { directory, errors, stored, metrics, run, keepersSentTo };
}

const keysIn = (sent) => [...new Set(sent.map(({ key }) => key))];

test('a record is sent again only to a keeper that has restarted or replaces a dead one', async () => {
	const { directory, keepersSentTo } = setup();
	directory.provide(miner, true);
	const keepers = await keepersSentTo();
	assert.equal(keepers.length, KEEPERS);
	const [restarted, dead] = keepers;
	const peers = PEERS.map((peer) => (peer.id === restarted ? { ...peer, incarnation: 2 } : peer));
	directory.setPeers(peers);
	assert.deepEqual(await keepersSentTo(), [restarted]);
	directory.setPeers(peers.filter(({ id }) => id !== dead));
	const [substitute, ...more] = await keepersSentTo();
	assert.deepEqual([ids.includes(substitute), keepers.includes(substitute), more], [true, false, []]);
	directory.setPeers(peers);
	assert.deepEqual(await keepersSentTo(), [], 'a keeper that only seemed dead still has the record');
});

test('members that have turned the DHT off are passed over', async () => {
	const { directory, errors, keepersSentTo } = setup();
	for (const id of ids.slice(1)) errors.set(id, WITHOUT_DHT);
	directory.provide(miner, true);
	assert.deepEqual((await keepersSentTo(30_000)).sort(), ids.toSorted(), 'each member is tried once');
});

test('a keeper that fails is retried ever less often, and holds up no other key', async () => {
	const { directory, errors, run } = setup();
	for (const id of ids) errors.set(id, new Error('unreachable'));
	const miners = [1000, 1001, 1002];
	for (const each of miners) directory.provide(each, true);
	assert.deepEqual(keysIn(await run(2_000)), miners.map(holdingsKey).map(String));
	await run(2 * PROVIDE_RETRY_MAX_MS, 1_000);
	assert.ok((await run(PROVIDE_RETRY_MAX_MS, 1_000)).length <= 3 * KEEPERS);
	errors.clear();
	assert.equal((await run(2 * PROVIDE_RETRY_MAX_MS, 1_000)).length, 3 * KEEPERS);
});

test("a miner's key is renewed, but not after its last sector has gone", async () => {
	const { directory, run } = setup();
	directory.provide(miner, true);
	await run(5_000);
	assert.deepEqual(keysIn(await run(1.5 * DIRECTORY_MINER_RENEW_MS, 60_000)), [String(holdingsKey(miner))]);
	directory.provide(miner, false);
	assert.deepEqual(await run(2 * DIRECTORY_MINER_RENEW_MS, 60_000), []);
});

test("a lookup joins this node's records with those of each keeper that answers, and counts its result", async () => {
	const { directory, errors, stored, metrics, keepersSentTo } = setup();
	directory.provide(miner, true);
	const keepers = await keepersSentTo();
	const count = (result) => metrics.total('poster_directory_lookups_total', { result });
	assert.deepEqual([await directory.find(miner, 60_000), count('empty')], [[], 1]);
	for (const id of keepers) errors.set(id, new Error('unreachable'));
	assert.deepEqual([await directory.find(miner, 60_000), count('failed')], [[], 1]);
	for (const id of keepers.slice(1)) errors.delete(id);
	stored.set(self, ['a']).set(keepers[1], ['b', self]).set(keepers[2], ['b', 'c']);
	assert.deepEqual([await directory.find(miner, 60_000), count('found')], [['a', 'b', 'c'], 1]);
});
