import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { actorId, sectorNumber } from '../../src/domain/ids.ts';
import { NativeVanillaSource } from '../../src/io/native/storage/vanilla-source.ts';
import { nativeChild } from '../support/native-fixtures.ts';
import { addIndexedSector } from '../support/sector-farm.ts';
import { slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const MINER = actorId(1000);

/** Sector 1 is in path `a`, and sectors 2 and 70,000 are in path `b`. */
async function storage(t: TestContext) {
	const root = mkdtempSync(join(tmpdir(), 'poster-index-'));
	const a = join(root, 'a');
	const b = join(root, 'b');
	const index = join(root, 'index');
	addIndexedSector(a, MINER, 1);
	for (const sector of [2, 70_000]) addIndexedSector(b, MINER, sector);
	const child = await nativeChild('vanilla', '--storage', a, '--storage', b);
	const source = new NativeVanillaSource(child, systemClock, index);
	t.after(async () => {
		await source.close();
		rmSync(root, { recursive: true });
	});
	// A reply does not wait for a slow refresh, so a loaded machine may need several scans.
	const expect = async (sectors: number[], troubled: string[] = []) => {
		for (let scans = 1; ; scans++) {
			const { pages, problems } = await source.holdings(MINER);
			const found = [[...pages.values()].flatMap((page) => [...page]), problems.map(({ path }) => path)];
			if (isDeepStrictEqual(found, [sectors, troubled])) return pages;
			if (scans === 100) assert.deepEqual(found, [sectors, troubled]);
			await systemClock.sleep(200);
		}
	};
	const restart = async () => {
		const { pid } = child;
		assert.ok(pid);
		process.kill(pid, 'SIGKILL');
		await until('a new worker runs', () => child.pid !== undefined && child.pid !== pid);
	};
	return { a, b, index, source, expect, restart, first: await expect([1, 2, 70_000]) };
}

test('a sector is indexed once its last file arrives, and other pages are not sent again', async (t) => {
	const { a, b, source, expect, first } = await storage(t);
	writeFileSync(join(b, 'sealed/s-f01000-3'), 'replica');
	await expect([1, 2, 70_000]);
	mkdirSync(join(a, 'cache/s-f01000-3'));
	await expect([1, 2, 70_000]);
	writeFileSync(join(a, 'cache/s-f01000-3/p_aux'), new Uint8Array(64));
	assert.equal((await expect([1, 2, 3, 70_000])).get(1), first.get(1));
	assert.deepEqual(
		[1, 2, 3, 4].map((sector) => source.folderOf(MINER, sectorNumber(sector))),
		[0, 1, 1, undefined],
	);
	rmSync(join(b, 'sealed/s-t01000-70000'));
	await expect([1, 2, 3]);
});

test('an unmounted path keeps its sectors across a restart and is reported until it returns', async (t) => {
	const { b, expect, restart } = await storage(t);
	renameSync(b, `${b}-away`);
	mkdirSync(b);
	await restart();
	await expect([1, 2, 70_000], [b]);
	renameSync(`${b}-away`, b);
	await expect([1, 2, 70_000]);
});

test('a path that was never indexed is reported until it has a sectorstore.json', async (t) => {
	const { b, index, expect, restart } = await storage(t);
	for (const path of [b, index]) rmSync(path, { recursive: true });
	await restart();
	await expect([1], [b]);
	mkdirSync(b);
	await expect([1], [b]);
	writeFileSync(join(b, 'sectorstore.json'), '{"ID":"new"}');
	await expect([1]);
});

test('the index reports storage ids and every copy of a sector', async (t) => {
	const { a, b, source, expect } = await storage(t);
	writeFileSync(join(b, 'sectorstore.json'), '{"ID":"nfs"}');
	for (const sector of [1, 9]) addIndexedSector(b, MINER, sector);
	await expect([1, 2, 9, 70_000]);
	const { paths, copies } = await source.holdings(MINER);
	assert.deepEqual(paths, [
		{ path: a, id: null },
		{ path: b, id: 'nfs' },
	]);
	assert.deepEqual([...(copies?.get(0) ?? [])], [1, 1, 0, 2, 2, 1, 9, 9, 1, 1, 1, 1]);
});

test('a damaged index is rebuilt, without the sectors that were deleted meanwhile', async (t) => {
	const { b, index, expect, restart } = await storage(t);
	assert.equal(readdirSync(index).length, 2);
	for (const name of readdirSync(index)) truncateSync(join(index, name), 20);
	rmSync(join(b, 'sealed/s-t01000-70000'));
	await restart();
	await expect([1, 2]);
});

test('a sector whose only cache is on an unmounted path is listed under that path until it returns', async (t) => {
	const { a, b, source, expect } = await storage(t);
	for (const sector of [3, 4]) addIndexedSector(a, MINER, sector);
	renameSync(join(a, 'cache/s-t01000-3'), join(b, 'cache/s-t01000-3'));
	// Sector 4 has a cache on both paths, so it does not need `b`.
	addIndexedSector(b, MINER, 4);
	rmSync(join(b, 'sealed/s-t01000-4'));
	const sectors = [1, 2, 3, 4, 70_000];
	const runs = async () => [...((await source.holdings(MINER)).copies?.get(0) ?? [])];
	await expect(sectors);
	const healthy = await runs();

	renameSync(b, `${b}-away`);
	await expect(sectors, [b]);
	assert.deepEqual(await runs(), [1, 1, 0, 2, 3, 1, 4, 4, 0]);

	renameSync(`${b}-away`, b);
	await expect(sectors);
	assert.deepEqual(await runs(), healthy);
});

test("a scan of an unchanged path does not look at its sectors' files", { skip: WITHOUT_FUSE }, async (t) => {
	const { a } = await storage(t);
	for (let sector = 2; sector <= 100; sector++) addIndexedSector(a, MINER, sector);
	await using mount = await slowMount(a);
	const source = new NativeVanillaSource(await nativeChild('vanilla', '--storage', mount.path), systemClock);
	t.after(() => source.close());
	await source.holdings(MINER);
	mount.resetCounts();
	await source.holdings(MINER);
	assert.ok(mount.counts().stats < 20, `${mount.counts().stats} lookups`);
});
