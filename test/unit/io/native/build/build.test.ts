import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ensureNative } from '../../../../../src/io/native/build/build.ts';
import { runNative } from '../../../../../src/io/native/worker/one-shot.ts';
import { alive } from '../../../../support/descendants.ts';
import { type EndlessProgram, endlessProgram } from '../../../../support/endless-program.ts';
import { setVariables } from '../../../../support/set-variables.ts';
import { until } from '../../../../support/until.ts';

async function endless(t: TestContext, name: string): Promise<EndlessProgram & { root: string }> {
	const root = await mkdtemp(join(tmpdir(), 'poster-build-test-'));
	const program = await endlessProgram(root, name);
	t.after(async () => {
		for (const pid of await alive(await program.pids())) process.kill(pid, 'SIGKILL');
		await rm(root, { recursive: true });
	});
	return { ...program, root };
}

function setPath(t: TestContext, path: string): void {
	const { PATH } = process.env;
	t.after(() => Object.assign(process.env, { PATH }));
	process.env['PATH'] = path;
}

test('a silent build reports progress, and aborting it kills cargo and its compilers', async (t) => {
	const { root, bin, pids } = await endless(t, 'cargo');
	await writeFile(join(root, 'Cargo.lock'), '');
	setPath(t, `${bin}:${process.env['PATH']}`);
	const ending = new AbortController();
	const reason = new Error('told');
	t.mock.timers.enable({ apis: ['setInterval'] });
	const onProgress = t.mock.fn();
	const build = ensureNative({ sources: root, cacheDir: join(root, 'cache'), signal: ending.signal, onProgress });
	const ended = assert.rejects(build, reason);
	await until('cargo and its compiler run', async () => (await pids()).length === 2);
	t.mock.timers.tick(5000);
	ending.abort(reason);
	await ended;
	t.mock.timers.tick(5000);
	assert.equal(onProgress.mock.callCount(), 1);
	await until('nothing is left', async () => (await alive(await pids())).length === 0);
});

test('a build for GPUs without nvcc is refused before anything is compiled', async (t) => {
	const { root, bin, pids } = await endless(t, 'cargo');
	await writeFile(join(root, 'Cargo.lock'), '');
	setPath(t, bin);
	const build = ensureNative({ sources: root, cacheDir: join(root, 'cache'), gpu: 'cuda' });
	await assert.rejects(build, { code: 'native-no-nvcc', advice: /POSTER_NATIVE_CUDA/ });
	assert.deepEqual(await pids(), []);

	// The service of a package cannot build, so it asks for another package.
	const sources = join(root, 'native');
	await mkdir(sources);
	await mkdir(join(root, 'bin'), { recursive: true });
	await writeFile(join(root, 'bin/poster-native'), '', { mode: 0o755 });
	const advice = /^Install a package .*`npm run release -- --gpu cuda`/;
	await assert.rejects(ensureNative({ sources, cacheDir: root, gpu: 'cuda' }), { code: 'native-no-nvcc', advice });
});

test('the variables for building and running Lotus reach neither cargo nor a command of the worker', async (t) => {
	const { root, bin, path } = await endless(t, 'cargo');
	await writeFile(path, `#!/bin/sh\nenv > ${root}/env\nexit 1\n`);
	await writeFile(join(root, 'Cargo.lock'), '');
	setPath(t, `${bin}:${process.env['PATH']}`);
	const forBuilds = ['CFLAGS', 'CXXFLAGS', 'CFLAGS_x86_64_unknown_linux_gnu', 'CARGO_PROFILE_RELEASE_PANIC'];
	const names = [...forBuilds, 'CARGO_ENCODED_RUSTFLAGS', 'EC_GPU_CUDA_NVCC_ARGS', 'BELLMAN_NO_GPU', 'LIBRARY_PATH'];
	setVariables(t, Object.fromEntries(names.map((name) => [name, 'of-lotus'])));
	const inherited = async () => (await readFile(join(root, 'env'), 'utf8')).match(/^\w+(?==of-lotus$)/gm).sort();

	await assert.rejects(ensureNative({ sources: root, cacheDir: root }), { code: 'native-build' });
	assert.deepEqual(await inherited(), ['LIBRARY_PATH']);
	assert.match(await readFile(join(root, 'env'), 'utf8'), /^CARGO_ENCODED_RUSTFLAGS=$/m, 'it overrides RUSTFLAGS');
	await assert.rejects(runNative(path, ['seal']), { code: 'native-command' });
	assert.deepEqual(await inherited(), [...forBuilds, 'CARGO_ENCODED_RUSTFLAGS', 'LIBRARY_PATH'].sort());
});

test('aborting a one-shot command kills it', async (t) => {
	const { path, pids } = await endless(t, 'poster-native');
	const ending = new AbortController();
	const reason = new Error('told');
	const ended = assert.rejects(
		runNative(path, ['seal'], () => undefined, ending.signal),
		reason,
	);
	await until('it runs', async () => (await pids()).length === 2);
	const [program, started] = await pids();
	ending.abort(reason);
	await until('it is gone', async () => (await alive([program ?? 0])).length === 0);
	// The worker starts nothing that could hold its pipes open; this one did.
	process.kill(started ?? 0, 'SIGKILL');
	await ended;
});

test('a line of output that is not JSON, such as the banner of a wrapper script, is ignored', async (t) => {
	const { root, bin, path } = await endless(t, 'cargo');
	await writeFile(path, `#!/bin/sh\necho Welcome\necho null\necho '{"done":1}'\necho broken >&2\nexit 1\n`);
	const lines = [];
	await assert.rejects(
		runNative(path, ['seal'], (line) => lines.push(line)),
		{ code: 'native-command', message: /broken/ },
	);
	assert.deepEqual(lines, [{ done: 1 }]);

	await writeFile(join(root, 'Cargo.lock'), '');
	setPath(t, bin);
	await assert.rejects(ensureNative({ sources: root, cacheDir: root }), { code: 'native-build' });
});
