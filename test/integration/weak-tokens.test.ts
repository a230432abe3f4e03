/** At each step, the home of a real node holds only the tokens that its mode needs. The full node judges each one. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { findControl } from '../../src/cli/client/control-client.ts';
import { DevnetClient } from '../../src/cli/demo/devnet-client.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { loadConfig } from '../../src/node/base/config/config.ts';
import { homePaths } from '../../src/node/base/home/home.ts';
import { readGivenToken, weakenGivenToken } from '../../src/node/setup/tokens/local-tokens.ts';
import { addWriteTokens } from '../../src/node/setup/tokens/write-tokens.ts';
import { CLI_MAIN, NOTHING_TO_DISCOVER, residentCliWith } from '../support/cli.ts';
import { dispatch, jsonServer } from '../support/fakes/json-server.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { recordedResult } from '../support/lotus-replay.ts';
import { memoryLog } from '../support/memory-log.ts';
import { ensureNative, ensureParams } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-tokens-'));
const at = (path: string): string => join(root, path);
const devnet = await startDevnet(
	{ miners: [{ id: 1000, proofType: 10, sectors: [] }], running: false, epochMs: 30_000, fullNodes: 2 },
	{ verifier: new TagVerifier(), clock: systemClock, log: memoryLog() },
);
const chain = new DevnetClient({ url: devnet.url }, devnet.tokens.admin);
after(() => Promise.all([devnet.close(), rm(root, { recursive: true })]));

const INIT = ['init', '--roles', 'chain', '--listen', '127.0.0.1:0', '--test-parameters', await ensureParams()];
/** As under sudo: only the daemon's process names its repo. */
const SUDO = { POSTER_PROC: at('proc') };
const VARIABLE = { FULLNODE_API_INFO: devnet.urls.map((url) => `${devnet.tokens.admin}:${url}`).join() };

await write({
	'lotus/api': devnet.url,
	'lotus/token': devnet.tokens.admin,
	'proc/1/comm': 'lotus\n',
	'proc/1/cmdline': 'lotus\0daemon',
	'proc/1/environ': `LOTUS_PATH=${at('lotus')}`,
});

async function write(files: Record<string, string>): Promise<void> {
	for (const [path, text] of Object.entries(files)) {
		await mkdir(dirname(at(path)), { recursive: true });
		await writeFile(at(path), text, { mode: 0o600 });
	}
}

async function run(env: NodeJS.ProcessEnv, home: string, ...words: string[]): Promise<string> {
	const { code, stdout, stderr } = await residentCliWith(env, ...words, '--home', at(home));
	if (words[0] !== 'doctor') assert.equal(code, 0, stderr);
	return stdout;
}

/** The strongest permission of each token that is in the home, or that its config names. */
async function held(home: string): Promise<string[]> {
	const files = (await readdir(at(home))).map((name) => join(at(home), name));
	const named = (await loadConfig(at(`${home}/config.toml`))).chain.tokenFile ?? [];
	const texts = await Promise.all(
		[...new Set([files, named].flat())].map((file) => readFile(file, 'latin1').catch(() => '')),
	);
	const tokens = texts.join().match(/eyJ[\w-]+\.[\w-]+\.[\w-]+/g) ?? [];
	return Promise.all(tokens.map(async (token) => (await chain.call('Filecoin.AuthVerify', [token])).at(-1)));
}

async function start(home: string): Promise<AsyncDisposable> {
	// Every node can see the daemon's repo. One with weak tokens must not take its token.
	const env = { ...process.env, ...NOTHING_TO_DISCOVER, LOTUS_PATH: at('lotus'), POSTER_NATIVE: await ensureNative() };
	const child = spawn(process.execPath, [CLI_MAIN, 'start', '--home', at(home)], { env, stdio: 'ignore' });
	const ended = once(child, 'exit');
	const isReady = async () => (await (await findControl(at(home)))?.get('/borrow'))?.wallets.length > 0;
	const stop = async () => child.kill() && (await ended);
	await until('the node runs', isReady, 120_000, 200).catch(async (error) => {
		await stop();
		throw error;
	});
	return { [Symbol.asyncDispose]: stop };
}

