/** The helper process through which a node reaches its operator's paths. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { MOUNT_FOLDER_CALLS } from '../../src/mounts/helper.ts';
import { isolateMounts, mounts } from '../../src/mounts/index.ts';
import { alive, descendants } from '../support/descendants.ts';
import { FAST, slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

/** A folder with one file, named `file`. */
async function folderFor(t: TestContext): Promise<string> {
	const folder = temporaryFolder('poster-mounts-', t);
	await writeFile(join(folder, 'file'), 'content');
	return folder;
}

test('calls return values and system errors, and a helper that has died is replaced', async (t) => {
	const file = join(await folderFor(t), 'file');
	const isolation = isolateMounts();
	t.after(() => isolation[Symbol.dispose]());
	assert.equal(String((await mounts.read(file, 3, 100)).bytes), 'tent');
	await assert.rejects(mounts.stat(`${file}-not`), { code: 'ENOENT', syscall: 'stat' });
	const [first] = await descendants(process.pid);
	process.kill(first, 'SIGSTOP');
	const lost = assert.rejects(mounts.stat(file), { code: 'EIO' });
	await new Promise(setImmediate);
	process.kill(first, 'SIGKILL');
	await lost;
	assert.equal((await mounts.stat(file)).size, 7);
	const helpers = await descendants(process.pid);
	isolation[Symbol.dispose]();
	await until('the helper ends', async () => (await alive(helpers)).length === 0);
});

test('of two nodes in one process, the one that stops leaves the calls of the other alone', {
	timeout: 60_000,
}, async (t) => {
	const file = join(await folderFor(t), 'file');
	using _ = isolateMounts();
	const stopping = isolateMounts();
	const call = mounts.stat(file);
	await new Promise(setImmediate);
	stopping[Symbol.dispose]();
	assert.equal((await call).size, 7);
});

test("a hung folder takes neither this process's threads nor other folders'", { skip: WITHOUT_FUSE }, async (t) => {
	const folder = await folderFor(t);
	await using mount = await slowMount(folder, FAST, { nameCacheSeconds: 0 });
	using _ = isolateMounts();
	mount.hang();
	const hung = join(mount.path, 'file');
	const waiting = Array.from({ length: MOUNT_FOLDER_CALLS }, () => mounts.readFile(hung));
	await until('a call hangs', () => mount.hung() > 0);
	await assert.rejects(mounts.stat(hung), { code: 'EBUSY' });
	assert.equal(await readFile(join(folder, 'file'), 'utf8'), 'content');
	assert.equal(String(await mounts.readFile(join(folder, 'file'))), 'content');
	mount.resume();
	assert.deepEqual(new Set((await Promise.all(waiting)).map(String)), new Set(['content']));
});
