/** A node that is stopped during startup leaves nothing behind, and one that starts after a mishap runs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { homePaths } from '../../src/node/base/home/home.ts';
import { CLI_MAIN } from '../support/cli.ts';
import { alive } from '../support/descendants.ts';
import { endlessProgram } from '../support/endless-program.ts';
import { configured, found, succeeds } from '../support/founder.ts';
import { started, status } from '../support/running-home.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

test('SIGTERM during the first native build stops both the node and the build', async (t) => {
	const root = temporaryFolder('poster-interrupted-', t);
	const home = join(root, 'home');
	await found(home);
	await configured(home, '[prover]\n');
	const cargo = await endlessProgram(root, 'cargo');
	const env: NodeJS.ProcessEnv = { ...process.env, XDG_CACHE_HOME: join(root, 'cache') };
	env['PATH'] = `${cargo.bin}:${env['PATH']}`;
	delete env['POSTER_NATIVE'];
	const node = spawn(process.execPath, [CLI_MAIN, 'start', '--home', home], { env, stdio: ['ignore', 'pipe', 'pipe'] });
	t.after(() => node.kill('SIGKILL'));
	let stderr = '';
	for (const stream of [node.stdout, node.stderr]) {
		stream.setEncoding('utf8').on('data', (text: string) => {
			stderr += text;
		});
	}
	await until('it builds', async () => (await cargo.pids()).length === 2);
	node.kill('SIGTERM');
	assert.deepEqual(await once(node, 'close'), [0, null], stderr);
	await until('the build is gone', async () => (await alive(await cargo.pids())).length === 0);
	await assert.rejects(stat(homePaths(home).lock), { code: 'ENOENT' });
});

test('a node runs although its output goes to a full disk, and the next one waits while it stops', async (t) => {
	const home = join(temporaryFolder('poster-restart-', t), 'home');
	await found(home);
	await configured(home);
	const full = openSync('/dev/full', 'w');
	// The delay stands for open requests or a slow disk: the node keeps its lock until it gets SIGUSR2.
	const slowExit = `data:text/javascript,
		import fs from 'node:fs/promises'; import { once } from 'node:events'; import module from 'node:module';
		const { rm } = fs; const resumed = once(process, 'SIGUSR2'); const alive = setInterval(() => {}, 1000);
		void resumed.then(() => clearInterval(alive));
		fs.rm = async (path, ...rest) => rm(path.endsWith('/lock') ? await resumed.then(() => path) : path, ...rest);
		module.syncBuiltinESMExports();`;
	for (const stop of [(old) => old.kill(), () => succeeds('stop', '--home', home)]) {
		const args = [CLI_MAIN, 'start', '--home', home];
		const old = spawn(process.execPath, ['--import', slowExit, ...args], { stdio: ['ignore', full, full] });
		t.after(() => old.kill('SIGKILL'));
		const exit = once(old, 'exit');
		await until('it runs', () => status(home).catch(() => old.exitCode !== null));
		await stop(old);
		const next = await started(home, (told) => told.includes(`(process ${old.pid}), which is`) && old.kill('SIGUSR2'));
		assert.deepEqual(await exit, [0, null]);
		next.kill();
		await once(next, 'exit');
	}
});
