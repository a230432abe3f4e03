/** An operator edits the configs of a mesh that is proving. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, stringify } from 'smol-toml';
import { homePaths } from '../../src/node/base/home/home.ts';
import { lockHolder } from '../../src/node/base/home/lock.ts';
import { CLI_MAIN, cli } from '../support/cli.ts';
import { jsonServer } from '../support/fakes/json-server.ts';
import { ADMIN_TOKEN, fakeLotusMiner, READ_TOKEN } from '../support/fakes/lotus-miner.ts';
import { configured, found } from '../support/founder.ts';
import { MeshBench } from '../support/mesh-bench.ts';
import { until } from '../support/until.ts';

const MINER = 1100;

test('a reload', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1], 2: [2, 3] } }]);
	const old = await bench.storage('old', { [MINER]: [0, 1] });
	const larger = await bench.storage('larger', { [MINER]: [0, 1, 2, 3] });
	const miner = await fakeLotusMiner();
	t.after(miner.close);
	miner.index = {};
	const heard = [];
	const hook = await jsonServer((body) => ({ status: 200, text: String(heard.push(body)) }));
	t.after(hook.close);
	const storage = { paths: [old], proxy: [miner.apiInfo.replace(ADMIN_TOKEN, READ_TOKEN)] };
	const all = { ...bench.chainConfig(), ...bench.standInConfig(), storage, log_level: 'error' };
	const roles = ['chain', 'submitter', 'prover', 'storage'];
	await bench.createMesh(bench.mesh([{ name: 'main', example: 'bootstrap', roles, slots: 1, config: all }]));
	await bench.cluster.startNodes(['main'], []);
	const node = bench.cluster.node('main');
	const { root, config: file } = node.home.paths;
	const config = parse(await readFile(file, 'utf8'));
	const run = async (...words) => {
		await writeFile(file, stringify(config));
		return cli(...words, '--home', root);
	};
	const reload = async () => JSON.parse((await run('reload', '--json')).stdout);
	const logged = async (text) => (await readFile(node.process.logFile, 'utf8')).includes(text);
	const hasAlarm = async (code) => (await node.status()).alarms.some((alarm) => alarm.code === code);

	await bench.rule(t, 'is logged at every level when SIGHUP asks for it', async () => {
		node.process.kill('SIGHUP');
		await bench.waitFor('the log line', () => logged('"msg":"reloaded the config"'));
		assert.equal(await logged('"msg":"started"'), false);
	});
	await bench.rule(t, 'names its keys and no secret, and repeats those that need a restart', async () => {
		await bench.waitFor('the refused token', () => hasAlarm('storage-unavailable'));
		Object.assign(config, { log_level: 'info', alerts: { webhook: [`${hook.url}/hook-secret`] } });
		Object.assign(config, { recovery: { enabled: false }, precheck: { sectors_per_minute: 0 } });
		Object.assign(config, { rehearsal: { sectors: 1 }, spool: { max_bytes: '1 GiB' } });
		config.storage.proxy = [miner.apiInfo];
		config.submitter.max_fee_fil = '7';
		const applied = [
			...['alerts.webhook', 'log_level', 'precheck.sectors_per_minute'],
			...['recovery.enabled', 'rehearsal.sectors', 'storage.proxy', 'submitter.max_fee_fil'],
		];
		const { checks } = JSON.parse((await run('doctor', '--json')).stdout);
		const [toReload, toRestart] = checks.filter(({ check, status }) => check === 'config' && status === 'warn');
		assert.match(`${toReload.message} ${toReload.fix}`, RegExp(`use ${applied.join(', ')} from.*poster-node reload`));
		assert.match(`${toRestart.message} ${toRestart.fix}`, /use spool.max_bytes from.*Restart/);
		const restart = ['Not applied until the node restarts:', 'spool.max_bytes'];
		const lines = (await run('reload')).stdout.trim().split(/\n */);
		assert.deepEqual(lines, [`Reloaded ${file}.`, 'Applied:', ...applied, ...restart]);
		assert.deepEqual(await reload(), { file, applied: [], needsRestart: ['spool.max_bytes'], overrides: [] });
		await bench.waitFor('the new token', async () => !(await hasAlarm('storage-unavailable')));
		delete config.spool;
	});
	await bench.rule(
		t,
		'changes nothing if the config names a missing file, and SIGHUP then raises an alarm',
		async () => {
			const tokenFile = config.chain.token_file;
			config.chain.token_file = join(root, 'none');
			config.alerts = {};
			const refused = await run('reload', '--json');
			assert.deepEqual([refused.code, JSON.parse(refused.stdout).error.code], [1, 'config-path']);
			config.chain.token_file = tokenFile;
			config.log_level = 'loud';
			assert.partialDeepStrictEqual([(await run('reload')).code, await hasAlarm('reload-failed')], [3, false]);
			node.process.kill('SIGHUP');
			await bench.waitFor('the alarm', () => hasAlarm('reload-failed'));
			const { incidents } = await node.get('/alerts');
			assert.match(incidents.find(({ code }) => code === 'reload-failed').detail, /log_level: expected one of/);
			await node.control.post('/alerts/test', {});
			assert.ok(heard.length > 0, 'the receiver stays');
			config.log_level = 'info';
		},
	);
	await bench.rule(t, 'does not let a misspelled path replace a working one', async () => {
		config.storage.paths = [`${larger}-typo`];
		assert.match((await reload()).error.message, /-typo has no sealed\/ directory, so it cannot replace .*old/);
	});
	await bench.rule(t, 'moves the sectors to another path during a proof, and none looks lost', async () => {
		await bench.holdProofs();
		const proving = bench.proven('main', 1, 1);
		await bench.workOf('main', MINER, 1, 0);
		config.storage.paths = [larger];
		assert.deepEqual((await reload()).applied, ['alerts.webhook', 'storage.paths']);
		assert.equal(await hasAlarm('reload-failed'), false);
		await bench.waitFor('the new sectors', async () => (await node.status()).sectors === 4);
		await rm(old, { recursive: true });
		await bench.releaseProofs();
		await proving;
		await bench.confirmed('main', 1, 1);
		await bench.closed('main', 2, 1);
		for (const deadline of [1, 2]) await bench.assertProven(MINER, deadline, 1);
		assert.ok(await logged('the storage paths have changed'));
		for (const text of ['no longer on this machine', 'hook-secret', ADMIN_TOKEN])
			assert.equal(await logged(text), false);
		assert.equal(await hasAlarm('storage-unavailable'), false);
	});
	bench.finish();
});