test('watching holds no token, a rescue one that signs, and a sender one that writes', async () => {
	await run(VARIABLE, 'weak', ...INIT, '--miner', 'f01000');
	assert.deepEqual(await held('weak'), []);
	await using _node = await start('weak');
	assert.match(await run({}, 'weak', 'doctor'), /a rescue of f01000 will need a token.*none here\. Add --token-file/);
	assert.match(await run(SUDO, 'weak', 'doctor'), /a rescue of f01000 borrows a key.*the command finds/);
	await assert.rejects(run({}, 'weak', 'mode', 'active', '--borrow'), /--token-file FILE/);

	for (const [env, flags] of [
		[SUDO, []],
		[{}, ['--token-file', at('lotus/token')]],
	] as const) {
		await run(env, 'weak', 'mode', 'active', '--borrow', ...flags);
		assert.deepEqual(await held('weak'), ['sign']);
		assert.match(await run({}, 'weak', 'backup', at('weak.backup')), /the rescue's token/);
		await run({}, 'weak', 'mode', 'shadow');
		await until('the token is gone', async () => (await held('weak')).length === 0, 120_000, 200);
	}

	assert.doesNotMatch(await run({}, 'weak', 'backup', at('weak.backup')), /the rescue's token/);

	const senders = ['roster', 'miner', 'senders', '--miner', 'all'];
	const [, address] = /cannot send through .*Put "(\S+)"/.exec(await run(SUDO, 'weak', ...senders));
	await write({ 'fallback-token': devnet.tokens.admin + address });
	assert.match(await run({}, 'weak', ...senders, '--token-file', at('fallback-token')), /and reloaded it/);
	assert.deepEqual(await held('weak'), ['write', 'write']);
});

test('a token with an unknown address is for the first full node', async () => {
	for (const [permission, saved] of Object.entries({ admin: 'write', sign: 'sign', write: 'write' })) {
		const home = `remote-${permission}`;
		await run(VARIABLE, home, ...INIT, '--miner', 'f01000');
		const paths = homePaths(at(home));
		const given = { token: devnet.tokens[permission], address: 'http://daemon.invalid:1234' };
		await addWriteTokens(paths, await loadConfig(paths.config), 'lotus', { find: async () => [], given });
		assert.deepEqual(await held(home), [saved]);
	}
});

test('a token file keeps its address in every form, and an admin token goes nowhere else', async () => {
	const { host, hostname, port } = new URL(devnet.urls[1]);
	const options = { env: { ...NOTHING_TO_DISCOVER }, mustWeaken: true };
	const weaken = async (text: string) => {
		await write({ given: text });
		return weakenGivenToken(await readGivenToken(at('given')), 'sign', options);
	};
	for (const address of [host, `http://${host}`, `/ip4/${hostname}/tcp/${port}/http`]) {
		const given = await weaken(`${devnet.tokens.admin}:${address}\n`);
		assert.equal(new URL(given.address).host, host);
		assert.equal((await chain.call('Filecoin.AuthVerify', [given.token])).at(-1), 'sign');
	}
	await assert.rejects(weaken(devnet.tokens.admin), { code: 'chain-permission' });
});

test('--token-file reads the UTF-16 that a redirection in PowerShell writes', async () => {
	await write({ given: Buffer.from(`\ufeff${devnet.tokens.admin}\r\n`, 'utf16le') });
	assert.equal((await readGivenToken(at('given'))).token, devnet.tokens.admin);
});

test("init neither keeps nor lists the admin token of the daemon's repo", async () => {
	assert.doesNotMatch(await run({ LOTUS_PATH: at('lotus') }, 'plain', ...INIT, '--miner', 'f01000'), /^ +token file /m);
	assert.deepEqual(await held('plain'), []);
});

test('doctor says how to give up an admin token that the config names', async () => {
	await run({ LOTUS_PATH: at('lotus') }, 'old', ...INIT, '--miner', 'f01000');
	const config = await readFile(at('old/config.toml'), 'utf8');
	await write({ 'old/config.toml': config.replace(/^\[chain\].*/m, `$&\ntoken_file = "${at('lotus/token')}"`) });
	assert.deepEqual(await held('old'), ['admin']);
	await using _node = await start('old');
	assert.match(await run({}, 'old', 'doctor'), /needs no token: remove .*token_file.*poster-node reload/);
	await write({ 'old/config.toml': (await readFile(at('old/config.toml'), 'utf8')).replace(/^token_file.*/m, '') });
	await run({}, 'old', 'reload');
	assert.match(await run({}, 'old', 'doctor'), /ok +token .* grants read/);
});

test('a node whose home lacks the marker finds the token for a command that brings none', async () => {
	await run({ FULLNODE_API_INFO: devnet.url }, 'searching', ...INIT, '--miner', 'f01000');
	await rm(homePaths(at('searching')).weakTokens);
	await using _node = await start('searching');
	assert.match(await run({}, 'searching', 'doctor'), /a rescue of f01000 .* will then search its own machine/);
	await run({}, 'searching', 'mode', 'active', '--borrow');
	assert.deepEqual(await held('searching'), ['sign']);
	await run({}, 'searching', 'mode', 'shadow');
	await until('the token is gone', async () => (await held('searching')).length === 0, 120_000, 200);
});

test("Damocles's token, which can spend through sophon-messager, is not saved", async (t) => {
	const methods = {
		Version: () => ({}),
		ChainHead: () => recordedResult('000'),
		StateNetworkName: () => 'private',
		StateMinerInfo: (_miner, _at) => recordedResult('026'),
		WalletHas: (_address) => false,
	};
	const venus = await jsonServer((call, { headers: { authorization } }) => {
		const isRefused = (authorization === 'Bearer sophon-write' ? /WalletSign/ : /Wallet/).test(call.method);
		return authorization === undefined || isRefused ? { status: 401, text: '' } : dispatch('Filecoin', methods, call);
	});
	t.after(venus.close);
	await write({
		'damocles/sector-manager.cfg': `[Common.API]\nChain = "${venus.url}"\nToken = "sophon-write"\n[[Miners]]\nActor = 1000`,
		'read-token': 'sophon-read',
	});
	const init = [...INIT, '--from', at('damocles')];
	await assert.rejects(run({}, 'venus', ...init), /sophon-messager.*--token-file FILE.*--perm read/s);
	await run({}, 'venus', ...init, '--token-file', at('read-token'));
	const config = await loadConfig(at('venus/config.toml'));
	assert.equal(await readFile(config.chain.tokenFile, 'utf8'), 'sophon-read');
	assert.match(config.minerSoftware[0].fullNodes[0].url, /^sophon-read:/);

	// Venus replaces its own token at each start, so the config must follow the file.
	const own = `e30.${Buffer.from('{"name":"defaultLocalToken","perm":"admin"}').toString('base64url')}.c2ln`;
	await write({ 'venus-repo/token': own });
	await run({}, 'beside-venus', ...init, '--token-file', at('venus-repo/token'));
	assert.equal((await loadConfig(at('beside-venus/config.toml'))).chain.tokenFile, at('venus-repo/token'));
	await assert.rejects(run({}, 'copy', ...init, '--full-node', `${own}:${venus.url}`), /a copy ends at its next start/);
});
