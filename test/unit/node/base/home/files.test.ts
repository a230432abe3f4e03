import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import {
	makeFolder,
	makeWritableFolder,
	readSmallFile,
	writeFileAtomic,
} from '../../../../../src/node/base/home/files.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-files-');

const ALL = 1 << 20;

const FILE_IO = { code: 'file-io', advice: /./ };

test('makeFolder creates parents, is idempotent and is safe to call concurrently', async () => {
	const folder = join(root, 'a', 'b', 'c');
	await Promise.all([makeFolder(folder), makeFolder(folder), makeFolder(join(folder, 'd'))]);
	await makeFolder(folder);
	assert.equal((await stat(join(folder, 'd'))).mode & 0o777, 0o700);
});

test('makeFolder fails promptly where nothing can be created', { skip: process.platform !== 'linux' }, async () => {
	for (const folder of ['/proc/poster', '/proc/poster/home']) {
		await assert.rejects(makeFolder(folder), FILE_IO, folder);
		await assert.rejects(writeFileAtomic(join(folder, 'file'), '', 0o600), FILE_IO, folder);
	}
});

test('a file that blocks the path is reported with advice', async () => {
	const file = join(root, 'file');
	await writeFile(file, 'x');
	for (const folder of [file, join(file, 'below')]) {
		await assert.rejects(makeWritableFolder(folder), { name: 'PosterError', message: /file/, advice: /file/ });
		await assert.rejects(writeFileAtomic(join(folder, 'new'), '', 0o600), { name: 'PosterError', advice: /./ });
	}
	assert.deepEqual(await readdir(root), ['a', 'file']);
});

test('only regular files of a sensible size are read', { skip: process.platform === 'win32' }, async () => {
	const pipe = join(root, 'pipe');
	assert.equal(spawnSync('mkfifo', [pipe]).status, 0);
	for (const path of [pipe, '/dev/zero', root]) await assert.rejects(readSmallFile(path, ALL), FILE_IO);
	await assert.rejects(readSmallFile(join(root, 'file'), 0), { code: 'file-too-long', advice: /./ });
	assert.equal((await readSmallFile(join(root, 'file'), ALL))?.toString(), 'x');
	assert.equal(await readSmallFile(join(root, 'none'), ALL), undefined);
});
