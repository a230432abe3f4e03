/** The worker's repair commands on real sectors, mounts and disks. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { listReplicas, readPAuxFiles } from '../../src/io/native/storage/repair.ts';
import { NativeVanillaSource } from '../../src/io/native/storage/vanilla-source.ts';
import { repairPlanned } from '../../src/node/operations/repair/outcome.ts';
import { findSuspects, REPAIR_LISTINGS } from '../../src/node/operations/repair/plan.ts';
import { ensureNative, ensureSectors, nativeChild } from '../support/native-fixtures.ts';
import { FAST, slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';
import { systemClock } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const MINER = 1100;
const TREE = 'sc-02-data-tree-r-last.dat';
const PATIENCE_MS = 240_000;
/** Only for calls that must hang. */
const SHORT_MS = 300;
const worker = [await ensureNative()];
const sealed = await ensureSectors(MINER, 5);
const original = (sector, name) => fs.readFileSync(join(cache(sealed.dir, sector), name));

function cache(root, sector) {
	return join(root, 'cache', `s-t0${MINER}-${sector}`);
}

/** Sector 0 has lost its cache. */
function storage(t) {
	const root = temporaryFolder('poster-repair-', t);
	fs.cpSync(sealed.dir, root, { recursive: true });
	fs.rmSync(cache(root, 0), { recursive: true });
	return root;
}

async function repair(paths, run = {}, plan = {}) {
	const [row, ...others] = await repairPlanned(
		{ node: 'here', miner: `f0${MINER}`, minerId: MINER, proofType: 10, worker, storage: paths, threads: 1, ...plan },
		{ sector: 0, holders: [], commR: sealed.sectors[0].commR, pAux: original(0, 'p_aux').toString('hex') },
		{ progress: () => undefined, unsearched: new Map(), ...run },
	);
	assert.deepEqual(others, []);
	return row;
}

test('the worker lists replicas without a cache, and reads only usable p_aux files', async (t) => {
	const root = storage(t);
	const apart = temporaryFolder('poster-repair-', t);
	fs.writeFileSync(join(cache(root, 1), 'p_aux'), Buffer.alloc(64));
	fs.writeFileSync(join(cache(root, 2), 'p_aux'), 'short');
	fs.mkdirSync(join(apart, 'update-cache'));
	fs.renameSync(cache(root, 3), join(apart, 'update-cache', `s-f0${MINER}-3`));
	const search = { worker, storage: [root, apart], minerId: MINER, timeoutMs: PATIENCE_MS };
	assert.deepEqual([...(await listReplicas(search))], [0, 1, 2, 3, 4]);
	const expected = [3, 4].map((sector) => [sector, original(sector, 'p_aux')]);
	assert.deepEqual([...(await readPAuxFiles(search, [0, 1, 2, 3, 4])).files], expected);
});

test('the search for suspects goes on after a failed path among many', async (t) => {
	const root = storage(t);
	const broken = temporaryFolder('poster-repair-', t);
	const empty = temporaryFolder('poster-repair-', t);
	fs.symlinkSync('sealed', join(broken, 'sealed'));
	// The first and the last path share a process.
	const paths = [broken, ...Array(REPAIR_LISTINGS - 1).fill(empty), root];
	const health = {
		ports: { queries: { ask: async () => ({ failed: [] }) }, members: {} },
		refresh: async () => ({ deadlines: [{ index: 0 }] }),
		ask: async () => [{ live: Bitfield.of([1, 4, 9]), faulty: Bitfield.empty }],
	};
	const holdings = { pages: new Map([[0, Bitfield.of([1])]]), problems: [] };
	const { sectors, unsearched } = await findSuspects(health, MINER, { worker, paths, holdings }, t.signal);
	assert.deepEqual([sectors, unsearched.map(({ path }) => path)], [[4], [broken]]);
});

test('a healthy cache gets another layout only with force', async (t) => {
	const root = storage(t);
	assert.equal((await repair([root])).rowsToDiscard, 1);
	const { error } = await repair([root], { rowsToDiscard: 0 });
	assert.equal(error.code, 'repair-other-layout');
	assert.match(error.advice, /--force/);
	assert.deepEqual(fs.readFileSync(join(cache(root, 0), TREE)), original(0, TREE));
	const forced = await repair([root], { rowsToDiscard: 0, force: true });
	assert.deepEqual([forced.status, forced.rowsToDiscard], ['repaired', 0]);
});

test('a worker without the command gives an error with advice', async (t) => {
	for (const other of [[join(temporaryFolder('poster-repair-', t), 'absent')], [...worker, 'unknown']]) {
		const { error } = await repair([storage(t)], {}, { worker: other });
		assert.equal(error.code, 'repair-worker');
		assert.match(error.advice, /poster-native of this release/);
	}
});

