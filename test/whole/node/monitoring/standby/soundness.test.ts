/** When standby waits for the miner software. The chain shows who has sent, and what was lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Layout, type MachineLayout, range } from '../../../../sim/whole/layout.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, inject, layoutOf } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const EPOCH_MS = 4_000;
const { challenge, open, close } = epochsOf(1);
const ONE: MachineLayout = { ...complete('one'), hasRecord: true, disks: { '/a': { 1000: [0, 2, 4] }, '/old': {} } };
const TWO: MachineLayout = { name: 'two', roles: ['storage'], disks: { '/b': { 1000: [1, 3, 5] } } };
const PROBER: MachineLayout = { name: 'prober', roles: ['chain'], hasRecord: true };
const MINER = { id: 1000, mode: 'standby', partitionSectors: 2, deadlines: { 1: range(6) } } as const;

/** The deadline has three partitions, each with one sector of each machine. */
async function start(caller: Layout['caller'], machines = [ONE, TWO], more: Partial<Layout> = {}): Promise<World> {
	const times = { epochMs: EPOCH_MS, proveMs: 8 * EPOCH_MS, startEpoch: challenge - 30 };
	const world = await World.start(layoutOf(machines, { caller, miners: [MINER], ...times, ...more }));
	await world.epochs(15);
	return world;
}

/** Waits until the deadline has landed without a loss, and counts the mesh's messages. */
async function sentByMesh(world: World): Promise<number> {
	const { chain } = world;
	await world.until('the proofs', () => chain.hasLanded(1000, 1), close - chain.height);
	assert.deepEqual(chain.faults(1000), []);
	// What standby tells the core must be plain data, or the recorder pauses.
	assert.ok(!world.logs.some(({ message }) => message.includes('flight recorder cannot write')));
	return chain.call('Filecoin.MpoolGetNonce', chain.senderOf(1000));
}

test('a restart of Curio between two probes makes standby send first, and any member says why', async () => {
	using world = await start('curio');
	await world.runTo(challenge + 5);
	// Our node started after the challenge of the open deadline, but that one needs no proof.
	assert.doesNotMatch((await world.machine('two').cli('mode')).stdout, /first/);
	await world.callers[0].restart();
	await world.runTo(open);
	for (const command of ['status', 'claims', 'mode']) {
		const text = (await world.machine('two').cli(command)).stdout.replaceAll(/\s+/g, ' ');
		assert.match(
			text,
			/the proofs of deadline 1 first, because .* stopped or started.* first challenge after epoch \d+/,
		);
		assert.doesNotMatch(text, /near the close/);
	}
	assert.equal(await sentByMesh(world), 3);
});

for (const [count, stores, miners] of [
	[15, 600, 1],
	[400, 15, 80],
]) {
	test(`standby notices a restart of the last of ${count} machines with ${stores} stores`, LONG, async () => {
		const softwareMachines = range(count).map((i) => ({
			name: `c${i}`,
			...(i === 0 && { stores: ['/a', '/b'], proves: 'window' }),
		}));
		const others = range(miners - 1).map((i) => ({ id: 1001 + i, mode: 'watch', deadlines: {} }));
		using world = await start('curio', [ONE, TWO], { softwareMachines, miners: [MINER, ...others] });
		const { machines } = world.callers[0];
		for (const one of machines.slice(1)) one.reportedStores = () => range(stores).map((n) => `${one.name}/${n}`);
		// The node reads the stores again after its start, and must then find the sessions on all of its stored pages.
		await world.machine('one').restart();
		await world.runTo(challenge + 2);
		await world.machine('one').restart();
		await world.epochs(3);
		assert.doesNotMatch((await world.machine('two').cli('mode')).stdout, /first/);
		machines.at(-1).kill();
		machines.at(-1).start();
		assert.equal(await sentByMesh(world), 3);
	});
}

for (const fault of sweep(1, ['a machine of Curio restarts', 'a disk fails and returns'])) {
	test(`if ${fault} while our full node is behind, that counts as after the challenge`, SWEPT, async () => {
		using world = await start('curio');
		// The mesh learns of the challenge late, and must still have its proofs before Curio.
		world.machine('one').hardware.proveMs = EPOCH_MS;
		await world.runTo(challenge - 4);
		const resume = await world.chain.fullNodes[0].stall();
		await world.runTo(challenge + 1);
		const repair = fault.includes('disk') ? await inject(world, 'disk-unmounted /b') : undefined;
		await (repair ? world.epochs(2).then(repair) : world.callers[0].restart());
		await world.epochs(3);
		resume();
		assert.equal(await sentByMesh(world), 3);
	});
}

for (const [witness, caller, two, sent] of sweep(1, [
	['the start time of Curio', 'curio', TWO, 0],
	['the session of lotus-miner', 'lotus', TWO, 0],
	['another member', 'damocles', { ...TWO, hasRecord: true }, 0],
	['nothing', 'damocles', TWO, 3],
] as const)) {
	test(`if ${witness} covers a restart of our node beside old faults, it sends ${sent} proofs`, SWEPT, async () => {
		using world = await start(caller, [ONE, two]);
		// After a gap, only a whole batch goes first.
		world.machine('one').hardware.proveMs = EPOCH_MS;
		await inject(world, 'disk-unmounted /old');
		world.callers[0].parts.at(1)?.kill();
		await world.runTo(challenge + 2);
		await world.machine('one').restart();
		assert.equal(await sentByMesh(world), sent);
	});
}

