import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeCbor } from '../../src/codec/cbor.ts';
import { secpAddress } from '../../src/codec/chain/address.ts';
import { callAsGuest } from '../../src/io/libp2p/connections/guests.ts';
import { homePaths, openHome } from '../../src/node/base/home/home.ts';
import { cli, residentCli } from '../support/cli.ts';
import { configured, found, succeeds } from '../support/founder.ts';
import { started, status } from '../support/running-home.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const root = temporaryFolder('poster-join-');

/** Creates another home, starts its node and adds it to the roster. */
async function joined(home: string, operatorHome: string, name: string): Promise<ChildProcess> {
	const invite = `${home}.json`;
	await succeeds('roster', 'invite', '--home', operatorHome, '--out', invite);
	const { rosterAdd } = JSON.parse(await succeeds('init', '--home', home, '--join', invite, '--name', name, '--json'));
	await configured(home);
	const node = await started(home);
	await succeeds(...(rosterAdd as string).split(' ').slice(1), '--home', operatorHome);
	return node;
}

test('an invited node waits, is added and is removed, and both nodes shut down gracefully', async () => {
	const first = join(root, 'first');
	const second = join(root, 'second');
	const invite = join(root, 'invite.json');
	await found(first, '--name', 'op');
	await configured(first);
	const operator = await started(first);

	const again = await residentCli('start', '--home', first);
	assert.equal(again.code, 1);
	assert.match(again.stderr, new RegExp(`process ${operator.pid} uses this home`));

	await succeeds('roster', 'invite', '--home', first, '--out', invite);
	const { rosterAdd } = JSON.parse(
		await succeeds('init', '--home', second, '--join', invite, '--name', 'p1', '--json'),
	);
	await configured(second);
	const newcomer = await started(second);
	assert.match(
		newcomer.told(),
		/is not in roster version.*\n.*roster add --id.*\n.*Waiting for a roster that lists this node/,
	);
	assert.equal((await status(second)).rosterVersion, 1);

	await succeeds(...(rosterAdd as string).split(' ').slice(1), '--home', first);
	await until('the new node follows the roster that names it', async () => (await status(second)).rosterVersion === 2);
	await until(
		'both are connected',
		async () => (await status(first)).connected === 1 && (await status(second)).connected === 1,
	);
	assert.equal((await status(second)).name, 'p1');

	const host = await status(first);
	const guestKey = (await openHome(second)).identity.toProtobuf();
	const call = { guestKey, host: host.id, addresses: host.addresses };
	const fetchMeshKey = () => callAsGuest(call, encodeCbor({}), new AbortController().signal);
	await assert.doesNotReject(fetchMeshKey, 'a listed member may fetch the mesh key');

	const hungUp = () => [operator, newcomer].map((child) => child.told().split('peer disconnected').length);
	const before = hungUp();
	await succeeds('roster', 'set', 'p1', '--home', first, '--name', 'prover-1', '--slots', '2');
	await until('the member knows what it is now', async () => (await status(second)).name === 'prover-1');
	assert.deepEqual(hungUp(), before, 'its connection stays');

	await succeeds('roster', 'remove', 'prover-1', '--home', first);
	await until('the expelled node is hung up', async () => (await status(first)).connected === 0);
	await until('the log shows it', () => hungUp().join() !== before.join());
	await assert.rejects(fetchMeshKey, 'a removed member may not');

	for (const [home, child] of [
		[first, operator],
		[second, newcomer],
	] as const) {
		const exit = once(child, 'exit');
		await succeeds('stop', '--home', home);
		assert.deepEqual(await exit, [0, null]);
		for (const file of [homePaths(home).control, homePaths(home).lock])
			await assert.rejects(stat(file), { code: 'ENOENT' });
	}
});

