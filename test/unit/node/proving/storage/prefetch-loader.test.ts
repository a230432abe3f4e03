import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Manifest } from '../../../../../src/codec/mesh/manifest.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import type { Hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { PrefetchLoader } from '../../../../../src/node/proving/storage/prefetch-loader.ts';
import type { PrefetchWork } from '../../../../../src/node/proving/storage/prefetch-plan.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';

/** A due partition of one sector for each number. */
const listOf = (count: number, from = 0) =>
	Array.from({ length: count }, (_, i) => {
		const manifest = fakeManifest(from + i);
		return { work: workOf(manifest, { partition: from + i }), manifest, sectors: Bitfield.of([from + i]) };
	});

/** An asynchronous manifest store that counts reads. */
function setUp(works: ReturnType<typeof listOf>) {
	const disk = new Map<Hex32, Manifest>(works.map(({ work, manifest }) => [work.sectorRoot, manifest]));
	const reads: Hex32[] = [];
	const told: (readonly PrefetchWork[])[] = [];
	const bench = { disk, reads, told, most: 0, failing: false };
	let reading = 0;
	const get = async (root: Hex32): Promise<Manifest | undefined> => {
		reads.push(root);
		bench.most = Math.max(bench.most, ++reading);
		await new Promise((resolve) => setImmediate(resolve));
		reading--;
		if (bench.failing) throw new PosterError('store-io', 'as the test asked');
		return disk.get(root);
	};
	const loader = new PrefetchLoader({ manifestStore: { get }, log: memoryLog() }, (list) => told.push(list));
	const opened = (): readonly number[] => (told.at(-1) ?? []).map(({ work }) => work.partition);
	return { loader, bench, opened };
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

test('only the most urgent manifests of a long list are loaded, one at a time', async () => {
	const works = listOf(limits.vanillaWorks + 50);
	const { loader, bench, opened } = setUp(works);
	await loader.load({ works });
	assert.deepEqual(opened(), range(0, limits.vanillaWorks));
	assert.equal(bench.reads.length, limits.vanillaWorks);
	assert.equal(bench.most, 1);
});

test('a listed manifest is loaded once, and an unlisted partition is dropped at once', async () => {
	const works = listOf(100);
	const { loader, bench, opened } = setUp(works);
	await loader.load({ works });
	const before = bench.told.length;
	const loading = loader.load({ works: works.slice(1) });
	assert.deepEqual(opened(), range(1, 100), 'it waits for nothing');
	await loading;
	assert.equal(bench.reads.length, 100);
	assert.equal(bench.told.length, before + 1, 'the plan hears of a list once');
	await loader.load({ works });
	assert.equal(bench.reads.length, 101, 'what left is kept no longer');
});

test('when lists change during loading, loaded manifests are used and the newest list wins', async () => {
	const works = listOf(40);
	const { loader, bench, opened } = setUp(works);
	const first = loader.load({ works });
	for (let i = 1; i <= 10; i++) {
		await new Promise((resolve) => setImmediate(resolve));
		await loader.load({ works: works.slice(0, 40 - i) });
	}
	assert.ok(opened().length > 0, 'some are opened already');
	await first;
	assert.deepEqual(opened(), range(0, 30));
	assert.equal(bench.most, 1);
	assert.equal(bench.reads.length, 30);
});

test('an unreadable manifest does not block others and is retried with the next list', async () => {
	const works = listOf(3);
	const { loader, bench, opened } = setUp(works);
	await loader.load({ works: works.slice(0, 2) });
	bench.failing = true;
	await loader.load({ works });
	assert.deepEqual(opened(), [0, 1]);
	bench.failing = false;
	await loader.load({ works });
	assert.deepEqual(opened(), [0, 1, 2]);
});

test('nothing is prefetched after stop, even if a manifest was loading', async () => {
	const works = listOf(3);
	const { loader, opened } = setUp(works);
	const loading = loader.load({ works });
	loader.stop();
	await loading;
	assert.deepEqual(opened(), []);
});
