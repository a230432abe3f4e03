/** Miner software that skips sectors which the mesh can read. The chain's faults show what was lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../../src/codec/cbor.ts';
import { addressBytes, parseAddress } from '../../../../../src/codec/chain/address.ts';
import { beaconEntry, digestOf, draw, drawTag } from '../../../../../src/devnet/chain/randomness.ts';
import { DiskSource } from '../../../../sim/whole/fakes/disk.ts';
import { type Layout, type MachineLayout, type Mode, range } from '../../../../sim/whole/layout.ts';
import { epochsOf, incidentsOf, metricOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, expectAmong, expectNext, inject, layoutOf } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const EPOCH_MS = 4_000;
/** Each deadline has one sector of each machine. That of deadline 3 is on the second disk of `two`. */
const DEADLINES = { 1: [1, 2], 2: [3, 4], 3: [5, 6] };
const ONE: MachineLayout = { ...complete('one'), hasRecord: true, disks: { '/a': { 1000: [1, 3, 5] } } };
const TWO: MachineLayout = { name: 'two', roles: ['storage'], disks: { '/b': { 1000: [2, 4] }, '/c': { 1000: [6] } } };
const SPARE: MachineLayout = { name: 'spare', roles: ['chain', 'submitter'] };

async function start(mode: Mode, more: Partial<Layout> = {}): Promise<World> {
	const world = await World.start(
		layoutOf([ONE, TWO], {
			caller: 'lotus',
			miners: [{ id: 1000, mode, deadlines: DEADLINES }],
			epochMs: EPOCH_MS,
			proveMs: 8 * EPOCH_MS,
			startEpoch: epochsOf(1).challenge - 15,
			...more,
		}),
	);
	await world.epochs(9);
	return world;
}

/** No probe shows why the program cannot read the disks of `two`. */
async function afterFirstSkip(mode: Mode, more?: Partial<Layout>): Promise<World> {
	const world = await start(mode, more);
	world.callers[0].skipped = [2, 4, 6];
	await landed(world, 1);
	return world;
}

const landed = (world: World, deadline: number, miner = 1000): Promise<unknown> =>
	world.until(`the proof of deadline ${deadline}`, () => world.chain.hasLanded(miner, deadline), 150);
const signatures = (world: World): Promise<number> =>
	metricOf(world.machine('one'), 'poster_decisions_total', /decision="sign"/);
const skipAlarms = (world: World) => incidentsOf(world.machine('one'), 'sectors-at-risk');

for (const caller of sweep(1, ['lotus', 'curio', 'damocles'] as const)) {
	test(`in standby, a skip of ${caller} without a known cause costs only its first deadline`, SWEPT, async () => {
		using world = await afterFirstSkip('standby', { caller });
		const { text } = await expectNext(world, 'critical sectors-at-risk');
		assert.match(text, /skipped 1 sector .* that the mesh could read.*\/b on two/s);
		assert.doesNotMatch(text, /poster-node check/, 'that check would pass before the repair');
		await landed(world, 3);
		assert.deepEqual(world.chain.faults(1000), [2]);
		assert.equal(world.notifications.length, 1);
	});
}

for (const mode of ['shadow', 'watch'] as const) {
	test(`in ${mode} mode, the command in the page of a skip saves the next deadline`, LONG, async () => {
		using world = await afterFirstSkip(mode);
		const { text } = await expectNext(world, 'critical sectors-at-risk');
		const [, command] = /`poster-node (mode [^`]+)`/.exec(text);
		assert.doesNotMatch(text, /^(?!Last resort: only if).*sectors forget/m, 'that command removes the protection');
		const { stdout } = await world.machine('one').cli(...command.split(' '));
		const answer = stdout.replaceAll(/\s+/g, ' ');
		assert.match(answer, /send every proof first.*only when you have repaired the cause/);
		assert.match(answer, /sectors forget (--home [^`]+)` and `[^`]+ \1`/, 'both steps back name this home');
		await landed(world, 2);
		assert.deepEqual(world.chain.faults(1000), [2]);

		await world.epochs(10);
		const { rows } = await world.machine('one').get('/history');
		assert.deepEqual([rows[0].outcome, rows[0].skipped ?? 0, rows[0].postedSkips], ['posted', 0, 1]);
		assert.match((await world.machine('one').cli('history')).stdout, /posted .* 1 +- /);
	});
}

