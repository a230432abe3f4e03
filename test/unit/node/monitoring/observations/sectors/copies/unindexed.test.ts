import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../../src/domain/bitfield.ts';
import { Inventory } from '../../../../../../../src/node/monitoring/observations/sectors/copies/inventory.ts';
import { sectorsByStore } from '../../../../../../../src/node/monitoring/observations/sectors/copies/unindexed.ts';
import { holder, localMiners, partition } from '../../../../../../support/local-miners.ts';

function watchedMiner() {
	const store = holder('s1', { path: '/a', sectors: [1, 2, 3, 70_000] }, { path: '/b', sectors: [2, 4] });
	const miners = localMiners({ 2: [partition([1, 2, 3, 4, 70_000], [3])] }, [store]);
	miners.inputs.mode = 'watch';
	const skipped = async (sectors: number[], dropped: string[]) => {
		const paths = dropped.map((path) => ({ node: 's1', path }));
		miners.members.unindexed = () => ({ sectors: Bitfield.of(sectors), paths });
		const alarms = (await miners.pass(1)).filter(({ subject }) => subject.endsWith('(unlisted)'));
		return Object.fromEntries(alarms.map(({ facts }) => [facts.path, facts.count]));
	};
	return { store, skipped };
}

test('a due sector counts as skipped, once, if the miner software has not indexed it or lists none of its paths', async () => {
	const { store, skipped } = watchedMiner();
	assert.deepEqual(await skipped([2, 3, 4, 9], []), { '/a': 1, '/b': 1 });
	assert.deepEqual(await skipped([], ['/a', '/b']), { '/a': 3, '/b': 1 });
	assert.deepEqual(await skipped([], ['/a']), { '/a': 2 });
	store.scan({ path: '/a', sectors: [1, 70_000] }, { path: '/b', sectors: [1, 2, 3, 4] });
	assert.deepEqual(await skipped([], ['/a']), { '/a': 1 });
	assert.deepEqual(await skipped([], []), {});
});

test('a poll searches no inventory for faulty or skipped sectors that it has located before', async (t) => {
	const { runs } = Inventory.prototype;
	const get = t.mock.fn((page: Uint16Array, key: string) => page[key]);
	const watched = new Map<Uint16Array, Uint16Array>();
	t.mock.method(Inventory.prototype, 'runs', function (this: Inventory, number: number) {
		const page = runs.call(this, number);
		return watched.get(page) ?? watched.set(page, new Proxy(page, { get })).get(page);
	});
	const { skipped } = watchedMiner();
	await skipped([4], ['/a']);
	assert.ok(get.mock.callCount() > 0);
	get.mock.resetCalls();
	assert.deepEqual(await skipped([4], ['/a']), { '/a': 2, '/b': 1 });
	assert.equal(get.mock.callCount(), 0);
});

test("a store's sectors include the second copies, which the worker lists after higher numbers", () => {
	const inventory = {
		member: { name: 's1' },
		paths: ['a', 'b'].map((id) => ({ path: `/${id}`, id, problem: null })),
		pages: () => [0],
		runs: () => Uint16Array.of(...[1, 2, 0], ...[5, 6, 1], ...[2, 2, 1]),
	};
	assert.deepEqual([...sectorsByStore({ inventories: [inventory] }).get('b')], [2, 5, 6]);
});
