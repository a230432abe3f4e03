/** A storage node that `start --invite` creates: where its settings come from, and what its bug report holds. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { openStore } from '../../src/io/level/store.ts';
import { homePaths, openHome } from '../../src/node/base/home/home.ts';
import { ProofTimes } from '../../src/node/proving/prover/proof-times.ts';
import { CLI_MAIN, residentCliWith as cliWith, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { jsonServer } from '../support/fakes/json-server.ts';
import { configured, found, succeeds } from '../support/founder.ts';
import { ensureNative, ensureParams } from '../support/native-fixtures.ts';
import { silentLog } from '../support/silent-log.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-settings-'));
const at = (...names) => join(root, ...names);
const paths = homePaths(at('member'));
const env = { POSTER_NATIVE: await ensureNative(), HTTPS_PROXY: 'http://user:PLANTED-proxy@127.0.0.1:9' };
const stops = [];
after(async () => {
	await Promise.all(stops.map((stop) => stop()));
	await rm(root, { recursive: true });
});

async function start(flags, variables = {}) {
	const options = { env: { ...process.env, ...NOTHING_TO_DISCOVER, ...env, ...variables } };
	const child = spawn(process.execPath, [CLI_MAIN, 'start', ...flags], options);
	const exited = once(child, 'close');
	const stop = async () => {
		child.kill();
		await exited;
	};
	const node = { log: '', stop };
	stops.push(node.stop);
	child.stderr.setEncoding('utf8').on('data', (text) => (node.log += text));
	await Promise.race([once(child.stdout, 'data'), exited.then(() => assert.fail(node.log))]);
	return node;
}
const run = (...words) => cliWith(env, ...words, '--home', paths.root);
const json = async (...words) => JSON.parse((await run(...words, '--json')).stdout);
const setting = async (key) => (await json('config', 'show')).settings.find((one) => one.key === key);

for (const disk of ['a', 'b', 'c']) await mkdir(at(disk, 'sealed'), { recursive: true });
await found(at('host'));
await configured(at('host'));
await start(['--home', at('host')]);
await succeeds(
	'roster',
	'invite',
	'--home',
	at('host'),
	'--name',
	'disks',
	'--roles',
	'storage',
	'--out',
	at('invite'),
);
const machine = ['--listen', '127.0.0.1:0', '--sector-size', '2KiB', '--test-parameters', await ensureParams()];
const command = (disk) => ['--home', paths.root, '--invite', at('invite'), ...machine, '--storage', at(disk)];

test('flags that created the home do not pin their values, also when a service repeats them', async () => {
	const first = await start(command('a'));
	const text = await readFile(paths.config, 'utf8');
	assert.ok(text.split('\n').length <= 30, text);
	await writeFile(paths.config, text.replace(at('a'), at('b')));
	assert.partialDeepStrictEqual(await json('reload'), { applied: ['storage.paths'] });
	await first.stop();
	const second = await start(command('a'));
	assert.match(second.log, /only created the home.*--storage/);
	assert.partialDeepStrictEqual(await setting('storage.paths'), { value: [at('b')], source: 'file' });
	await second.stop();
});

test('start, reload, doctor and config show name a flag or a variable that decides a setting', async () => {
	const node = await start(command('c'), { FIL_PROOFS_PARAMETER_CACHE: at('params') });
	const [reload, doctor, shown] = await Promise.all([run('reload'), run('doctor'), run('config', 'show')]);
	for (const text of [node.log, reload.stdout, doctor.stdout]) {
		assert.match(text, /--storage on the node's command line overrides storage\.paths in/);
		assert.match(text, /proofs\.params comes from FIL_PROOFS_PARAMETER_CACHE/);
	}
	assert.match(doctor.stdout, /WARN +config +--storage/);
	assert.ok(doctor.stdout.includes(`${at('c')} is readable`) && !doctor.stdout.includes(at('b')), doctor.stdout);
	assert.match(shown.stdout, /^storage\.paths = \[".*\/c"\] +# flag --storage, which overrides/m);
	await node.stop();
	assert.partialDeepStrictEqual(await setting('storage.paths'), { value: [at('b')], source: 'file' });
});

test('no planted secret reaches the report of a running node, a stopped node or a broken config', async (t) => {
	const read = async (file) => (await readFile(file, 'utf8')).trim();
	const jwt = 'eyJhbGciOiJIUzI1NiJ9.eyJBbGxvdyI6WyJzaWduIl19.UExBTlRFRC1qd3Q';
	const walletKey = Buffer.from('{"Type":"bls","PrivateKey":"UExBTlRFRC13YWxsZXQ="}').toString('hex');
	const keys = await Promise.all([paths.identityKey, paths.meshKey, at('invite')].map(read));
	const secrets = [jwt, walletKey, ...keys.map((key) => key.split('\n').at(-1))];
	// The server of the proxy quotes a secret of each kind in its error.
	const inConfig = ['PLANTED-miner-token', 'PLANTED-hook-path', 'PLANTED-password', 'PLANTED-proxy'];
	let quoted = '';
	const server = await jsonServer(({ id }) => ({
		status: 200,
		text: JSON.stringify({ jsonrpc: '2.0', id, error: { code: 1, message: `echo ${quoted}` } }),
	}));
	t.after(server.close);
	quoted = inConfig.join(' ');
	const hook = `${server.url.replace('://', '://user:PLANTED-password@')}/PLANTED-hook-path`;
	const config = await read(paths.config);
	await writeFile(
		paths.config,
		config.replace('[storage]', `[storage]\nproxy = ["PLANTED-miner-token:${server.url}"]`),
	);
	await appendFile(paths.config, `\n[alerts]\nwebhook = ["${hook}"]\n`);
	const store = await openStore(paths.store, (await openHome(paths.root)).identity.id);
	const times = await ProofTimes.load(store, silentLog);
	const report = async () => {
		const { stderr } = await run('doctor', '--report', at('report.json'));
		assert.match(stderr, /Wrote .*report\.json/);
		assert.equal((await stat(at('report.json'))).mode & 0o777, 0o600);
		const text = await read(at('report.json'));
		for (const secret of ['PLANTED', ...secrets]) assert.ok(!text.includes(secret), `${secret} in ${text}`);
		return JSON.parse(text);
	};
	// Stored text reaches the report whole, so it can carry any secret.
	const device = ['planted', ...inConfig, ...secrets, hook].join(' ');
	await times.learn('gpu-0', 13, { ms: 1234, phaseMs: {}, device, engine: 'own' });
	await store.close();

	const node = await start(['--home', paths.root]);
	secrets.push(JSON.parse(await read(paths.control)).token);
	quoted = secrets.at(-1);
	const running = await report();
	assert.partialDeepStrictEqual(running, { running: true, verdicts: [{ miner: 'f01000' }], node: { name: 'disks' } });
	assert.ok(running.hardware.cpu.cores > 0 && running.versions.program && Array.isArray(running.node.meshAlarms));
	assert.match(JSON.stringify(running), /echo \[hidden\]/);
	assert.doesNotMatch((await run('config', 'show')).stdout, /PLANTED/);
	await node.stop();
	quoted = inConfig.join(' ');

	const stopped = await report();
	assert.partialDeepStrictEqual(stopped.node.proofTimes, [{ engine: 'own', whole: { p50Ms: 1234 } }]);
	assert.match(stopped.node.proofTimes[0].device, /^planted( \[hidden\]){9} http/);
	assert.ok(Array.isArray(stopped.decisions) && !stopped.decisions.some((line) => line.startsWith('cannot replay')));

	await appendFile(paths.config, `url = ${jwt}:${hook}\n`);
	const broken = await report();
	assert.partialDeepStrictEqual(broken, { ok: false, checks: [{ check: 'config', status: 'fail' }] });
	assert.match(broken.config.error, /config\.toml:\d+/);
	assert.equal(broken.node.proofTimes.length, 1);
});

test('a report never replaces another file', async () => {
	const before = await readFile(paths.identityKey);
	assert.equal((await run('doctor', '--report', paths.identityKey)).code, 2);
	assert.deepEqual(await readFile(paths.identityKey), before);
	assert.equal((await run('doctor', '--report', at('a'))).code, 2);
});
