import assert from 'node:assert/strict';
import { chmod, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { checkGpuLocks } from '../../../../../src/node/proving/workers/gpu-locks.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-locks-');

const check = (slots: string): Promise<void> =>
	checkGpuLocks(parseConfig(`[prover]\nslots = ${slots}`, join(root, 'config.toml')));

test('an unusable lock_dir is refused, and existing lock files are kept', async () => {
	const held = join(root, 'good', 'bellman.gpu.lock');
	await mkdir(join(root, 'good'));
	await writeFile(held, 'of a sealing process');
	await check(
		'[{ kind = "gpu", lock_dir = "good" }, { kind = "gpu", device = 1 }, { kind = "cpu", lock_dir = "none" }]',
	);
	assert.equal(await readFile(held, 'utf8'), 'of a sealing process');
	for (const name of ['bellman.priority.lock', 'bellman.gpu.lock']) {
		// Unlike a file mode, a directory at that path also stops root.
		await mkdir(join(root, name, name), { recursive: true });
		const message = `[prover] lock_dir: ${join(root, name, name)} cannot be opened`;
		await assert.rejects(check(`[{ kind = "gpu", lock_dir = "${name}" }]`), { code: 'config-locks', message });
	}
});

test('every user may write our lock files, including those of release 0.1', async () => {
	const folder = join(root, 'shared');
	await mkdir(folder);
	await writeFile(join(folder, 'bellman.gpu.lock'), '', { mode: 0o644 });
	await check('[{ kind = "gpu", lock_dir = "shared" }]');
	for (const name of ['bellman.priority.lock', 'bellman.gpu.lock']) {
		assert.equal((await stat(join(folder, name))).mode & 0o777, 0o666);
	}
});

test('no lock file is created in a sticky directory, but the directory must exist', async () => {
	const slots = '[{ kind = "gpu", lock_dir = "sticky" }]';
	await assert.rejects(check(slots), { code: 'config-locks' });
	await mkdir(join(root, 'sticky'));
	await chmod(join(root, 'sticky'), 0o1777);
	await check(slots);
	assert.deepEqual(await readdir(join(root, 'sticky')), []);
});

test('a user who may not create the lock files is told how to get access', async (t) => {
	await mkdir(join(root, 'closed'), { mode: 0o555 });
	if (process.getuid() === 0) {
		await chmod(root, 0o755);
		process.seteuid(65_534);
		t.after(() => process.seteuid(0));
	}
	const advice = new RegExp(`sudo setfacl -m u:${process.geteuid()}:rwx ${root}/closed`);
	await assert.rejects(check('[{ kind = "gpu", lock_dir = "closed" }]'), { code: 'config-locks', advice });
});
