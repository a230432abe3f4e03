/** Reloads of a real storage node: its signals, its logger, its directories and its lotus-miner. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { stringify } from 'smol-toml';
import { connectControl } from '../../src/cli/client/control-client.ts';
import { homePaths } from '../../src/node/base/home/home.ts';
import { lockHolder } from '../../src/node/base/home/lock.ts';
import { residentCli } from '../support/cli.ts';
import { found } from '../support/founder.ts';
import { ensureNative, ensureParams } from '../support/native-fixtures.ts';
import { nodeProcess } from '../support/node-process.ts';
import { ADMIN_TOKEN, fakeLotusMiner, READ_TOKEN } from '../support/programs/lotus/api.ts';
import { addIndexedSector } from '../support/sector-farm.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const root = temporaryFolder('poster-reload-');

test('a reload', async (t) => {
	const [home, first, moved, attached] = ['home', 'first', 'moved', 'attached'].map((name) => join(root, name));
	for (const [path, sector] of [
		[first, 0],
		[moved, 0],
		[moved, 1],
		[attached, 2],
	] as const)
		addIndexedSector(path, 1000, sector);
	const miner = await fakeLotusMiner();
	t.after(miner.close);
	miner.index = {};
	const local = {};
	Object.assign(miner.methods, { ActorAddress: () => 'f01000', StorageLocal: () => local });
	const config = {
		network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
		native: { worker: [await ensureNative()], nice: 0 },
		proofs: { test_parameters: await ensureParams() },
		storage: {
			paths: [first],
			proxy: [miner.apiInfo.replace(ADMIN_TOKEN, READ_TOKEN)],
			lotus_miner: { url: miner.apiInfo },
		},
	};
	await found(home);
	const { config: file, lock } = homePaths(home);
	const save = (changes = {}) => writeFile(file, stringify(Object.assign(config, changes)));
	const json = async (command) => JSON.parse((await residentCli(command, '--home', home, '--json')).stdout);
	const status = async () => (await connectControl(home)).get('/status');
	const soon = (what, holds) => until(what, holds, undefined, 200);
	const holds = (count) => soon(`${count} sectors`, async () => (await status()).sectors === count);
	const isRefused = async () =>
		(await status()).alarms.some(({ code, subject }) => code === 'storage-unavailable' && subject.startsWith('http'));
	await save();
	const node = nodeProcess(t, home, '--epoch', '1s');
	const reloads = () => node.output.split('"msg":"reloaded the config"').length - 1;

	await t.test('follows a SIGHUP that arrives during the start', async () => {
		await until('the start has begun', async () => (await lockHolder(lock)) !== undefined);
		node.child.kill('SIGHUP');
		await node.started;
		await until('the reload', () => reloads() === 1);
	});

	await t.test('takes a new proxy token, and `doctor` names what needs a reload or a restart', async () => {
		await soon('the refused token', isRefused);
		config.storage.proxy = [miner.apiInfo];
		await save({ rehearsal: { sectors: 1 }, spool: { max_bytes: '1 GiB' } });
		const { checks } = await json('doctor');
		const [toReload, toRestart] = checks.filter(({ check, status }) => check === 'config' && status === 'warn');
		assert.match(
			`${toReload.message} ${toReload.fix}`,
			/use rehearsal.sectors, storage.proxy from.*poster-node reload/,
		);
		assert.match(`${toRestart.message} ${toRestart.fix}`, /use spool.max_bytes from.*Restart/);
		await save({ spool: {} });
		assert.deepEqual((await json('reload')).applied, ['rehearsal.sectors', 'storage.proxy']);
		await soon('the new token', async () => !(await isRefused()));
	});

	await t.test('replaces a working path, but not with a misspelled one', async () => {
		await holds(1);
		config.storage.paths = [`${moved}-typo`];
		await save();
		assert.match((await json('reload')).error.message, /-typo has no sealed\/ directory, so it cannot replace .*first/);
		config.storage.paths = [moved];
		await save();
		assert.deepEqual((await json('reload')).applied, ['storage.paths']);
		await holds(2);
	});

	await t.test('is not needed for a path that is attached to a followed lotus-miner', async () => {
		Object.assign(local, { attached });
		await holds(3);
	});

	await t.test('is logged at every level when SIGHUP asks for it, and without a secret', async () => {
		await save({ log_level: 'error' });
		for (let i = 0; i < 2; i++) {
			const before = node.output.length;
			node.child.kill('SIGHUP');
			await until('the log line', () => node.output.includes('"msg":"reloaded the config"', before));
		}
		assert.equal(node.output.includes(ADMIN_TOKEN), false);
	});

	await t.test('leaves flags their precedence, and needs no open log', async () => {
		await save({ epoch_ms: 5000, log_level: 'warn' });
		node.child.stderr.destroy();
		const overrides = [{ key: 'epoch_ms', source: 'flag', origin: '--epoch', overrides: file }];
		assert.deepEqual(await json('reload'), { file, applied: ['log_level'], needsRestart: [], overrides });
	});
});
