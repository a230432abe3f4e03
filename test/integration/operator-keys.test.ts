/** One mesh of real processes goes through a lost key and concurrent edits. The tests run in order. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rename, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { connectControl } from '../../src/cli/client/control-client.ts';
import { checkOperatorKeys } from '../../src/cli/doctor/mesh.ts';
import { Ed25519Identity } from '../../src/io/identity/ed25519.ts';
import { createHome, homePaths, openHome } from '../../src/node/base/home/home.ts';
import { readSigningKey } from '../../src/node/base/home/operator-key-file.ts';
import { withPeer } from '../../src/node/base/membership/roster-changes.ts';
import { loadRoster, saveRoster, signRoster } from '../../src/node/base/membership/roster-file.ts';
import { CLI_MAIN, residentCli as cli } from '../support/cli.ts';
import { configured, found, succeeds } from '../support/founder.ts';
import { peerOf } from '../support/roster-edits.ts';
import { until } from '../support/until.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-keys-'));
const [op, a, b, late, spare, oldKey] = ['op', 'a', 'b', 'late', 'spare.key', 'old.key'].map((name) =>
	join(root, name),
);
const nodes = new Map<string, ChildProcess>();
after(async () => {
	await Promise.all([...nodes.keys()].map(kill));
	await rm(root, { recursive: true, force: true });
});

const get = async (home: string, path: string) => (await connectControl(home)).get(path);
const eventually = (what: string, holds) => until(what, holds, undefined, 100);
const json = async (...args) => JSON.parse(await succeeds(...args, '--json'));
const hashOf = async (home: string) => (await get(home, '/roster')).hash;
const modeOf = async (home: string) => (await get(home, '/modes')).miners[0].mode;
const rosterAlarms = async (home: string) =>
	(await get(home, '/status')).meshAlarms.filter(({ code }) => code.startsWith('roster-'));

async function start(home: string): Promise<void> {
	const peers = await Promise.all([...nodes.keys()].map(async (other) => (await get(other, '/status')).addresses[0]));
	const args = [CLI_MAIN, 'start', '--home', home, '--json', ...peers.flatMap((address) => ['--bootstrap', address])];
	const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] });
	nodes.set(home, child);
	assert.equal(JSON.parse(String((await once(child.stdout, 'data'))[0])).event, 'started');
}

async function kill(home: string): Promise<void> {
	const child = nodes.get(home);
	nodes.delete(home);
	if (child.kill('SIGKILL')) await once(child, 'exit');
}

async function refused(exit: number, ...args) {
	const { code, stdout } = await cli(...args, '--json');
	assert.equal(code, exit, stdout);
	return JSON.parse(stdout).error;
}

function converged(): Promise<void> {
	return eventually(
		'all have one roster',
		async () => new Set(await Promise.all([...nodes.keys()].map(hashOf))).size === 1,
	);
}

async function doctorSays(folder: string) {
	const home = await openHome(folder);
	return [...checkOperatorKeys({ home, roster: (await loadRoster(home)).roster })][0];
}

async function createMesh(): Promise<void> {
	await found(op, '--name', 'op');
	const founder = await openHome(op);
	const keys = { meshKey: founder.meshKey, operator: { id: founder.operatorId } };
	const others = await Promise.all(
		[a, b].map((home) => createHome(home, { ...keys, identity: Ed25519Identity.generate() })),
	);
	const peers = others.map(({ identity: { id } }, i) => ({ ...peerOf('ab'[i]), id }));
	const { roster } = await loadRoster(founder);
	const signed = signRoster(peers.reduce(withPeer, roster), await readSigningKey(founder, roster));
	for (const home of [founder, ...others]) await Promise.all([saveRoster(home, signed), configured(home.paths.root)]);
}

describe('operator keys', () => {
	const addSpare = ['roster', 'operator', 'add', 'spare', '--out', spare, '--home', op];

	test('a spare key is added while a member is down', async () => {
		await createMesh();
		assert.match((await doctorSays(op)).fix, /roster operator add/);
		await start(op);
		await start(a);
		await succeeds('mode', 'shadow', '--home', op);
		await succeeds(...addSpare);
		assert.equal((await stat(spare)).mode & 0o777, 0o600);
		assert.deepEqual(await doctorSays(op), {
			status: 'ok',
			message: 'the mesh has 2 operator keys: first, spare',
			fix: null,
		});
		await converged();
		// The only running peer of this member is about to die.
		await eventually('a has learned the settings', async () => (await get(a, '/operator/settings')).settings !== null);
	});

	test('the spare replaces a lost key, and the modes stay in force on every member', async () => {
		await kill(op);
		await rename(homePaths(op).operatorKey, oldKey);
		await succeeds('roster', 'operator', 'add', 'second', '--operator-key', spare, '--home', a);
		await succeeds('roster', 'operator', 'remove', 'first', '--home', a);
		const { operators } = await json('roster', 'show', '--home', a);
		assert.deepEqual(
			operators.map(({ name, inHome }) => [name, inHome]),
			[
				['spare', false],
				['second', true],
			],
		);
		const { message } = await refused(3, 'mode', 'active', '--operator-key', oldKey, '--home', a);
		assert.match(message, /the operator key first was removed/);

		// This member was down through all of it, and has never seen the mode.
		await start(b);
		await converged();
		await eventually('b has the mode', async () => (await modeOf(b)) === 'shadow');
		await succeeds('mode', 'standby', '--operator-key', spare, '--home', b);
		assert.equal(await modeOf(a), 'standby');
	});

	test('a removed key loses with a higher version, and its edit is reported until it is repeated', async () => {
		const home = await openHome(op);
		const before = await loadRoster(home);
		const key = await readSigningKey(home, before.roster, oldKey);
		await saveRoster(home, signRoster({ ...before.roster, version: 1000 }, key, before));
		await succeeds('roster', 'set', 'b', '--slots', '7', '--operator-key', oldKey, '--home', op);
		const winner = await hashOf(a);
		await start(op);
		await converged();
		assert.equal(await hashOf(op), winner);
		await eventually('another member shows the alarm', async () => (await rosterAlarms(b)).length > 0);
		const [{ code, detail, fix }] = await rosterAlarms(b);
		assert.equal(code, 'roster-edit-lost');
		assert.match(detail, /the change of the member b/);
		await succeeds(.../`poster-node (.*--slots 7)`/.exec(fix)[1].split(' '), '--home', a);
		await eventually('the alarm clears', async () => (await rosterAlarms(b)).length === 0);
		await eventually('op has the mode', async () => (await modeOf(op)) === 'standby');
	});

	test('a machine joins by an invitation that the spare key has signed', async () => {
		const ticket = join(root, 'ticket');
		await succeeds('roster', 'invite', '--name', 'late', '--roles', 'bootstrap', '--out', ticket, '--home', a);
		await succeeds('init', '--join', ticket, '--home', late);
		assert.equal((await loadRoster(await openHome(late))).hash, await hashOf(a));
	});
});