test('standby sends first while the only member that probes the program is down', LONG, async () => {
	using world = await start('curio', [{ ...ONE, hasRecord: false }, TWO, PROBER]);
	world.machine('prober').kill();
	assert.equal(await sentByMesh(world), 3);
});

test('standby waits for a program whose entry has no API to probe', LONG, async () => {
	using world = await start('curio');
	world.machine('one').editConfig((config) => Object.assign(config.miner_software[0], { api: [] }));
	await world.machine('one').restart();
	assert.equal(await sentByMesh(world), 0);
});

test('standby waits again although a member that saw the outage has died', LONG, async () => {
	using world = await start('lotus', [ONE, TWO, PROBER], { startEpoch: challenge - 90 });
	world.callers[0].kill();
	await world.epochs(6);
	world.machine('prober').kill();
	await world.callers[0].start();
	assert.equal(await sentByMesh(world), 0);
});

for (const [owners, sent] of sweep(1, [
	['Curio and the mesh', 0],
	['Curio', 1],
] as const)) {
	test(`if a storage server has long been dead for ${owners}, standby sends ${sent} proofs`, SWEPT, async () => {
		const miners = [{ id: 1000, mode: 'standby', deadlines: { 1: [0, 2, 4], 9: [1, 3, 5] } }] as const;
		const softwareMachines = [
			{ name: 'gpu', stores: ['/a'], proves: 'window' },
			{ name: 'store', stores: ['/b'] },
		] as const;
		using world = await start('curio', [ONE, TWO], { miners, softwareMachines, startEpoch: challenge - 45 });
		world.callers[0].part('store').kill();
		if (owners !== 'Curio') world.machine('two').switchOff();
		assert.equal(await sentByMesh(world), sent);
	});
}

for (const command of sweep(0, ['mode f01000 shadow', 'roster set one --roles chain,storage,prover'])) {
	test(`a slow mesh overtakes a batch with skips, and \`${command}\` lets it send the rest`, SWEPT, async () => {
		const softwareMachines = [
			{ name: 'store', stores: ['/b'] },
			{ name: 'gpu', proves: 'window' },
		] as const;
		using world = await start('lotus', [ONE, TWO], { softwareMachines });
		const node = world.machine('one');
		node.hardware.proveMs = 12 * EPOCH_MS;
		world.callers[0].part('store').kill();
		await world.runTo(open + 10);
		assert.match(
			(await node.cli(...command.split(' '))).stderr,
			command.startsWith('mode') ? /cannot read the sectors.*add --force/s : /add --force/,
		);
		world.callers[0].part('store').start();
		await world.runTo(open + 14);
		const { code, stderr } = await node.cli(...command.split(' '));
		assert.match(stderr, /Waiting until the open deadline of f01000 has landed/);
		assert.equal(code, 0);
		assert.equal(await sentByMesh(world), 3);
	});
}

test('the advised rescue keeps the batch of a slow lotus-miner that uses the mesh only for blocks', LONG, async () => {
	const config = { lotus_worker: { window: false } };
	const one = { ...ONE, hasAdapter: true, config, proveMs: EPOCH_MS, disks: { '/a': { 1000: [0, 1, 2, 3] } } };
	const two = { ...TWO, disks: { '/b': { 1000: [4, 5] } } };
	using world = await start('lotus', [one, two], { hasWinning: true, proveMs: 73 * EPOCH_MS });
	await world.machine('one').cli('mode', 'f01000', 'shadow');
	world.machine('two').kill();
	await world.runTo(close - 17);
	const [{ rescue }] = await world.verdicts();
	assert.equal((await world.machine('one').cli(...rescue.command.split(' ').slice(1))).code, 0);
	assert.equal(await sentByMesh(world), 0);
});

test('a member that stops with the sectors of a waiting partition does not make standby void it', LONG, async () => {
	const one = { ...ONE, hasRecord: false, disks: { '/a': { 1000: [0, 1, 2, 3] } } };
	const two = { ...TWO, hasRecord: true, disks: { '/b': { 1000: [4, 5] } } };
	using world = await start('lotus', [one, two], { proveMs: 40 * EPOCH_MS });
	world.machine('one').hardware.proveMs = 18 * EPOCH_MS;
	await world.runTo(open + 2);
	// The next head comes before the next poll of the storage nodes.
	await world.time.run(0.9 * EPOCH_MS);
	await world.machine('two').stop();
	assert.equal(await sentByMesh(world), 0);
});

test('a slow mesh leaves the batch alone if it cannot read a partition that waits for its slot', LONG, async () => {
	const disks = [{ '/a': { 1000: [0, 1, 2, 3, 4] } }, { '/b': { 1000: [5] } }];
	using world = await start('lotus', [
		{ ...ONE, disks: disks[0] },
		{ ...TWO, disks: disks[1] },
	]);
	world.machine('one').hardware.proveMs = 12 * EPOCH_MS;
	world.machine('two').kill();
	await world.runTo(challenge + 5);
	await world.callers[0].restart();
	assert.equal(await sentByMesh(world), 0);
});
