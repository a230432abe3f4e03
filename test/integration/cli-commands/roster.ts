/** The roster commands, with and without a running node. */
import assert from 'node:assert/strict';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { withoutSender } from '../../../src/domain/roster.ts';
import { homePaths, openHome } from '../../../src/node/base/home/home.ts';
import { readSigningKey } from '../../../src/node/base/home/operator-key-file.ts';
import { withMiner } from '../../../src/node/base/membership/roster-changes.ts';
import { loadRoster, signRoster } from '../../../src/node/base/membership/roster-file.ts';
import { residentCli as cli } from '../../support/cli.ts';
import { address, fakeNode, madeHome, newHome, root } from './homes.ts';

test('a mesh grows: init, invite, init --join, roster add, show, remove', async () => {
	const home = await madeHome();
	const joined = newHome();
	const invite = join(root, 'invite.json');
	assert.equal((await cli('roster', 'invite', '--home', home, '--out', invite, '--address', address)).code, 0);
	assert.equal((await stat(invite)).mode & 0o777, 0o600);
	const join_ = await cli('init', '--home', joined, '--join', invite, '--name', 'p1', '--json');
	const { id, rosterAdd } = JSON.parse(join_.stdout);
	assert.equal(await readFile(homePaths(joined).addresses, 'utf8'), `${address}\n`);
	const words = (rosterAdd as string).split(' ').slice(1);
	assert.equal((await cli(...words, '--home', home)).code, 0, 'the printed line works as it is');
	const { stdout } = await cli('roster', 'show', '--home', home, '--json');
	const roster = JSON.parse(stdout);
	assert.equal(roster.version, 2);
	assert.deepEqual(
		roster.peers.find((peer: { id: string }) => peer.id === id),
		{
			id,
			name: 'p1',
			site: 'main',
			weight: 1,
			slots: 1,
			roles: ['prover'],
			miners: [],
		},
	);
	assert.equal((await cli('roster', 'remove', 'p1', '--home', home)).code, 0);
	const shown = await cli('roster', 'show', '--home', home);
	assert.match(shown.stdout, /^Roster version 3 of the mesh on testing\n {2}f01000 sends from f134/);
	assert.doesNotMatch(shown.stdout, /\bp1\b/);
});

test('a roster of another operator in the home is refused', async () => {
	const home = await madeHome();
	const other = await madeHome();
	await writeFile(homePaths(home).roster, await readFile(homePaths(other).roster));
	const result = await cli('roster', 'show', '--home', home);
	assert.equal(result.code, 5);
	assert.match(result.stderr, /is not signed by the operator/);
});

test("a key that is not the operator's changes nothing", async () => {
	const home = await madeHome();
	const other = await madeHome();
	const { operatorKey, roster } = homePaths(home);
	const before = await readFile(roster);
	await writeFile(operatorKey, await readFile(homePaths(other).operatorKey));
	const result = await cli('roster', 'set', 'op', '--slots', '2', '--home', home);
	assert.equal(result.code, 3, result.stderr);
	assert.match(
		result.stderr,
		/operator\.key is not a usable key: it belongs to 12D3\w+, but the operator of this mesh is 12D3/,
	);
	assert.deepEqual(await readFile(roster), before);
});

test("a roster change builds on the running node's roster and is sent there first", async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	const before = await readFile(homePaths(home).roster);
	const id = '12D3KooWBXvQwoQpTCQoSU6VVCpJBZjoxVqPmwwNMjFi2GuFNqn8';
	assert.equal(
		(await cli('roster', 'add', '--home', home, '--id', id, '--name', 'x', '--roles', 'chain,prover')).code,
		0,
	);
	assert.equal(source.roster().roster.version, 2);
	// Make the file stale, as after downtime. The running node's version takes precedence.
	await writeFile(homePaths(home).roster, before);
	assert.equal((await cli('roster', 'set', 'op', '--site', 'attic', '--home', home)).code, 0);
	const given = ['--name', 'y', '--site', 'cellar', '--weight', '2', '--slots', '3', '--miners', 'f01000'];
	const set = await cli('roster', 'set', 'x', '--home', home, ...given);
	assert.match(
		set.stdout,
		/^Roster version 4: changed name, site, weight, slots, miners of x\.\nThe running node is publishing it/,
	);
	assert.equal(
		(await cli('roster', 'set', id, '--home', home, '--roles', 'prover,storage', '--miners', 'all')).code,
		0,
	);
	const { version, peers } = source.roster().roster;
	assert.equal(version, 5);
	const changed = { id, name: 'y', site: 'cellar', weight: 2, slots: 3, roles: ['storage', 'prover'], miners: [] };
	assert.deepEqual(
		peers.filter(({ name }) => name !== 'op'),
		[changed],
	);
	assert.equal(peers.find(({ name }) => name === 'op')?.site, 'attic');
	assert.deepEqual(await readFile(homePaths(home).roster), before, 'only the running node writes the file');
});

test('a roster command fails with the way to repeat it if a concurrent edit wins while it runs', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	const base = source.current;
	const key = await readSigningKey(await openHome(home), source.current.roster);
	const accept = source.accept.bind(source);
	source.accept = async (bytes) => {
		const own = await accept(bytes);
		await accept(signRoster(withMiner(withMiner(base.roster, withoutSender(7)), withoutSender(8)), key).bytes);
		return own;
	};
	const { code, stderr } = await cli('roster', 'set', 'op', '--site', 'attic', '--home', home);
	assert.equal(code, 5, stderr);
	assert.match(stderr, /version 3 lacks the change of the member op\n.*roster set 12D3\w+ --site attic/);
});

test('a new operator key never replaces a file, and a spare is not written into the home', async () => {
	const home = await madeHome();
	const { operatorKey } = homePaths(home);
	const before = await readFile(operatorKey);
	for (const [options, exit, pattern] of [
		[[], 3, /never overwritten\n.*add --out FILE/],
		[['--out', join(home, 'spare.key')], 2, /inside the home/],
		[['--out', join(root, 'unmounted', 'spare.key')], 2, /does not exist/],
	]) {
		const { code, stderr } = await cli('roster', 'operator', 'add', 'spare', '--home', home, ...options);
		assert.equal(code, exit, stderr);
		assert.match(stderr, pattern);
	}
	assert.deepEqual([await readFile(operatorKey), (await loadRoster(await openHome(home))).roster.version], [before, 1]);
});
