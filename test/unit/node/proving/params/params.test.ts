import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import {
	type ParameterFile,
	PUBLISHED_PARAMETERS,
	parameterFiles,
} from '../../../../../src/domain/proofs/parameters.ts';
import { folderSource } from '../../../../../src/io/params/source.ts';
import { lockHome, takeLock } from '../../../../../src/node/base/home/lock.ts';
import { fetchParameters, verifyParameters } from '../../../../../src/node/proving/params/params.ts';
import { madeKey, madeParameters } from '../../../../support/parameter-file.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';

const root = temporaryFolder('poster-fetch-');
let folders = 0;

const made = [madeKey('one'), madeParameters('one')];
const files = made.map(({ entry }) => entry);

async function newFolder(...present: readonly number[]): Promise<string> {
	const folder = join(root, `folder-${folders++}`);
	await mkdir(folder);
	for (const index of present) {
		const { entry, bytes } = made[index] as (typeof made)[number];
		await writeFile(join(folder, entry.name), bytes);
	}
	return folder;
}

const lockOf = (folder: string, { name }: ParameterFile): string => join(folder, `.${name}.lock`);

const FOREIGN_LOCK = JSON.stringify({ pid: process.pid, started: 'another-boot 1' });

const options = (folder: string, wanted: readonly ParameterFile[] = files) => ({
	folder,
	files: wanted,
	onStep: () => undefined,
	signal: new AbortController().signal,
});

test('only missing files are fetched, and no temporary files remain', async () => {
	const folder = await newFolder(0);
	const source = await newFolder(0, 1);
	const fetched = await fetchParameters(systemClock, [folderSource(source)], options(folder));
	assert.deepEqual(
		fetched.map((file) => file.source),
		[null, source],
	);
	assert.deepEqual((await readdir(folder)).sort(), files.map(({ name }) => name).sort());
});

test('a complete folder may be read-only', async (t) => {
	const folder = await newFolder(0, 1);
	await chmod(folder, 0o555);
	// Restore write access so that cleanup works without root.
	t.after(() => chmod(folder, 0o755));
	const fetched = await fetchParameters(systemClock, [], options(folder));
	assert.ok(fetched.every(({ source }) => source === null));
	assert.equal((await readdir(folder)).length, files.length);
});

test('an invalid existing file is never overwritten', async () => {
	const folder = await newFolder();
	const source = await newFolder(0, 1);
	await writeFile(join(folder, files[1]?.name ?? ''), 'something else');
	await assert.rejects(fetchParameters(systemClock, [folderSource(source)], options(folder)), {
		code: 'params-truncated',
	});
	assert.equal(await readFile(join(folder, files[1]?.name ?? ''), 'utf8'), 'something else');
});

test('a fetch does not start without enough disk space', async () => {
	const folder = await newFolder();
	const huge = { ...(files[1] as ParameterFile), bytes: 1e18 };
	await assert.rejects(fetchParameters(systemClock, [], options(folder, [huge])), {
		code: 'params-no-space',
		message: /free but needs 1000000000\.\d GB/,
	});
});

test('a folder that cannot be created is reported at once', { skip: process.platform !== 'linux' }, async () => {
	await assert.rejects(fetchParameters(systemClock, [], options('/proc/poster')), { code: 'params-io' });
});

test('the folder and its parents are created world-readable', async () => {
	const folder = join(root, 'above', 'new');
	const source = await newFolder(0, 1);
	await fetchParameters(systemClock, [folderSource(source)], options(folder));
	const mode = (await stat(folder)).mode & 0o777;
	assert.equal(mode, 0o755 & ~process.umask());
});

test('only one process of a machine fetches a file at a time', async () => {
	const folder = await newFolder();
	const lock = await lockHome(lockOf(folder, files[0]));
	await assert.rejects(fetchParameters(systemClock, [], options(folder)), (error) => {
		assert.ok(isPosterError(error, 'params-in-use'));
		assert.equal(error.meta['pid'], process.pid);
		return true;
	});
	// `start` waits instead.
	const clock = { ...systemClock, sleep: () => lock.release() };
	await fetchParameters(clock, [folderSource(await newFolder(0, 1))], { ...options(folder), waitsForLocal: true });
});

