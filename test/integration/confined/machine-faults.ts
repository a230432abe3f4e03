/** Faults that only a real kernel can stage. The drill shows what follows from each of these alarms. */
import assert from 'node:assert/strict';
import { execFileSync, execSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { parameterFiles } from '../../../src/domain/proofs/parameters.ts';
import { NativeVerifier } from '../../../src/io/native/proving/verifier.ts';
import { isDenied } from '../../../src/io/native/storage/storage-texts.ts';
import { NativeVanillaSource } from '../../../src/io/native/storage/vanilla-source.ts';
import { NativeChild } from '../../../src/io/native/worker/native-child.ts';
import { homeSteps } from '../../../src/node/monitoring/observations/rehearsal/home.ts';
import { ParamsStep } from '../../../src/node/monitoring/observations/rehearsal/params-step.ts';
import { SpoolStep } from '../../../src/node/monitoring/observations/rehearsal/spool-step.ts';
import { NO_COMMITMENT } from '../../../src/node/monitoring/observations/rehearsal/stored-sectors.ts';
import { pathAlarms } from '../../../src/node/proving/storage/path-alarms.ts';
import { lacksMemory } from '../../../src/node/proving/workers/lacks-memory.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { ensureNative, ensureParams, ensureSectors, nativeChild } from '../../support/native-fixtures.ts';
import { silentLog as log } from '../../support/silent-log.ts';
import { systemClock } from '../../support/system-clock.ts';
import { until } from '../../support/until.ts';

const root = mkdtempSync(join(tmpdir(), 'poster-faults-'));
after(() => rmSync(root, { recursive: true }));
const attempt = { signal: new AbortController().signal, timeoutMs: 1_000 };
const parts = {
	clock: new ManualClock(),
	core: { self: 'self', nameOf: () => 'node-1', hasRole: () => true },
	roster: () => ({ peers: [{ id: 'self', miners: [] }], miners: [{ miner: 1000 }] }),
	health: { summaries: () => [] },
};

function smallDisk(t: TestContext): string {
	const path = mkdtempSync(join(root, 'disk-'));
	execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=40m', 'none', path]);
	t.after(() => execFileSync('umount', [path]));
	return path;
}

/** The returned function frees the space. */
function fill(path: string): () => void {
	const { bavail, bsize } = statfsSync(path);
	writeFileSync(join(path, 'filler'), Buffer.alloc(bavail * bsize));
	return () => rmSync(join(path, 'filler'));
}

async function found(step): Promise<string> {
	const problems = await step.run(attempt);
	return problems.map(({ code, facts }) => `${code} ${facts.path}: ${facts.reason} ${facts.advice}`).join();
}

function runPrintedChmod(text: string): void {
	execSync(/`(chmod [^`]+)`/.exec(text)?.[1] ?? assert.fail(`no chmod in: ${text}`));
}

test('a spool that is full, read-only or forbidden is named, and passes after its fix', async (t) => {
	const path = smallDisk(t);
	const [step] = new SpoolStep({ ...parts, config: { spool: { path, maxBytes: 2 ** 31 } }, proofTypes: [10] }).steps();
	const free = fill(path);
	assert.match(await found(step), RegExp(`^spool-unusable ${path}: .* is full.* Free space`));
	free();
	execFileSync('mount', ['-o', 'remount,bind,ro', path]);
	assert.match(await found(step), RegExp(`^spool-unusable ${path}: .* read-only file system.* mount it read-write`));
	execFileSync('mount', ['-o', 'remount,bind,rw', path]);
	chmodSync(path, 0);
	const text = await found(step);
	assert.match(text, RegExp(`^spool-unusable ${path}: .* permission denied`));
	runPrintedChmod(text);
	assert.equal(await found(step), '');
});

test('a full home is named until space is freed', async (t) => {
	const path = smallDisk(t);
	const [step] = homeSteps({ ...parts, home: { paths: { root: path } } })();
	const free = fill(path);
	assert.match(await found(step), RegExp(`^store-stalled ${path}: .* its disk has only .* Free space on node-1`));
	free();
	assert.equal(await found(step), '');
});

test('a forbidden parameter file is named, and passes after its fix', async (t) => {
	const folder = join(root, 'params');
	const names = parameterFiles([10], true).map(({ name }) => name);
	for (const name of names) cpSync(join(await ensureParams(), name), join(folder, name));
	const child = await nativeChild('verify', '--params', folder, '--test-params');
	t.after(() => child.close());
	const workers = { verifier: new NativeVerifier(child) };
	const [step] = new ParamsStep(
		{ ...parts, workers, config: { proofs: { testParameters: folder } } },
		10,
		true,
	).steps();
	const file = join(folder, names[1]);
	chmodSync(file, 0);
	const text = await found(step);
	assert.match(text, RegExp(`^params-unusable ${file}: .* permission denied`));
	runPrintedChmod(text);
	assert.equal(await found(step), '');
});

const needsAcl = { skip: spawnSync('setfacl', ['--version']).status !== 0 && 'needs setfacl' };

test('a forbidden storage path gets advice about permissions', needsAcl, async (t) => {
	const path = join(root, 'storage');
	for (const name of ['update', 'update-cache']) mkdirSync(join(path, name), { recursive: true });
	cpSync((await ensureSectors(1000, 4)).dir, path, { recursive: true });
	const source = new NativeVanillaSource(await nativeChild('vanilla', '--storage', path), systemClock);
	t.after(() => source.close());
	t.after(() => execFileSync('chmod', ['-R', 'u+rwX', path]));
	const alarm = async () => pathAlarms('node-1', new Map([[1000, await source.holdings(1000)]])).unavailable.get(path);
	assert.equal(await alarm(), undefined);
	chmodSync(path, 0);
	await until('the path is unavailable', async () => (await alarm()) !== undefined);
	// This namespace has one user, who owns the path. So the entry for the service's user becomes that of the owner.
	const [, grant] = /run `([^`]+)`/.exec((await alarm()).advice);
	execSync(grant.replaceAll('sudo ', '').replaceAll('u:poster-node:', 'u::'));
	await until('the path is available', async () => (await alarm()) === undefined);
});

test('a forbidden cache is not listed, and a read of its sector names the cause', async (t) => {
	const path = join(root, 'cache-storage');
	cpSync((await ensureSectors(1000, 4)).dir, path, { recursive: true });
	const [name] = readdirSync(join(path, 'cache'));
	const cache = join(path, 'cache', name);
	const sector = Number(name.split('-')[2]);
	chmodSync(cache, 0);
	t.after(() => chmodSync(cache, 0o700));
	const source = new NativeVanillaSource(await nativeChild('vanilla', '--storage', path), systemClock);
	t.after(() => source.close());
	const listed = (await source.holdings(1000)).pages.get(0);
	assert.deepEqual([listed.size, listed.has(sector)], [3, false]);
	const request = {
		miner: 1000,
		proofType: 10,
		randomness: NO_COMMITMENT,
		sectors: [{ number: sector, commR: NO_COMMITMENT }],
	};
	const [{ failure, detail }] = await Array.fromAsync(source.generate(request, attempt.signal));
	assert.deepEqual([failure, detail.startsWith(cache), isDenied(detail)], ['unreadable', true, true], detail);
});

test('the failure of a worker that cannot allocate counts as a lack of memory', async (t) => {
	const params = ['--params', await ensureParams(), '--test-params'];
	for (const [mode, ...words] of [
		['prove', ...params],
		['verify', ...params],
		['vanilla', '--storage', root],
	]) {
		// This limit is too low for any worker to start its threads.
		const command = ['sh', '-c', 'ulimit -d 1024; exec "$@"', 'sh', await ensureNative(), mode, ...words];
		const options = { command, env: process.env, scratch: join(root, mode), nice: 0 };
		const child = new NativeChild({ clock: systemClock, log }, options);
		t.after(() => child.close());
		await assert.rejects(child.start(), lacksMemory);
	}
});
