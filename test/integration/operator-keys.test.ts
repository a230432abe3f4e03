/** One mesh of real processes goes through an upgrade, a lost key and concurrent edits. The tests run in order. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rename, rm, stat } from 'node:fs/promises';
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
import { CLI_MAIN, residentCli as cli, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { configured, found, succeeds } from '../support/founder.ts';
import { releasedSource } from '../support/released-source.ts';
import { peerOf } from '../support/roster-edits.ts';
import { until } from '../support/until.ts';

const release = releasedSource('0.4');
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

async function start(home: string, main = CLI_MAIN): Promise<void> {
	const peers = await Promise.all([...nodes.keys()].map(async (other) => (await get(other, '/status')).addresses[0]));
	const args = [main, 'start', '--home', home, '--json', ...peers.flatMap((address) => ['--bootstrap', address])];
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
	const peers = [...others.map(({ identity: { id } }, i) => ({ ...peerOf('ab'[i]), id })), peerOf('gone')];
	const { roster } = await loadRoster(founder);
	const signed = signRoster(peers.reduce(withPeer, roster), await readSigningKey(founder, roster));
	for (const home of [founder, ...others]) await Promise.all([saveRoster(home, signed), configured(home.paths.root)]);
}

describe('operator keys', { skip: release.skip }, () => {
	const oldMain = release.skip || join(release.extract(join(root, 'release')), 'cli/main.ts');
	const addSpare = ['roster', 'operator', 'add', 'spare', '--out', spare, '--home', op];

	test('a spare key is refused until every member is known to run this release', async () => {
		await createMesh();
		assert.match((await doctorSays(op)).fix, /roster operator add/);
		assert.match((await refused(4, ...addSpare)).message, /only a running node knows the releases/);
		await start(op);
		await start(a, oldMain);
		await start(b);
		const known = async (name, version) =>
			(await get(op, '/nodes')).nodes.some((node) => node.name === name && node.version?.startsWith(version));
		await eventually('the releases are known', async () => (await known('a', '0.4')) && known('b', '0.'));
		await kill(b);
		const { code, message, advice } = await refused(5, ...addSpare);
		assert.deepEqual([code, existsSync(spare)], ['roster-members-older', false]);
		assert.match(message, /: a \(0\.4\.0\), gone \(release unknown, down\) cannot/);
		assert.match(advice, /Upgrade.*roster remove/);
		for (const command of ['mode watch', 'roster miner add f02000 --mode watch'])
			assert.match((await refused(5, ...command.split(' '), '--home', op)).message, /needs release 0\.6.*: a \(0/);

		await kill(a);
		await start(a);
		await succeeds('roster', 'remove', 'gone', '--home', op);
		await eventually('the upgrade is known', async () => !(await known('a', '0.4')));
		await succeeds('mode', 'shadow', '--home', op);
		await succeeds(...addSpare);
		assert.equal((await stat(spare)).mode & 0o777, 0o600);
		assert.deepEqual(await doctorSays(op), {
			status: 'ok',
			message: 'the mesh has 2 operator keys: first, spare',
			fix: null,
		});
		await converged();
		// This member has just been upgraded, and its only running peer is about to die.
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

	test('release 0.4 refuses the home and both kinds of invitation, and this release joins with them', async () => {
		const manual = join(root, 'manual.json');
		const ticket = join(root, 'ticket');
		await succeeds('roster', 'invite', '--out', manual, '--home', a);
		await succeeds('roster', 'invite', '--name', 'late', '--roles', 'bootstrap', '--out', ticket, '--home', a);
		await kill(b);
		const roster = await readFile(homePaths(b).roster);
		for (const [args, pattern] of [
			[['start', '--home', b], /unknown roster format/],
			[['init', '--join', manual, '--home', late], /unknown roster format/],
			[['init', '--join', ticket, '--home', late], /needs release 0\.5/],
		]) {
			const env = { ...process.env, ...NOTHING_TO_DISCOVER };
			const { status, stderr } = spawnSync(process.execPath, [oldMain, ...args], { env, encoding: 'utf8' });
			assert.equal(status, 3, stderr);
			assert.match(stderr, pattern);
		}
		assert.deepEqual(await readFile(homePaths(b).roster), roster);
		await succeeds('init', '--join', ticket, '--home', late);
		assert.equal((await loadRoster(await openHome(late))).hash, await hashOf(a));
	});
});
