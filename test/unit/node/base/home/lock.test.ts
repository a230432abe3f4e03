import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { lockHolder, lockHome } from '../../../../../src/node/base/home/lock.ts';
import { Release } from '../../../../support/release.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';

const root = temporaryFolder('poster-lock-');
let locks = 0;
const newPath = (): string => join(root, String(locks++), 'lock');

async function holder(path: string): Promise<{ child: ChildProcess; said: string }> {
	const child = spawn(process.execPath, [join(import.meta.dirname, 'hold-lock.ts'), path], {
		stdio: ['pipe', 'pipe', 'inherit'],
	});
	const [said] = await once(child.stdout, 'data');
	return { child, said: String(said).trim() };
}

test("a locked home is refused with the holder's pid until the holder dies", async () => {
	const path = newPath();
	const { child, said } = await holder(path);
	assert.equal(said, 'locked');
	await assert.rejects(
		lockHome(path),
		(error) => isPosterError(error, 'home-in-use') && error.meta['pid'] === child.pid,
	);
	assert.equal((await lockHolder(path))?.pid, child.pid);
	child.kill('SIGKILL');
	await once(child, 'exit');
	assert.equal(await lockHolder(path), undefined);
	const lock = await lockHome(path);
	assert.equal((await holder(path)).said, 'home-in-use');
	await lock.release();
});

test('the lock of a 0.15 node that was killed while it stopped is taken over', async () => {
	const { mode, content } = new Release('0.15').read('home').lock;
	const path = newPath();
	await mkdir(dirname(path));
	await writeFile(path, JSON.stringify(content), { mode });
	await (await lockHome(path)).release();
});

test('a killed holder that its parent never collects does not keep the lock', async (t) => {
	const path = newPath();
	const script = `exec 3<&0; "${process.execPath}" "${import.meta.dirname}/hold-lock.ts" "${path}" <&3 & exec sleep 600`;
	const parent = spawn('sh', ['-c', script]);
	t.after(() => parent.kill());
	await once(parent.stdout, 'data');
	process.kill((await lockHolder(path)).pid, 'SIGKILL');
	await until('the lock is free', async () => (await lockHolder(path)) === undefined);
});

test("release removes the file, is idempotent and keeps the next holder's lock", async () => {
	const path = newPath();
	const lock = await lockHome(path);
	await lock.release();
	assert.deepEqual(await readdir(join(path, '..')), []);
	const { child } = await holder(path);
	await lock.release();
	assert.equal((await lockHolder(path))?.pid, child.pid);
	child.kill();
	await once(child, 'exit');
});

test('a reused pid does not hold the lock', async () => {
	const path = newPath();
	const lock = await lockHome(path);
	const content = JSON.parse(await readFile(path, 'utf8'));
	await lock.release();
	await writeFile(path, JSON.stringify({ ...content, started: 'another boot 1' }));
	await (await lockHome(path)).release();
});

test('a truncated lock file is taken over', async () => {
	for (const content of ['', '{"pid":', '{"pid":-1,"started":""}', 'x'.repeat(100)]) {
		const path = newPath();
		await (await lockHome(path)).release();
		await writeFile(path, content);
		await (await lockHome(path)).release();
	}
});

test('exactly one of many concurrent processes gets the lock', async () => {
	const path = newPath();
	const all = await Promise.all(Array.from({ length: 4 }, () => holder(path)));
	assert.deepEqual(all.map(({ said }) => said).sort(), ['home-in-use', 'home-in-use', 'home-in-use', 'locked']);
	for (const { child } of all) child.kill();
});

test('exactly one of many waiters replaces a stale lock, even if an earlier waiter was killed at that', async () => {
	for (const suffixes of [[''], ['', '.takeover']]) {
		const path = newPath();
		await (await lockHome(path)).release();
		const stale = JSON.stringify({ pid: process.pid, started: 'an earlier run' });
		for (const suffix of suffixes) await writeFile(path + suffix, stale);
		const attempts = await Promise.allSettled(Array.from({ length: 5 }, () => lockHome(path)));
		const refusals = attempts.flatMap(({ reason }) => reason?.code ?? []);
		assert.deepEqual(refusals, Array(4).fill('home-in-use'));
		assert.deepEqual(await readdir(join(path, '..')), ['lock']);
	}
});