test('the history shows the skips of a program that beats an active mesh', async () => {
	using world = await start('standby', { proveMs: 40 * EPOCH_MS });
	await world.machine('one').cli('mode', 'active');
	world.callers[0].skipped = [2];
	await landed(world, 1);
	await world.epochs(15);
	assert.partialDeepStrictEqual((await world.machine('one').get('/history')).rows, [
		{ outcome: 'posted', postedSkips: 1 },
	]);
});

test('an open skip outlasts restarts, and the death of the member that saw the skip', LONG, async () => {
	using world = await afterFirstSkip('standby', {
		machines: [{ ...ONE, roles: ['storage', 'prover'] }, TWO, SPARE, { ...SPARE, name: 'late' }],
	});
	world.machine('late').kill();
	await landed(world, 2);
	await world.runTo(epochsOf(2).close + 5);
	world.machine('spare').kill();
	await world.machine('one').restart();
	await world.machine('two').restart();
	await world.machine('late').start();
	await landed(world, 3);
	assert.deepEqual(world.chain.faults(1000), [2]);
});

test('a chain node that was down during the skip finds it after the close', LONG, async () => {
	using world = await start('standby');
	world.callers[0].skipped = [2, 4, 6];
	world.machine('one').kill();
	await world.runTo(epochsOf(1).close - 25);
	await world.machine('one').start();
	await landed(world, 2);
	assert.deepEqual(world.chain.faults(1000), [2]);
});

test('a skip for one miner of Curio protects its other miner in the same store', LONG, async () => {
	const two = { ...TWO, disks: { '/b': { 1000: [2], 1001: [4] } } };
	const one = { ...ONE, disks: { '/a': { 1000: [1], 1001: [3] } } };
	const miners = [
		{ id: 1000, mode: 'standby' as const, deadlines: { 1: [1, 2] } },
		{ id: 1001, mode: 'standby' as const, deadlines: { 2: [3, 4] } },
	];
	using world = await afterFirstSkip('standby', { caller: 'curio', machines: [one, two], miners });
	await landed(world, 2, 1001);
	assert.deepEqual([world.chain.faults(1000), world.chain.faults(1001)], [[2], []]);
});

test('a later proof of the store by the program ends the alarm', LONG, async () => {
	using world = await afterFirstSkip('shadow');
	await expectNext(world, 'critical sectors-at-risk');
	world.callers[0].skipped = [];
	await world.runTo(epochsOf(2).open);
	assert.equal((await skipAlarms(world)).length, 1);
	await landed(world, 2);
	await world.epochs(5);
	assert.deepEqual(await skipAlarms(world), []);
});

test('the proofs of the mesh do not end a skip, and `sectors forget` on any member does', LONG, async () => {
	using world = await afterFirstSkip('standby');
	world.callers[0].skipped = [];
	await landed(world, 2);
	await world.epochs(5);
	assert.equal((await skipAlarms(world)).length, 1);
	assert.match((await world.machine('two').cli('sectors', 'forget')).stdout, /skipped sectors of f01000/);
	await world.machine('one').restart();
	await landed(world, 3);
	assert.deepEqual([await skipAlarms(world), await signatures(world)], [[], 0]);
});

test('a repair and `sectors forget` after the next challenge do not cost that deadline', LONG, async () => {
	using world = await afterFirstSkip('standby');
	await world.runTo(epochsOf(2).challenge + 5);
	world.callers[0].skipped = [];
	await world.machine('two').cli('sectors', 'forget');
	await world.epochs(2);
	await world.machine('one').restart();
	await landed(world, 3);
	assert.deepEqual([world.chain.faults(1000), await signatures(world)], [[2], 1]);
});

test('a sector that the mesh cannot read either does not count against the program', LONG, async () => {
	using world = await start('standby');
	world.machine('two').disks[0].delete(1000, [2]);
	await landed(world, 2);
	assert.deepEqual([world.chain.faults(1000), await signatures(world)], [[2], 0]);
});

test('standby sends first after a disk has failed at the challenge and returned', LONG, async () => {
	using world = await start('standby');
	const repair = await inject(world, 'disk-unmounted /b');
	await world.runTo(epochsOf(1).challenge + 4);
	await repair();
	await landed(world, 2);
	assert.deepEqual([world.chain.faults(1000), await signatures(world)], [[], 1]);
});