test("a restored operator key works only from a member's home", async () => {
	const lost = join(root, 'lost');
	const member = join(root, 'member');
	const next = join(root, 'next');
	await found(lost, '--name', 'op');
	await configured(lost);
	const operator = await started(lost);
	await joined(member, lost, 'p1');
	await until('the member knows that it is one', async () => (await status(member)).rosterVersion === 2);
	const backup = await readFile(homePaths(lost).operatorKey);
	operator.kill('SIGKILL');
	await rm(lost, { recursive: true });

	const invite = join(root, 'outside.json');
	const outside = join(root, 'outside');
	await succeeds('roster', 'invite', '--home', member, '--out', invite);
	await succeeds('init', '--home', outside, '--join', invite);
	await writeFile(homePaths(outside).operatorKey, backup, { mode: 0o600 });
	const unheard = await residentCli('roster', 'remove', 'op', '--home', outside);
	assert.equal(unheard.code, 3);
	assert.match(unheard.stderr, /is not in roster version.*\n.*the home of a machine that stays a member/);

	await writeFile(homePaths(member).operatorKey, backup, { mode: 0o600 });
	const last = await residentCli('roster', 'remove', 'p1', '--home', member);
	assert.match(last.stderr, /this node cannot remove itself/);
	await succeeds('roster', 'remove', 'op', '--home', member);
	await joined(next, member, 'p2');
	await until('a new machine is a member', async () => (await status(next)).connected === 1);
	assert.equal((await status(next)).members, 1);
});

test('a second process with the same identity exits', async () => {
	const original = join(root, 'original');
	const copy = join(root, 'copy');
	await found(original);
	await configured(original);
	await cp(original, copy, { recursive: true });
	const first = await started(original);
	const { addresses } = await status(original);
	const second = await cli('start', '--home', copy, '--bootstrap', addresses[0] ?? '');
	assert.equal(second.code, 3, second.stderr);
	assert.match(second.stderr, /another process is using this node's identity/);
	await until('the other one has noticed, too', () => first.told().includes('mesh-cloned'));
});

test('a running mesh can add a miner and change its sender and network', async () => {
	const first = join(root, 'op-3');
	const second = join(root, 'p-3');
	const sender = 'f134buwikwmjplvsoy67d26ypp6q5ekhu7qap6hwq';
	const next = 'f15ihq5ibzwki2b4ep2f46avlkrqzhpqgtga7pdrq';
	const spare = secpAddress(new Uint8Array(65));
	const founding = ['--name', 'op', '--network', 'mistyped', '--miner', 'f01000', '--sender', sender];
	await succeeds('init', '--home', first, ...founding);
	await configured(first);
	const operator = await started(first);
	const other = await joined(second, first, 'p1');
	await succeeds('roster', 'miner', 'add', 'f02000', '--sender', spare, '--home', first);
	await succeeds('roster', 'miner', 'sender', 'f02000', next, '--home', first);
	const asked = await residentCli('roster', 'miner', 'sender', 'f09', next, '--home', first);
	assert.equal(asked.code, 3);
	assert.match(asked.stderr, /no miner f09\n {2}Known miners: f01000, f02000/);
	await until('the other node follows both changes', async () => (await status(second)).rosterVersion === 4);
	const shown = async (home: string) => JSON.parse(await succeeds('roster', 'show', '--home', home, '--json'));
	assert.deepEqual((await shown(second)).miners, [
		{ miner: 1000, sender },
		{ miner: 2000, sender: next },
	]);

	const exits = [operator, other].map((child) => once(child, 'exit'));
	await succeeds('roster', 'network', 'testing', '--home', first);
	assert.deepEqual(await exits[0], [1, null], 'so that a supervisor starts it again');
	assert.match(operator.told(), /network-changed/);
	await started(first);
	assert.equal((await status(first)).network, 'testing');
	assert.deepEqual(await exits[1], [1, null], 'the other one hears of it when the first is back');
	await started(second);
	await until(
		'both are on the new network',
		async () => (await status(first)).connected === 1 && (await status(second)).network === 'testing',
	);
	assert.equal((await shown(second)).version, 5);
});
