/** The real vanilla worker is replaced while it reads. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NativeChild } from '../../src/io/native/worker/native-child.ts';
import { openSource } from '../../src/node/proving/storage/open-source.ts';
import { MINER, recordedCall, STORAGE, statementOf } from '../support/lotus-recordings.ts';
import { ensureNative } from '../support/native-fixtures.ts';
import { silentLog } from '../support/silent-log.ts';
import { FAST, slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const REQUEST = statementOf(recordedCall('window-post', 'GenerateWindowPoSt'));

test('no read fails and no sector vanishes when paths change, also beside a hung one', {
	skip: WITHOUT_FUSE,
}, async (t) => {
	const folder = await mkdtemp(join(tmpdir(), 'poster-switch-'));
	const [old, fresh] = await Promise.all([slowMount(STORAGE, { ...FAST, readMs: 5 }), slowMount(STORAGE, FAST)]);
	const components = { clock: systemClock, log: silentLog };
	const open = (name, command) =>
		new NativeChild(components, { command, env: process.env, scratch: join(folder, name), nice: 0 });
	const paths = [old.path];
	const options = { command: [await ensureNative()], sectorIndex: join(folder, 'index') };
	const source = openSource(options, {}, paths, open, components);
	t.after(async () => {
		await Promise.all([old.close(), fresh.close()]);
		await source.close();
		await rm(folder, { recursive: true });
	});
	const count = async () => (await source.holdings(MINER)).pages.values().reduce((sum, { size }) => sum + size, 0);
	const read = async () => {
		const results = await Array.fromAsync(source.generate(REQUEST, t.signal));
		assert.deepEqual(
			results.map(({ failure }) => failure),
			REQUEST.sectors.map(() => undefined),
		);
	};
	const change = async (...wanted) => {
		const reads = [read()];
		source.configure(wanted);
		await until('the switch', async () => {
			reads.push(read());
			assert.equal((await Promise.all([count(), reads.at(-2)]))[0], 10);
			return paths.join() === wanted.join();
		});
		await Promise.all(reads);
	};
	assert.equal(await count(), 10);
	await change(fresh.path);
	await change(fresh.path, old.path);
	old.hang();
	await change(fresh.path);
});
