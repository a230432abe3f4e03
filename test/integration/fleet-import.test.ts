/** Forty miners come in attached, and get their senders, through the command line of one real node. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { findControl } from '../../src/cli/client/control-client.ts';
import { DevnetClient } from '../../src/cli/demo/devnet-client.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { CLI_MAIN, residentCli as cli } from '../support/cli.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { succeeds } from '../support/founder.ts';
import { memoryLog } from '../support/memory-log.ts';
import { ensureNative, ensureParams } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-import-'));
const at = (...names) => join(root, ...names);
const home = at('home');
const native = await ensureNative();
const params = await ensureParams();
const ids = Array.from({ length: 40 }, (_, i) => 1000 + i);
const devnet = await startDevnet(
	{
		miners: ids.map((id) => ({ id, proofType: 10, sectors: [] })),
		running: false,
		epochMs: 30_000,
		dataDir: at('chain'),
	},
	{ verifier: new TagVerifier(), clock: systemClock, log: memoryLog() },
);
const chain = new DevnetClient({ url: devnet.url }, devnet.tokens.admin);
let stop = async () => undefined;
after(async () => {
	await stop();
	await devnet.close();
	await rm(root, { recursive: true });
});

async function restart() {
	await stop();
	const env = { ...process.env, POSTER_NATIVE: native };
	const child = spawn(process.execPath, [CLI_MAIN, 'start', '--home', home], { env, stdio: 'ignore' });
	const ended = once(child, 'exit');
	stop = async () => child.kill() && (await ended);
	await until('the node knows its modes', async () => (await ask('/modes'))?.miners[0].known, 120_000, 200);
}

const ask = async (route) => (await findControl(home))?.get(route);
const miner = async (...args) => JSON.parse(await succeeds('roster', 'miner', ...args, '--home', home, '--json'));
const modes = async () => (await ask('/modes')).miners.map(({ mode }) => mode);
const MODES = ids.map((id) => (id < 1030 ? 'watch' : 'shadow'));

test('init and import bring in only what is new, and one bad miner changes nothing', async () => {
	const layer = (count) =>
		`[[Addresses]]\nMinerAddresses = ${JSON.stringify(ids.slice(0, count).map((id) => `t0${id}`))}`;
	await writeFile(at('base.toml'), layer(20));
	await copyFile(at('chain/token-read'), at('token'));
	const flags = [
		'--full-node',
		devnet.url,
		'--token-file',
		at('token'),
		'--test-parameters',
		params,
		'--listen',
		'127.0.0.1:0',
		// The tests mine in bursts. A node that measured the epoch from those would soon report the chain as stalled.
		'--epoch',
		'30s',
	];
	await succeeds('init', '--home', home, '--attach', 'curio', '--from', at('base.toml'), '--roles', 'chain', ...flags);
	const config = await readFile(at('home/config.toml'), 'utf8');
	await writeFile(at('home/config.toml'), config.replace(':9820', ':0'));
	await writeFile(at('base.toml'), layer(30));
	const stopped = await miner('import', at('base.toml'));
	assert.deepEqual([stopped.version, stopped.added.length, stopped.present.length], [2, 10, 20]);
	await restart();
	await writeFile(at('list'), `miner\n${ids.join('\n')}`);
	const bad = await cli('roster', 'miner', 'import', at('list'), '--miner', 'f09999', '--home', home);
	assert.match(bad.stderr, /does not know f09999/);
	await writeFile(at('census'), Array.from({ length: 2000 }, (_, i) => `f0${1000 + i}\n`).join(''));
	assert.match(
		(await cli('roster', 'miner', 'import', at('census'), '--dry-run', '--home', home)).stderr,
		/at most 1024 miners/,
	);
	assert.equal((await miner('import', at('list'), '--dry-run')).version, 2);
	assert.equal((await miner('import', at('list'), '--mode', 'shadow')).version, 3);
	assert.partialDeepStrictEqual(await miner('import', at('list')), { version: 3, changed: false });
	assert.deepEqual(await modes(), MODES);
});

test('senders creates the keys once, and enters those that are ready without changing a mode', async () => {
	const senders = () => miner('senders', '--miner', 'all');
	const other = devnet.faucet;
	await chain.call('Devnet.SetAddresses', ['f01000', devnet.workers.get(1000).address, [other]]);
	await chain.call('Devnet.Mine', [2, 0]);
	const first = await senders();
	assert.match(first.steps.join(), /cannot send.*--perm write/);
	const kept = String(await chain.call('Filecoin.StateLookupID', [other, []]));
	assert.equal(
		first.miners[0].control,
		`sptool --actor f01000 actor control set --really-do-it ${kept} ${first.miners[0].sender}`,
	);
	assert.equal((await readdir(at('home/keys'))).length, 40);
	for (const { keyFile } of first.miners) assert.equal((await stat(keyFile)).mode & 0o777, 0o600);

	await copyFile(at('chain/token-write'), at('token'));
	const second = await senders();
	assert.deepEqual(
		second.miners,
		first.miners.map((row) => ({ ...row, created: false })),
	);
	assert.deepEqual([second.version, second.steps], [3, []]);

	for (const { fund } of first.miners) {
		const message = { From: other, To: fund.split(' ')[2], Value: `${10n ** 18n}`, Method: 0, Params: null };
		const gas = { Version: 0, Nonce: 0, GasLimit: 0, GasFeeCap: '0', GasPremium: '0' };
		await chain.call('Filecoin.MpoolPushMessage', [{ ...message, ...gas }, null]);
	}
	await chain.call('Devnet.Mine', [3, 0]);
	const authorize = async (rows) => {
		for (const { miner: address, control } of rows) {
			const list = control.split('--really-do-it ')[1].split(' ');
			await chain.call('Devnet.SetAddresses', [address, devnet.workers.get(Number(address.slice(2))).address, list]);
		}
		await chain.call('Devnet.Mine', [2, 0]);
	};
	await authorize(first.miners.slice(1));
	const third = await senders();
	assert.deepEqual([third.version, third.miners.filter(({ inRoster }) => !inRoster).length, third.steps], [4, 1, []]);
	await authorize(first.miners.slice(0, 1));
	assert.equal((await senders()).version, 5);
	assert.equal((await senders()).changed, false);
	assert.deepEqual(await modes(), MODES);
	assert.deepEqual(
		(await ask('/modes')).miners.map(({ sender }) => sender),
		first.miners.map(({ sender }) => sender),
	);
	const { roles } = await miner('show', 'f01039');
	assert.equal(roles.find(({ role }) => role === 'submitter').ready.length, 1, JSON.stringify(roles));
	assert.doesNotMatch(JSON.stringify(await ask('/status')), /roster-edit-lost|sender-refused/);
});

test('a submitter with key files can borrow, and its own key replaces the borrowed one in the same mode', async () => {
	const row = async () => (await ask('/modes')).miners.at(-1);
	const before = await row();
	await miner('remove', 'f01039');
	await miner('add', 'f01039');
	await miner('senders', '--miner', 'all', '--borrow', '--token-file', at('chain/token-sign'));
	assert.partialDeepStrictEqual(await row(), { mode: 'shadow', borrowed: devnet.workers.get(1039).address });
	await succeeds('mode', 'f01039', 'active', '--home', home);
	await miner('senders', '--miner', 'f01039');
	// This comes from the last verdict, which may be about the borrowed key.
	await until('the verdict accepts the sender', async () => (await row()).senderRefused === undefined);
	assert.deepEqual(await row(), { ...before, mode: 'active' });
});
