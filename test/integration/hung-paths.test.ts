/** Code outside the native worker, on a real mount that hangs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { probeStorage } from '../../src/io/native/storage/probe-storage.ts';
import { findReplicas } from '../../src/io/native/storage/replica-files.ts';
import { checkMountTable, isolateMounts, mounts } from '../../src/mounts/index.ts';
import { addIndexedSector } from '../support/sector-farm.ts';
import { FAST, slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';
import { until } from '../support/until.ts';

const TIMEOUT_MS = 2_000;

/** Two storage paths with a copy of sector 1. The first is a mount. */
async function twoPaths(t: TestContext) {
	const root = await mkdtemp(join(tmpdir(), 'poster-hung-'));
	const [disk, bad, good] = ['disk', 'mnt/a', 'mnt/b'].map((name) => join(root, name));
	for (const path of [disk, good]) {
		addIndexedSector(path, 1000, 1);
		await writeFile(join(path, 'sectorstore.json'), '{}');
	}
	await mkdir(join(root, 'mnt/other'));
	const mount = await slowMount(disk, FAST, { at: bad, nameCacheSeconds: 0, pageCache: false });
	t.after(async () => {
		await mount.close();
		await rm(root, { recursive: true });
	});
	return { root, mount, bad, good };
}

test('a hung path hides no other, and repeated looks leave one waiting call', { skip: WITHOUT_FUSE }, async (t) => {
	const { root, mount, bad, good } = await twoPaths(t);
	mount.hang();
	for (let i = 0; i < 5; i++) {
		assert.deepEqual(await probeStorage('scan', [[`${root}/m*/*`], 'sectorstore.json'], TIMEOUT_MS), [bad, good]);
	}
	assert.deepEqual(await probeStorage('exist', [[`${bad}/sealed`, good, `${root}/none`]], TIMEOUT_MS), [
		null,
		true,
		false,
	]);
	assert.equal(mount.hung(), 1);
	assert.equal(await readFile(join(good, 'sectorstore.json'), 'utf8'), '{}', 'the thread pool is free');
	mount.resume();
	await until('the path is back', async () => (await probeStorage('exist', [[bad]]))[0] === true);
});

test('file calls and probes reach the mount that has replaced a hung one', { skip: WITHOUT_FUSE }, async (t) => {
	const { mount, bad, good } = await twoPaths(t);
	using _ = isolateMounts();
	await checkMountTable();
	mount.hang();
	const file = join(bad, 'sectorstore.json');
	const read = assert.rejects(mounts.readFile(file), { code: 'ENOENT' });
	assert.deepEqual(await probeStorage('exist', [[bad]], TIMEOUT_MS), [null]);
	await until('both calls hang', () => mount.hung() >= 2);
	execFileSync('fusermount3', ['-uz', bad]);
	await read;
	await using _fresh = await slowMount(good, FAST, { at: bad });
	assert.equal(String(await mounts.readFile(file)), '{}');
	assert.deepEqual(await probeStorage('exist', [[bad]]), [true]);
});

test('an external prover gets the copy that can be read', { skip: WITHOUT_FUSE }, async (t) => {
	const { mount, bad, good } = await twoPaths(t);
	const found = async () => (await findReplicas([bad, good], 1000, [{ number: 1 }]))[0];
	const on = (path: string) => ({
		number: 1,
		sealedFile: `${path}/sealed/s-t01000-1`,
		cacheDir: `${path}/cache/s-t01000-1`,
	});
	assert.deepEqual(await found(), on(bad));
	mount.fail();
	assert.deepEqual(await found(), on(good));
	mount.hang('reads');
	assert.deepEqual(await found(), on(good));
});
