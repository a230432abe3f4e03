/** Installs the last commit in each documented way and uses it outside the checkout. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { programVersion } from '../../src/node/base/runtime/version.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const repository = resolve(import.meta.dirname, '../..');
const root = temporaryFolder('poster-install-');

const run = async (command, args, options = {}) =>
	(await promisify(execFile)(command, args, { cwd: root, ...options })).stdout.trim().split('\n').at(-1);

// An installation must not need npm or cargo, nor the archive the system's Node. Only the launcher's tools are in PATH.
const env = { ...process.env, PATH: join(root, 'tools') };
await mkdir(env.PATH);
for (const tool of ['dirname', 'readlink']) await symlink(`/usr/bin/${tool}`, join(env.PATH, tool));

async function assertWorks(command, variables = {}) {
	const options = { env: { ...env, ...variables } };
	assert.equal(await run(command, ['--version'], options), programVersion());
	assert.deepEqual(JSON.parse(await run(command, ['demo', '--json'], options)).failures, []);
}

const archive = await run(process.execPath, [join(repository, 'scripts/release.ts'), '--out', root, '--fast']);
await run('tar', ['-xzf', archive]);

test('the release archive runs the demo with its own worker', async () => {
	const command = join(archive.replace('.tar.gz', ''), 'bin/poster-node');
	await assertWorks(command, { POSTER_NATIVE: undefined, XDG_CACHE_HOME: join(root, 'cache') });
});

for (const [name, args, bin] of [
	['git', [`git+file://${repository}`], 'node_modules/.bin'],
	['global-git', ['--global', `git+file://${repository}`], 'bin'],
	['tarball', ['--global', join(root, `poster-node-${programVersion()}.tgz`)], 'bin'],
] as const) {
	test(`a ${name} installation runs the demo`, async () => {
		await run('npm', ['install', '--prefer-offline', '--prefix', join(root, name), ...args]);
		await assertWorks(join(root, name, bin, 'poster-node'), { POSTER_NODEJS: process.execPath });
	});
}