test('a read-only mount points to --out, which works', { skip: WITHOUT_FUSE }, async (t) => {
	const root = storage(t);
	fs.mkdirSync(cache(root, 0));
	fs.writeFileSync(join(cache(root, 0), 'p_aux'), original(0, 'p_aux'));
	fs.writeFileSync(join(cache(root, 0), TREE), Buffer.alloc(32, 1));
	await using mount = await slowMount(root);
	const { error } = await repair([mount.path]);
	assert.equal(error.code, 'repair-read-only');
	assert.match(error.advice, /`poster-node sectors repair 0 --miner f01100 --out repaired`/);
	const out = temporaryFolder('poster-repair-', t);
	assert.equal((await repair([mount.path], { out })).status, 'repaired');
	assert.deepEqual(fs.readFileSync(join(cache(out, 0), TREE)), original(0, TREE));

	// The advice also offers the output directory as a further storage path.
	const child = await nativeChild('vanilla', '--storage', mount.path, '--storage', out);
	const source = new NativeVanillaSource(child, systemClock);
	try {
		assert.ok((await source.holdings(MINER)).pages.get(0).has(0));
		const request = { miner: MINER, proofType: 10, randomness: '01'.repeat(32), sectors: sealed.sectors.slice(0, 1) };
		const [{ proof, detail }] = await Array.fromAsync(source.generate(request, t.signal));
		assert.ok(proof, detail);
	} finally {
		await source.close();
	}
});

test('a hung mount ends each command, and later sectors do not wait for it', { skip: WITHOUT_FUSE }, async (t) => {
	await using mount = await slowMount(storage(t), FAST, { nameCacheSeconds: 0 });
	mount.hang();
	const search = { worker, storage: [mount.path], minerId: MINER, timeoutMs: SHORT_MS };
	assert.equal((await listReplicas(search)).code, 'hung');
	assert.deepEqual(await readPAuxFiles(search, [1, 2]), { files: new Map(), hung: mount.path });
	const patient = { ...search, timeoutMs: 10 * PATIENCE_MS };
	assert.equal((await readPAuxFiles(patient, [1], AbortSignal.timeout(SHORT_MS))).hung, undefined);
	const unsearched = new Map();
	assert.equal((await repair([mount.path], { unsearched, timeoutMs: SHORT_MS })).error.code, 'repair-hung');
	assert.deepEqual([...unsearched.keys()], [mount.path]);
	assert.equal((await repair([mount.path, storage(t)], { unsearched })).status, 'repaired');
	assert.equal(
		(await repair([mount.path, temporaryFolder('poster-repair-', t)], { unsearched })).error.code,
		'repair-hung',
	);
});

test('a repair runs at the lowest priority, and a kill leaves the cache alone', { skip: WITHOUT_FUSE }, async (t) => {
	const root = storage(t);
	const replicas = temporaryFolder('poster-repair-', t);
	const replica = join(root, 'sealed', `s-t0${MINER}-0`);
	fs.renameSync(replica, join(replicas, 'replica'));
	await using mount = await slowMount(replicas);
	fs.symlinkSync(join(mount.path, 'replica'), replica);
	mount.hang('reads');
	const options = { storage: root, miner: MINER, sector: 0, 'proof-type': 10, 'comm-r': sealed.sectors[0].commR };
	const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
	const child = spawn(worker[0], ['repair', ...args, '--p-aux', original(0, 'p_aux').toString('hex')]);
	t.after(() => child.kill('SIGKILL'));
	await until('the read hangs', () => mount.hung() > 0, PATIENCE_MS);
	for (const thread of fs.readdirSync(`/proc/${child.pid}/task`)) {
		const stat = spawnSync('cat', [`/proc/${thread}/stat`], { encoding: 'utf8' }).stdout;
		const io = spawnSync('ionice', ['-p', thread], { encoding: 'utf8' }).stdout;
		// A thread that has done its work may end at any time.
		if (thread !== `${child.pid}` && !fs.existsSync(`/proc/${thread}`)) continue;
		assert.deepEqual([stat.split(') ')[1].split(' ')[16], io.trim()], ['19', 'idle']);
	}
	assert.equal((await repair([root])).error.code, 'repair-busy');
	child.kill('SIGKILL');
	mount.resume();
	await once(child, 'exit');
	assert.equal(fs.existsSync(cache(root, 0)), false);
	assert.equal((await repair([root])).status, 'repaired');
	assert.equal(fs.existsSync(join(root, 'poster-repair')), false);
});

test('a full disk is named, and the repair works once there is space', async (t) => {
	const root = storage(t);
	const disk = fs.mkdtempSync(join(tmpdir(), 'poster-full-'));
	t.after(() => {
		spawnSync('umount', [disk]);
		fs.rmdirSync(disk);
	});
	if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', disk]).status !== 0) {
		return t.skip('mounting a small disk needs root');
	}
	fs.writeFileSync(join(disk, 'filler'), Buffer.alloc(64 * 1024));
	assert.equal((await repair([root], { out: disk })).error.code, 'repair-disk-full');
	fs.rmSync(join(disk, 'filler'));
	assert.equal((await repair([root], { out: disk })).status, 'repaired');
});
