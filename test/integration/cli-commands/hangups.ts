/** A shell whose terminal closes sends SIGHUP to each command's process group. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { FileServer } from '../../support/fakes/file-server.ts';
import { until } from '../../support/until.ts';
import { newHome, root } from './homes.ts';

const LAUNCHER = join(import.meta.dirname, '../../../bin/poster-node');

/** Starts a command in a process group of its own, as a shell does. `prefix` is nohup, or env for no change. */
function startJob(t, prefix: string, args: readonly string[], variables = {}) {
	const env = { ...process.env, ...variables };
	const job = spawn(prefix, [LAUNCHER, ...args], { env, detached: true, stdio: 'ignore' });
	t.after(() => job.kill('SIGKILL'));
	return { pid: Number(job.pid), ended: once(job, 'exit') };
}

test('a download survives a hangup under nohup, and ends with it otherwise', async (t) => {
	for (const [prefix, outcome] of [
		['nohup', [1, null]],
		['env', [null, 'SIGHUP']],
	]) {
		const gateway = new FileServer(Buffer.alloc(10), [{ silent: true }]);
		t.after(() => gateway.stop());
		const flags = ['--home', newHome(), '--dir', newHome(), '--source', await gateway.start()];
		const { pid, ended } = startJob(t, prefix, ['params', 'fetch', '--for', 'verify', ...flags]);
		await until('the download has begun', () => gateway.paths.length > 0);
		process.kill(-pid, 'SIGHUP');
		// A command that is still alive stops gracefully, and exits with 1.
		process.kill(pid, 'SIGTERM');
		assert.deepEqual(await ended, outcome, prefix);
	}
});

test("under nohup, a command's worker survives a hangup too", async (t) => {
	const POSTER_NATIVE = join(root, 'hangs-up');
	await writeFile(POSTER_NATIVE, '#!/bin/sh\nkill -HUP 0\n', { mode: 0o755 });
	const { ended } = startJob(t, 'nohup', ['params', 'generate-test', '--dir', newHome()], { POSTER_NATIVE });
	assert.deepEqual(await ended, [0, null]);
});