test('SIGHUP during the start reloads afterwards, and flags keep their precedence', async (t) => {
	const home = await mkdtemp(join(tmpdir(), 'poster-reload-'));
	await found(home);
	await configured(home);
	const flags = ['--home', home, '--epoch', '1s'];
	const child = spawn(process.execPath, [CLI_MAIN, 'start', ...flags], { stdio: ['ignore', 'ignore', 'pipe'] });
	const exited = once(child, 'exit');
	t.after(async () => {
		child.kill();
		await exited;
		await rm(home, { recursive: true });
	});
	let log = '';
	child.stderr.setEncoding('utf8').on('data', (text) => (log += text));
	await until('the start has begun', async () => (await lockHolder(homePaths(home).lock)) !== undefined);
	child.kill('SIGHUP');
	await until('the reload', () => log.includes('reloaded the config') && log.includes('"msg":"started"'));
	const { config } = homePaths(home);
	await writeFile(config, `epoch_ms = 5000\nlog_level = "warn"\n${await readFile(config, 'utf8')}`);
	child.stderr.destroy();
	const report = JSON.parse((await cli('reload', '--home', home, '--json')).stdout);
	const overrides = [{ key: 'epoch_ms', source: 'flag', origin: '--epoch', overrides: config }];
	assert.deepEqual(report, { file: config, applied: ['log_level'], needsRestart: [], overrides });
});
