/** Bad links, and faults that only look like one. test/e2e/bad-links.test.ts has the cases with real packets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { breakTunnel } from '../../../../../sim/whole/faults/network.ts';
import {
	CHAIN,
	DUE,
	expectAmong,
	expectNext,
	expectNone,
	inject,
	PROVER,
	SECTORS,
	startHealthy,
	statesOf,
	storage,
} from '../../../../../sim/whole/steps/monitored.ts';
import { LONG, SWEPT, sweep } from '../../../../../support/sweep.ts';

const MACHINES = [
	{ ...CHAIN, roles: [...CHAIN.roles, 'prover'] },
	{ ...storage('disks'), site: 'far' },
] as const;
const start = () => startHealthy(MACHINES, { epochMs: 6000 });

test('a tunnel that passes only handshakes is reported as a bad link, and not as a member that is down', async () => {
	using world = await start();
	const { network, machines } = world;
	const repair = breakTunnel(world, 'mtu');
	// The first message on each connection is large.
	const dial = network.dial.bind(network);
	network.dial = (from, to) => {
		dial(from, to);
		network.drops(machines[0].id, machines[1].id, 1500);
	};
	assert.match((await expectNext(world, 'critical storage-unreachable')).text, /chain connects to disks.* MTU/);
	await expectNone(world, 20);
	await repair();
	await expectNext(world, 'resolved storage-unreachable');
});

test('resets are blamed on the link, unless the member restarts each time', LONG, async () => {
	using world = await start();
	for (let kills = 0; kills < 4; kills++) {
		world.machine('disks').kill();
		await world.machine('disks').start();
		await world.epochs(3);
	}
	assert.match((await expectNext(world, 'critical member-down')).text, /keeps crashing/);
	await expectNone(world);
	await world.machine('disks').restart();
	await expectNext(world, 'resolved member-down');
	breakTunnel(world, 'resets');
	assert.match((await expectNext(world, 'critical storage-unreachable')).text, /keeps resetting.*firewall or NAT/s);
});

test('a firewall between the adapter and the only WinningPoSt prover is critical', async () => {
	const machines = [{ ...CHAIN, hasAdapter: true }, storage('disks'), PROVER];
	using world = await startHealthy(machines, { caller: 'ext-prover', hasWinning: true, epochMs: 30_000 });
	await inject(world, 'chain-prover-firewall chain prover');
	// This is all that a member has on a LAN with only IPv6, if it listens on IPv4.
	world.network.get(world.machine('chain').id).mesh.addressesOf = async () => ['/ip4/127.0.0.1/tcp/4101'];
	const { text } = await expectNext(world, 'critical member-unreachable');
	assert.match(text, /loopback address of prover is known\. Set its \[network\] listen/);
	assert.doesNotMatch(text, /127\.0\.0\.1/);
	assert.equal(await world.time.during(world.callers[0].mine(1000, 1)), false);
});

test('that firewall is only a warning beside Curio, whose node proves the block itself', async () => {
	const machines = [{ ...CHAIN, hasAdapter: true }, storage('disks'), PROVER];
	using world = await startHealthy(machines, { caller: 'curio', hasWinning: true, epochMs: 30_000 });
	await inject(world, 'chain-prover-firewall chain prover');
	await expectNext(world, 'warning member-unreachable');
	assert.equal(await world.time.during(world.callers[0].mine(1000, 1)), true);
});

for (const caller of sweep(1, ['curio', 'damocles', 'lotus'] as const)) {
	test(`a firewall between the only prover and a chain node that serves ${caller} is critical`, SWEPT, async () => {
		const machines = [{ ...CHAIN, roles: ['chain'], hasAdapter: true }, storage('disks'), PROVER];
		const miners = [{ id: 1000, mode: 'watch', deadlines: { [DUE]: SECTORS } }];
		using world = await startHealthy(machines, { caller, miners, epochMs: 30_000 });
		await inject(world, 'chain-prover-firewall chain prover');
		await expectAmong(world, 'critical member-unreachable');
		assert.ok(!(await statesOf(world)).includes('safe'));
		await expectNone(world, 2);
	});
}

test('a fault on a spare machine is only a warning, even if the notifying chain node cannot reach the storage node', async () => {
	const spare = { ...CHAIN, name: 'spare', receivers: [] };
	using world = await startHealthy([CHAIN, spare, { ...storage('disks'), roles: ['storage', 'prover'] }], {
		epochMs: 4000,
	});
	await inject(world, 'chain-storage-firewall chain disks');
	await expectNext(world, 'critical member-unreachable');
	await inject(world, 'key-deleted spare');
	await expectNext(world, 'warning params-unusable');
});
