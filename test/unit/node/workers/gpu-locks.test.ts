import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { parseConfig } from '../../../../src/node/config/config.ts';
import { checkGpuLocks } from '../../../../src/node/workers/gpu-locks.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-locks-'));
after(() => rm(root, { recursive: true, force: true }));

const check = (slots: string): Promise<void> =>
	checkGpuLocks(parseConfig(`[prover]\nslots = ${slots}`, join(root, 'config.toml')));

test('an unwritable lock_dir is refused, and existing lock files are kept', async () => {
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
		const message = `[prover] lock_dir: ${join(root, name, name)} cannot be written`;
		await assert.rejects(check(`[{ kind = "gpu", lock_dir = "${name}" }]`), { code: 'config-locks', message });
	}
});
