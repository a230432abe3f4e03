/** Roster commands as a script runs them: many at once, and each more than once. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { joinMesh } from '../../src/cli/commands/join.ts';
import { editRoster } from '../../src/cli/roster/roster-edit.ts';
import { secpAddress } from '../../src/codec/chain/address.ts';
import { Ed25519Identity } from '../../src/io/identity/ed25519.ts';
import { withChangedPeer } from '../../src/node/base/membership/roster-changes.ts';
import { NOTHING_TO_DISCOVER, residentCli } from '../support/cli.ts';
import { configured, found, SENDER, succeeds } from '../support/founder.ts';
import { nodeProcess } from '../support/node-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

Object.assign(process.env, NOTHING_TO_DISCOVER);
const root = temporaryFolder('poster-scripted-');
const NAMES = ['a', 'b', 'c', 'd', 'e'];

async function founded(folder: string) {
	const home = join(root, folder);
	await found(home, '--name', 'op');
	await configured(home);
	const words = (line: string) => ['roster', ...line.split(' '), '--home', home, '--json'];
	return { home, words, roster: async (line: string) => JSON.parse(await succeeds(...words(line))) };
}

const add = (name: string) => `add --id ${Ed25519Identity.generate().id} --name ${name} --roles prover`;

test('parallel edits of a stopped node are all kept', async () => {
	const { roster } = await founded('stopped');
	await Promise.all(NAMES.map((name) => roster(add(name))));
	await Promise.all(NAMES.map((name) => roster(`set ${name} --slots 7`)));
	assert.equal((await roster('show')).peers.filter(({ slots }) => slots === 7).length, NAMES.length);
});

test('a running node keeps parallel invitations, joins and edits', async (t) => {
	const { home, roster } = await founded('running');
	await nodeProcess(t, home).started;
	const invite = async (name: string) => (await roster(`invite --name ${name} --roles bootstrap`)).invite;
	const joinAs = (name: string, ticket: string) => joinMesh({ home: join(root, name) }, ticket, t.signal);
	const tickets = await Promise.all(NAMES.map(invite));
	await Promise.all(NAMES.flatMap((name, i) => [joinAs(name, tickets[i]), roster(add(`${name}2`))]));
	assert.equal((await roster('show')).peers.length, 1 + 2 * NAMES.length);

	const late = await invite('late');
	const evolve = (before) => withChangedPeer(before, 'a', { site: 'oslo' });
	await editRoster({ home }, { what: 'a join overtakes it', evolve, prepare: () => joinAs('late', late) });
	const { peers } = await roster('show');
	assert.ok(peers.some(({ name }) => name === 'late') && peers.some(({ site }) => site === 'oslo'));
});

test('a first sender never makes a miner active, also while the node is stopped', async (t) => {
	const { home, roster, words } = await founded('first-sender');
	const senderOf = (miner: string) => secpAddress(Buffer.alloc(65, miner));
	const giveSender = (miner: string) => residentCli(...words(`miner sender ${miner} ${senderOf(miner)}`).slice(0, -1));
	await roster('miner add f02000');
	await roster('miner add f02001 --mode watch');
	await roster('miner add f02002');
	assert.match((await giveSender('f02000')).stdout, /f02000: standby/);
	assert.match((await giveSender('f02001')).stdout, /f02001: active, unless you have set another mode/);
	const node = nodeProcess(t, home);
	await node.started;
	const modeOf = async (miner: string) => (await roster(`miner show ${miner}`)).mode;
	assert.deepEqual([await modeOf('f02000'), await modeOf('f02001')], ['standby', 'watch']);
	await node.stop();

	// With a peer, the mode must go through the running node.
	await roster(add('a'));
	const { hash } = await roster('show');
	assert.match((await giveSender('f02002')).stderr, /no running node/);
	assert.equal((await roster('show')).hash, hash);
});

test('a repeated edit makes no version, and keeps its released exit code', async () => {
	const { roster, words } = await founded('repeated');
	for (const [line, exit] of [
		[add('a'), 3],
		['set a --roles storage,chain', 0],
		['remove a', 3],
		['network renamed', 0],
		['miner remove f01000', 3],
		['miner add f02000', 3],
		[`miner sender f02000 ${SENDER}`, 0],
	] as const) {
		const { hash, changed } = await roster(line);
		const { code, stdout } = await residentCli(...words(line));
		assert.deepEqual([changed, code, (await roster('show')).hash], [true, exit, hash], line);
		if (exit === 0) assert.equal(JSON.parse(stdout).changed, false, line);
	}
});
