import assert from 'node:assert/strict';
import { mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { openScratch } from '../../../../src/cli/process/scratch.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

const base = temporaryFolder('scratch-test-');

/** A live pid with a different start time, as after pid reuse. */
const DEAD = JSON.stringify({ pid: process.pid, started: 'before the last boot' });

async function left(name: string, owner?: string): Promise<void> {
	await mkdir(join(base, name, 'homes'), { recursive: true });
	await writeFile(join(base, name, 'homes', 'log'), 'x');
	if (owner !== undefined) await writeFile(join(base, name, 'owner'), owner);
}

test('a run removes only the directories of killed runs', async () => {
	const living = await openScratch('run-', base);
	const kept = await openScratch('run-', base);
	await kept.keep();
	await left('run-killed', DEAD);
	await left('run-kept');
	await left('other-killed', DEAD);
	await symlink(join(base, 'other-killed'), join(base, 'run-link'));
	const next = await openScratch('run-', base);
	assert.deepEqual(
		(await readdir(base)).sort(),
		['other-killed', 'run-kept', 'run-link', ...[living, kept, next].map(({ path }) => basename(path))].sort(),
	);
	assert.deepEqual(await readdir(join(base, 'other-killed')), ['homes', 'owner']);
	await next.remove();
	assert.ok(!(await readdir(base)).includes(basename(next.path)));
});