test("a fetch waits for another machine's download of the same file, and resumes it if that machine dies", async (t) => {
	const source = await newFolder(0, 1);
	const { entry, bytes } = made[1];
	const longAgo = new Date(Date.now() - 61_000);
	const finishes = (folder) => writeFile(join(folder, entry.name), bytes).then(() => rm(lockOf(folder, entry)));
	const dies = (folder) => utimes(lockOf(folder, entry), longAgo, longAgo);
	for (const [otherMachine, expected] of [
		[finishes, null],
		[dies, source],
	]) {
		const folder = await newFolder();
		await writeFile(lockOf(folder, entry), FOREIGN_LOCK);
		const clock = { ...systemClock, sleep: t.mock.fn(() => otherMachine(folder)) };
		const wasLocked = new Set();
		const onStep = ({ what }) => what === 'checking' && wasLocked.add(existsSync(lockOf(folder, entry)));
		const fetched = await fetchParameters(clock, [folderSource(source)], { ...options(folder), onStep });
		assert.deepEqual(
			fetched.map((file) => file.source),
			[source, expected],
		);
		assert.deepEqual([...wasLocked], expected ? [] : [false], "another machine's file is checked, without the lock");
		assert.equal(clock.sleep.mock.callCount(), 1);
		assert.equal((await readdir(folder)).length, files.length);
	}
});

test('a download that has stalled beyond its lease leaves the file to the machine that took over', async () => {
	const { entry, bytes } = made[1];
	const folder = await newFolder();
	const path = join(folder, entry.name);
	let nowMs = Date.now();
	const clock = { ...systemClock, wallMs: () => nowMs, sleep: () => rm(lockOf(folder, entry)) };
	async function* chunks() {
		yield bytes.subarray(0, 5000);
		await writeFile(lockOf(folder, entry), FOREIGN_LOCK);
		await writeFile(`${path}.part`, bytes);
		await rename(`${path}.part`, path);
		nowMs += 61_000;
		yield Buffer.alloc(bytes.length - 5000);
	}
	const source = { name: 'bad', open: async () => ({ total: bytes.length, offset: 0, chunks: chunks() }) };
	assert.deepEqual(await fetchParameters(clock, [source], options(folder, [entry])), [{ file: entry, source: null }]);
	assert.ok(bytes.equals(await readFile(path)));
});

test('the holder of a lease keeps renewing it', async () => {
	const path = join(await newFolder(), 'lock');
	const lock = await takeLock(path, assert.fail, { ms: 120, clock: systemClock });
	for (const renewal of ['a renewal', 'the next one']) {
		await utimes(path, 0, 0);
		await until(renewal, async () => (await stat(path)).mtimeMs > 0);
	}
	await lock.release();
});

test('verify checks every file, even after a failure', async () => {
	const folder = await newFolder(1);
	const findings = await verifyParameters(options(folder));
	assert.deepEqual(
		findings.map(({ problem }) => problem?.code),
		['params-missing', undefined],
	);
});

test('a verifier needs only the verifying keys', () => {
	const keys = parameterFiles([13], false);
	assert.deepEqual(
		keys.map(({ part, bytes }) => [part, bytes]),
		[['key', 2_481_508]],
	);
	assert.deepEqual(
		parameterFiles([13], true).map(({ part }) => part),
		['key', 'parameters'],
	);
});

test('the published list names each circuit once', () => {
	assert.equal(PUBLISHED_PARAMETERS.length, 20);
	for (const field of ['name', 'cid', 'digest'] as const) {
		assert.equal(new Set(PUBLISHED_PARAMETERS.map((file) => file[field])).size, 20, field);
	}
});