test('a member that cannot reach a healthy program does not make standby send', LONG, async () => {
	using world = await start('standby', { machines: [ONE, { ...TWO, hasRecord: true }, { ...SPARE, hasRecord: true }] });
	world.firewall(world.machine('spare'), world.callers[0]);
	await landed(world, 1);
	const spare = await metricOf(world.machine('spare'), 'poster_decisions_total', /decision="sign"/);
	assert.deepEqual([world.chain.faults(1000), await signatures(world), spare], [[], 0, 0]);
});

test(
	'a sector whose damage only the challenge of its deadline hits does not count against the program',
	LONG,
	async (t) => {
		using world = await start('watch');
		const { challenge } = epochsOf(1);
		const entropy = encodeCbor(addressBytes(parseAddress('f01000')));
		const seed = draw(drawTag.windowPost, digestOf(beaconEntry(world.chain.seed, challenge).data), challenge, entropy);
		const { generate } = DiskSource.prototype;
		t.mock.method(DiskSource.prototype, 'generate', async function* (request, signal) {
			// The last byte of the randomness is masked.
			const isHit = request.randomness.startsWith(seed.slice(0, -2));
			for await (const result of generate.call(this, request, signal))
				yield isHit && result.sector === 2 ? { sector: 2, failure: 'failed', detail: 'a bad block' } : result;
		});
		world.callers[0].skipped = [2];
		await landed(world, 1);
		await world.epochs(12);
		assert.deepEqual(world.chain.faults(1000), [2]);
		assert.doesNotMatch(world.notifications.map(({ text }) => text).join(), /the mesh could read/);
	},
);

test('Curio machines that both prove and store lose nothing when they start one after the other', LONG, async () => {
	const softwareMachines = [
		{ name: 'first', stores: ['/a'], proves: 'window' as const },
		{ name: 'second', stores: ['/b', '/c'], proves: 'window' as const },
	];
	using world = await start('standby', { caller: 'curio', softwareMachines, proveMs: 2 * EPOCH_MS });
	const [curio] = world.callers;
	await world.runTo(epochsOf(1).open - 5);
	curio.kill();
	await world.runTo(epochsOf(1).open + 5);
	curio.part('first').start();
	await world.time.run(3_000);
	curio.part('second').start();
	await landed(world, 2);
	assert.deepEqual([world.chain.faults(1000), await signatures(world)], [[], 1]);
});

test('a proof that skips one lost sector still goes before a program that has skipped', LONG, async () => {
	const [onA, onB] = [range(300).map((n) => 10 + n), range(100).map((n) => 400 + n)];
	const machines = [
		{ ...ONE, disks: { '/a': { 1000: [1, ...onA] } } },
		{ ...TWO, disks: { '/b': { 1000: [2, ...onB] } } },
	];
	const miners = [{ id: 1000, mode: 'standby' as const, deadlines: { 1: [1, 2], 2: [...onA, ...onB] } }];
	using world = await start('standby', { machines, miners });
	world.callers[0].unreadable.add('/b');
	world.machine('one').disks[0].write(1000, [10], 'corrupt');
	await landed(world, 2);
	assert.deepEqual(world.chain.faults(1000), [2, 10]);
});

test('a mesh that is slower than the program does not claim to cover its skips', LONG, async () => {
	const machines = [{ ...ONE, proveMs: 30 * EPOCH_MS }, TWO];
	using world = await afterFirstSkip('standby', { machines });
	await expectAmong(world, 'critical sectors-at-risk');
	await world.runTo(epochsOf(2).challenge);
	const [verdict] = await world.verdicts();
	assert.deepEqual([verdict.cause, verdict.standbyCovers], ['sectors-at-risk', undefined]);
	assert.match((await skipAlarms(world))[0].detail, /none ready in time/);
	await landed(world, 2);
	assert.deepEqual(world.chain.faults(1000), [2, 4]);
});

test('standby sends first after a PoSt worker without an address was down at the challenge', LONG, async () => {
	using world = await start('standby', {
		machines: [{ ...ONE, hasProxy: true }, TWO],
		softwareMachines: [
			{ name: 'store', stores: ['/b', '/c'] },
			{ name: 'gpu', proves: 'window', hasNoLocalStorage: true },
		],
		epochMs: 30_000,
		proveMs: 4 * 30_000,
	});
	const worker = world.callers[0].part('gpu');
	worker.kill();
	await world.runTo(epochsOf(1).challenge + 4);
	worker.start();
	await landed(world, 1);
	assert.deepEqual(world.chain.faults(1000), []);
});
