import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { PAGE_SECTORS } from '../../../../../src/codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { P_AUX_BATCH_SECTORS, PAuxKeeper } from '../../../../../src/node/operations/repair/p-aux-keeper.ts';
import { PAuxStore } from '../../../../../src/node/operations/repair/p-aux-store.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const MINER = 1000;
const VECTORS = join(import.meta.dirname, '../../../../vectors/native');
const filled = (byte) => Buffer.alloc(64, byte);
const proofOf = (pAux) => Buffer.concat([Buffer.alloc(100), pAux]);

function holdingsOf(sectors, problems = []) {
	const pages = Map.groupBy(sectors, (sector) => Math.floor(sector / PAGE_SECTORS));
	return { pages: new Map([...pages].map(([page, some]) => [page, Bitfield.of(some)])), problems };
}

/** Even sectors are on /even, and odd ones on /odd. `disk` gives the content of a sector's file. */
async function world(t, paths = ['/even', '/odd']) {
	const folder = temporaryFolder('poster-p-aux-', t);
	const self = {
		disk: (_sector) => filled(1),
		reads: [],
		restart() {
			self.store = new PAuxStore(folder);
			self.keeper = new PAuxKeeper({
				clock: systemClock,
				store: self.store,
				source: { folderOf: (_, sector) => sector % paths.length },
				configuredPaths: () => paths,
				read: async (_, storage, sectors) => {
					self.reads.push({ storage, sectors });
					const files = await Array.fromAsync(sectors, async (sector) => [
						sector,
						await Promise.resolve(self.disk(sector)),
					]);
					return { files: new Map(files.filter(([, file]) => file !== undefined)), hung: self.hung };
				},
			});
		},
		/** Returns the sectors that were read. */
		async copyAll(holdings) {
			self.reads = [];
			while (await self.keeper.copyNext(MINER, holdings));
			return self.reads.flatMap(({ sectors }) => sectors).sort((a, b) => a - b);
		},
	};
	self.restart();
	return self;
}

test('a file is read once, and damage after a restart does not reach its copy', async (t) => {
	const w = await world(t);
	const sectors = [0, PAGE_SECTORS - 1, PAGE_SECTORS, Number.MAX_SAFE_INTEGER - 1];
	w.disk = (sector) => filled(1 + sectors.indexOf(sector));
	assert.deepEqual(await w.copyAll(holdingsOf(sectors)), sectors);
	w.restart();
	w.disk = () => filled(9);
	assert.deepEqual(await w.copyAll(holdingsOf([5, ...sectors])), [5]);
	for (const [i, sector] of sectors.entries()) assert.deepEqual(await w.store.get(MINER, sector), filled(1 + i));
	assert.equal(await w.store.get(MINER, 6), undefined);
	assert.equal(await w.store.get(MINER + 1, 0), undefined);
});

test('a vanilla proof replaces the copy, and a slower read does not undo that', async (t) => {
	const w = await world(t);
	const prove = (sector) => {
		w.keeper.proven(MINER, sector, proofOf(filled(7)));
		return w.keeper.saveProven();
	};
	await w.copyAll(holdingsOf([1]));
	await prove(1);
	w.disk = (sector) => prove(sector).then(() => filled(9));
	assert.deepEqual(await w.copyAll(holdingsOf([1, 2])), [2]);
	for (const sector of [1, 2]) assert.deepEqual(await w.store.get(MINER, sector), filled(7));
});

test('the copy from a real vanilla proof equals the file', async (t) => {
	const w = await world(t);
	const proofs = await readFile(join(VECTORS, 'vanilla-window-2KiB.bin'));
	const proof = proofs.subarray(0, 5680);
	const sector = Number(proof.readBigUInt64LE(0));
	w.keeper.proven(MINER, sector, proof);
	await w.keeper.saveProven();
	const file = join(VECTORS, `storage/cache/s-t01001-${sector}/p_aux`);
	assert.deepEqual(await w.store.get(MINER, sector), await readFile(file));
});

test('a new sector goes before the backlog', async (t) => {
	const w = await world(t);
	const old = Array.from({ length: 2 * P_AUX_BATCH_SECTORS + 2 }, (_, sector) => sector);
	await w.keeper.copyNext(MINER, holdingsOf(old));
	await w.keeper.copyNext(MINER, holdingsOf([...old, old.length]));
	assert.deepEqual(await w.store.get(MINER, old.length), filled(1));
	assert.equal(await w.store.get(MINER, 0), undefined);
});

test('sectors that are spread over many paths are read with one process per path', async (t) => {
	const w = await world(
		t,
		Array.from({ length: 100 }, (_, i) => `/disk-${i}`),
	);
	const sectors = Array.from({ length: 10_000 }, (_, sector) => sector);
	assert.deepEqual(await w.copyAll(holdingsOf(sectors)), sectors);
	assert.equal(w.reads.length, 100);
});

test('unreadable files and unavailable paths wait for a retry', async (t) => {
	const w = await world(t);
	w.disk = (sector) => (sector === 2 ? undefined : filled(1));
	const holdings = holdingsOf([0, 1, 2], [{ path: '/odd', kind: 'unavailable', reason: 'it hangs' }]);
	await w.copyAll(holdings);
	assert.deepEqual(w.reads, [{ storage: ['/even'], sectors: [2, 0] }]);
	assert.deepEqual(await w.copyAll(holdings), []);
	w.keeper.retry();
	assert.deepEqual(await w.copyAll({ ...holdings, problems: [] }), [1, 2]);
});

test('a path whose read hung is left alone until the retry', async (t) => {
	const w = await world(t);
	w.hung = '/odd';
	await w.copyAll(holdingsOf([1]));
	assert.deepEqual(await w.copyAll(holdingsOf([1, 2, 3])), [2]);
	w.keeper.retry();
	assert.deepEqual(await w.copyAll(holdingsOf([1, 2, 3])), [3]);
});
