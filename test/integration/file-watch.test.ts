/** Without a chain node, a storage node judges its own files. The vanilla worker and the files are real. */
import assert from 'node:assert/strict';
import { cp, mkdtemp, readdir, readFile, rename, rm, truncate, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { listReplicas, readPAuxFiles } from '../../src/io/native/storage/repair.ts';
import { NativeVanillaSource } from '../../src/io/native/storage/vanilla-source.ts';
import { FileWatch } from '../../src/node/operations/repair/file-watch.ts';
import { OwnSectors, serveStoredSectors } from '../../src/node/operations/repair/own-sectors.ts';
import { VanishedSectors } from '../../src/node/operations/repair/vanished-sectors.ts';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { ensureNative, ensureSectors, nativeChild } from '../support/native-fixtures.ts';
import { FAST, slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';
import { systemClock } from '../support/system-clock.ts';
import { host } from '../support/system-host.ts';

const MINER = 1001;
const EPOCH_MS = 30_000;
const attempt = { signal: new AbortController().signal, timeoutMs: 60_000 };
const worker = [await ensureNative()];
const sealed = await ensureSectors(MINER, 4);

async function world(t, { isShare = false } = {}) {
	const root = await mkdtemp(join(tmpdir(), 'poster-file-watch-'));
	const path = join(root, 'a');
	const other = join(root, 'b');
	await cp(sealed.dir, path, { recursive: true });
	await cp(sealed.dir, other, { recursive: true, filter: (name) => !/s-t0/.test(name) });
	const mount = isShare ? await slowMount(path, FAST, { nameCacheSeconds: 0, pageCache: false }) : undefined;
	const source = new NativeVanillaSource(
		await nativeChild('vanilla', '--storage', mount?.path ?? path, '--storage', other),
		systemClock,
	);
	t.after(async () => {
		await source.close();
		await mount?.close();
		await rm(root, { recursive: true });
	});
	const clock = new ManualClock();
	const store = new MemoryStore();
	const mesh = { chain: [], storage: [{ id: 'peer' }], atPeer: Bitfield.empty };
	const core = {
		self: 'self',
		hasRole: () => true,
		nameOf: () => 'store-1',
		longEpochMs: () => EPOCH_MS,
		members: (role) => mesh[role],
		holdingsOf: () => mesh.atPeer,
	};
	const ports = {
		...host,
		clock,
		core,
		source,
		own: new OwnSectors(source, host.random),
		roster: () => ({
			peers: [{ id: 'self', roles: ['storage'], miners: [] }, ...mesh.chain],
			miners: [{ miner: MINER }],
		}),
		replicas: (minerId, one) => listReplicas({ worker, storage: [one], minerId, timeoutMs: 30_000 }),
		caches: async (minerId, one, sectors) =>
			Bitfield.of(
				(await readPAuxFiles({ worker, storage: [one], minerId, timeoutMs: 30_000 }, [...sectors])).files.keys(),
			),
	};
	const self = {
		path,
		other,
		mount,
		clock,
		mesh,
		source,
		file: (kind, sector, ...names) => join(path, kind, `s-t0${MINER}-${sector}`, ...names),
		async remove(sector, kinds = ['sealed', 'cache']) {
			for (const kind of kinds) await rm(self.file(kind, sector), { recursive: true });
		},
		async restart() {
			const vanished = new VanishedSectors(store);
			await vanished.load();
			self.watch = new FileWatch({ ...ports, vanished });
		},
		async problems() {
			// The worker takes a recently written file for one that is still arriving.
			for (const name of await readdir(root, { recursive: true })) await utimes(join(root, name), 1e9, 1e9);
			self.watch.scanned(MINER, await source.holdings(MINER));
			return (await self.watch.steps()[0]?.run(attempt)) ?? [];
		},
	};
	await self.restart();
	assert.deepEqual(await self.problems(), []);
	return self;
}

test('sectors that vanish in bulk raise an alarm, which outlasts a restart and ends with `forget`', async (t) => {
	const w = await world(t);
	for (const sector of [0, 1, 2]) await w.remove(sector);
	const facts = { node: 'store-1', path: w.path, miner: 'f01001', count: 3 };
	assert.partialDeepStrictEqual(await w.problems(), [{ code: 'storage-unavailable', facts }]);
	await w.restart();
	w.clock.advance(1000 * EPOCH_MS);
	assert.match((await w.problems())[0].facts.advice, /`poster-node sectors forget` on store-1/);
	assert.equal((await w.watch.forget())[0].sectors.size, 3);
	await w.restart();
	assert.deepEqual(await w.problems(), []);
});

test('I/O errors on a share raise an alarm, unless the whole path has one', { skip: WITHOUT_FUSE }, async (t) => {
	const w = await world(t, { isShare: true });
	w.mount.fail('reads');
	const [{ facts }] = await w.problems();
	assert.match(facts.reason, /For f01001 .*os error 5/);
	assert.match(facts.advice, /^Check the disks and any file server[^`]*$/);
	w.mount.fail('all');
	assert.deepEqual(await w.problems(), []);
	w.mount.resume();
	assert.deepEqual(await w.problems(), []);
});

test('one deleted cache raises an alarm until it is back', async (t) => {
	const w = await world(t);
	await w.remove(2, ['cache']);
	assert.match((await w.problems())[0].facts.reason, /^1 sector .* For f01001 \(2\): the cache is gone/);
	await cp(join(sealed.dir, 'cache'), join(w.path, 'cache'), { recursive: true });
	assert.deepEqual(await w.problems(), []);
});

test('a cache that is deleted while the node is stopped raises an alarm with its path', async (t) => {
	const w = await world(t);
	await w.remove(2, ['cache']);
	await w.restart();
	assert.partialDeepStrictEqual(await w.problems(), [{ facts: { path: w.path, count: 1 } }]);
});

test('one deleted replica raises an alarm until its cache is removed too', async (t) => {
	const w = await world(t);
	await w.remove(2, ['sealed']);
	assert.match((await w.problems())[0].facts.reason, /^1 sector .* For f01001 \(2\): the replica is gone/);
	await w.remove(2, ['cache']);
	assert.deepEqual(await w.problems(), []);
});

test('sectors that end one by one, or move to another path or node, raise nothing', async (t) => {
	const w = await world(t);
	for (const kind of ['sealed', 'cache']) await rename(w.file(kind, 0), w.file(kind, 0).replace(w.path, w.other));
	await w.remove(1);
	assert.deepEqual(await w.problems(), []);
	w.clock.advance(121 * EPOCH_MS);
	assert.deepEqual(await w.problems(), []);
	w.mesh.atPeer = Bitfield.of([2]);
	for (const sector of [2, 3]) await w.remove(sector);
	assert.deepEqual(await w.problems(), []);
});

test('damaged files raise an alarm, also if no sector is left to show the sector size', async (t) => {
	const w = await world(t);
	await truncate(w.file('sealed', 1), 100);
	assert.partialDeepStrictEqual(await w.problems(), [{ facts: { path: w.path, count: 1 } }]);
	await cp(sealed.dir, w.path, { recursive: true });
	assert.deepEqual(await w.problems(), []);
	for (const sector of [0, 1, 2, 3]) await rm(w.file('cache', sector, 'sc-02-data-tree-r-last.dat'));
	assert.match((await w.problems())[0].facts.reason, /^4 sectors .*tree-r-last/);
	assert.match((await new OwnSectors(w.source, host.random).read(MINER, 0, attempt.signal)).damage, /tree-r-last/);
});

test('a miner with a chain node is left to it', async (t) => {
	const w = await world(t);
	w.mesh.chain = [{ id: 'chain', roles: ['chain'], miners: [] }];
	for (const sector of [0, 1, 2]) await w.remove(sector);
	assert.deepEqual(await w.problems(), []);
	w.mesh.chain = [];
	await w.restart();
	assert.deepEqual(await w.problems(), [], 'the sectors may have ended under the chain node');
});

test('a sector whose p_aux differs from the saved copy is not offered to a prover', async (t) => {
	const w = await world(t);
	const saved = await Promise.all([0, 1, 2, 3].map((sector) => readFile(w.file('cache', sector, 'p_aux'))));
	// With another comm_c, the files still yield a vanilla proof for the commitment that they imply.
	await writeFile(w.file('cache', 2, 'p_aux'), Buffer.from(saved[2]).fill(1, 0, 8));
	const handlers = [];
	const node = {
		...host,
		core: { holdingsOf: () => Bitfield.of([0, 1, 2, 3]) },
		queries: { handle: (_, run) => handlers.push(run) },
	};
	const offered = async (get) => {
		serveStoredSectors(node, new OwnSectors(w.source, host.random), { get });
		const { sectors } = await handlers.pop()({ miner: MINER, proofTypes: [10] }, 'peer', attempt.signal);
		return sectors.map(({ number }) => number);
	};
	assert.deepEqual(await offered(async () => undefined), [0, 1, 2, 3]);
	assert.deepEqual(await offered(async (_, sector) => saved[sector]), [0, 1, 3]);
});
