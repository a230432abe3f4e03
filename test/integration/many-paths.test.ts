/** A real vanilla worker on 2,000 storage paths that 40 miners share. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { existingPaths } from '../../src/io/native/storage/probe-storage.ts';
import { NativeChild } from '../../src/io/native/worker/native-child.ts';
import { openSource } from '../../src/node/proving/storage/open-source.ts';
import { pathAlarms } from '../../src/node/proving/storage/path-alarms.ts';
import { ensureNative } from '../support/native-fixtures.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const MINERS = Array.from({ length: 40 }, (_, i) => 1000 + i);

test('2,000 paths are all reported, and so is each one of a lost enclosure', async (t) => {
	const folder = mkdtempSync(join(tmpdir(), 'poster-paths-'));
	const paths = Array.from({ length: 2000 }, (_, i) => join(folder, `enclosure-${Math.floor(i / 1000)}`, `disk-${i}`));
	paths.forEach((path, i) => {
		const name = `s-t0${MINERS[i % 40]}-${i}`;
		mkdirSync(join(path, 'cache', name), { recursive: true });
		mkdirSync(join(path, 'sealed'));
		writeFileSync(join(path, 'cache', name, 'p_aux'), new Uint8Array(64));
		writeFileSync(join(path, 'sealed', name), 'x');
	});
	const components = { clock: systemClock, log: silentLog };
	const open = (name, command) =>
		new NativeChild(components, { command, env: process.env, scratch: join(folder, name), nice: 0 });
	const options = { command: [await ensureNative()], sectorIndex: join(folder, 'index') };
	const source = openSource(options, {}, [...paths], open, components);
	t.after(async () => {
		await source.close();
		rmSync(folder, { recursive: true });
	});
	const scans = new Map();
	const scanUntil = (what, isDone) =>
		until(
			what,
			async () => {
				for (const miner of MINERS) scans.set(miner, await source.holdings(miner));
				return scans.values().every(isDone);
			},
			600_000,
		);

	await scanUntil('every sector', ({ pages, problems }) => pages.get(0)?.size === 50 && problems.length === 0);
	assert.deepEqual(
		scans.get(1039).paths.map(({ path }) => path),
		paths,
	);
	assert.equal(scans.get(1038).paths, scans.get(1039).paths, 'the miners share one list');
	assert.equal(source.pathOf(1039, 1999), paths[1999]);
	await until('one index file per path', () => readdirSync(join(folder, 'index')).length === 2000);
	assert.notEqual(source.queueOf(1000, 1000), source.queueOf(1000, 1040));

	renameSync(join(folder, 'enclosure-1'), join(folder, 'away'));
	await scanUntil('every lost path', ({ problems }) => problems.length === 1000);
	const { unavailable } = pathAlarms('store', scans);
	assert.deepEqual([...unavailable.keys()], paths.slice(1000));
	assert.partialDeepStrictEqual(unavailable.get(paths[1999]), { miner: 'f01039', count: 1 });
	assert.equal(source.queueOf(1000, 1000), source.queueOf(1000, 1040), 'the lost paths share one queue');
	assert.notEqual(source.queueOf(1000, 0), source.queueOf(1000, 40));
	assert.deepEqual(await existingPaths(paths), paths.slice(0, 1000));
});
