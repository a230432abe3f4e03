/** A mesh without an adapter or a sender runs beside a miner that proves by itself. The test plays that miner. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MachineLayout, Mode } from '../../../../../sim/whole/layout.ts';
import { epochsOf, pushPost } from '../../../../../sim/whole/steps/deadline-steps.ts';
import {
	complete,
	expectAmong,
	expectNext,
	expectNone,
	inject,
	layoutOf,
	minersOf,
	PROVER,
	startHealthy,
	statesOf,
	storage,
} from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';
import { SWEPT, sweep } from '../../../../../support/sweep.ts';

const WATCHER: MachineLayout = { ...storage('one'), roles: ['chain', 'storage'], receivers: ['ops'] };
const CHAIN: MachineLayout = { name: 'chain', roles: ['chain'], receivers: ['ops'] };

const beside = (machines: readonly MachineLayout[], mode: Mode = 'shadow'): Promise<World> =>
	startHealthy(machines, {
		startEpoch: epochsOf(1).challenge - 20,
		miners: [{ id: 1000, mode, deadlines: { 1: [1, 2], 2: [3, 4] } }],
	});

const pages = ({ notifications }: World): string[] =>
	notifications.flatMap(({ severity, text }) => (severity === 'critical' ? text : []));

async function run(world: World, command: string): Promise<string> {
	const { code, stdout, stderr } = await world.machines[0].cli(...command.split(' '));
	assert.equal(code, 0, stdout + stderr);
	return stdout;
}

/** The storage check looks for real folders, which a simulated disk lacks. */
async function assertDoctorPasses(world: World): Promise<void> {
	const { checks } = JSON.parse((await world.running.at(-1).cli('doctor', '--json')).stdout);
	assert.deepEqual(
		checks.filter(({ check, status }) => status === 'fail' && check !== 'storage'),
		[],
	);
}

async function landFirstDeadline(world: World): Promise<void> {
	await world.runTo(epochsOf(1).open + 10);
	await pushPost(world, 1000, 1);
	await world.runTo(epochsOf(1).close + 10);
}

async function missSecondDeadline(world: World): Promise<void> {
	await world.runTo(epochsOf(2).close - 15);
	assert.equal(pages(world).length, 1);
	assert.match(pages(world)[0], /is late with a proof.*Check that it runs.*has not sent the proof for deadline 2/s);
	assert.doesNotMatch(pages(world)[0], /mode f01000 active/);
	assert.partialDeepStrictEqual((await world.verdicts())[0], { state: 'at-risk', cause: 'deadline-at-risk' });
}

for (const mode of sweep(1, ['shadow', 'watch'] as const)) {
	test(`without a prover, ${mode} mode is quiet until a proof does not land`, SWEPT, async () => {
		using world = await beside([WATCHER], mode);
		assert.match(await run(world, 'status'), /f01000: safe\. .*does not check/);
		assert.doesNotMatch(await run(world, 'plan'), /no prover|not fit|to spare/);
		assert.doesNotMatch(await run(world, 'maintenance one --minutes 1'), /no prover|no chain/);
		assert.doesNotMatch(await run(world, 'roster miner show f01000'), /MISSING/);
		await assertDoctorPasses(world);
		await landFirstDeadline(world);
		assert.deepEqual([world.notifications, await world.troubles()], [[], []]);
		await missSecondDeadline(world);
		await world.runTo(epochsOf(2).close);
		await expectAmong(world, 'critical deadline-missed');
	});
}

for (const [fault, code, state] of sweep(1, [
	['disk-unmounted /s1/1000', 'storage-unavailable', 'at-risk'],
	['sector-overwritten /s1/1000 f01000', 'sectors-at-risk', 'at-risk'],
	['storage-killed s1', 'member-down', 'at-risk'],
	['reader-out-of-memory s1', 'storage-unavailable', 'unknown'],
	['full-node-killed lotus-1', 'chain-lost', 'unknown'],
])) {
	test(`without a prover, ${fault} pages once`, SWEPT, async () => {
		using world = await beside([CHAIN, storage('s1')]);
		await inject(world, fault);
		await expectNext(world, `critical ${code}`);
		await expectNone(world);
		assert.deepEqual(await statesOf(world), [state]);
	});
}

for (const fault of sweep(1, ['prover-killed', 'params-damaged', 'prover-too-slow'])) {
	test(`a shadow prover with the fault ${fault} warns, and hides no late proof`, SWEPT, async () => {
		using world = await beside([WATCHER, PROVER]);
		await world.until('a shadow prover', async () => /can prove/.test((await world.verdicts())[0].reason));
		await inject(world, `${fault} prover`);
		await landFirstDeadline(world);
		assert.deepEqual([pages(world), await statesOf(world)], [[], ['safe']]);
		assert.ok(world.notifications.length > 0);
		assert.doesNotMatch(await run(world, 'status'), /The mesh can prove/);
		assert.match(await run(world, 'maintenance prover --minutes 600'), /can be down from now on/);
		await assertDoctorPasses(world);
		await missSecondDeadline(world);
	});
}

test('the plan of a broken shadow prover does not fit, and says that no power depends on it', async () => {
	using world = await beside([WATCHER, PROVER]);
	await inject(world, 'spool-full prover');
	await expectNext(world, 'warning spool-unusable');
	assert.match(await run(world, 'plan'), /will not fit.*f01000 does not depend on the provers.*f01000: safe/s);
});

test('a watching node that gets a prover makes shadow proofs, and offers them for a late deadline', async () => {
	using world = await beside([WATCHER]);
	world.machines[0].editConfig((config) => Object.assign(config, { prover: { slots: 1 } }));
	await run(world, 'roster set one --add-roles prover --slots 1');
	await world.machines[0].restart();
	await world.runTo(epochsOf(1).close - 22);
	assert.match((await expectNext(world, 'critical deadline-at-risk')).text, /mode f01000 active/);
});

test('a broken prover puts an active miner at risk, but not one in shadow mode', async () => {
	const miners = minersOf(1000, 1001).map((one) => (one.id === 1000 ? { ...one, mode: 'shadow' as const } : one));
	using world = await startHealthy([complete('one', [1000, 1001])], { miners });
	await inject(world, 'spool-full one');
	assert.doesNotMatch((await expectNext(world, 'critical spool-unusable')).text, /f01000.* at risk/);
	assert.deepEqual([await statesOf(world), await statesOf(world, 'f01001')], [['safe'], ['at-risk']]);
});

test('a watching node that gets an adapter pages if it has no prover', async () => {
	using world = await beside([WATCHER]);
	world.machines[0].editConfig((config) => Object.assign(config, { curio: { listen: '127.0.0.1:9820' } }));
	await world.machines[0].restart();
	assert.match((await expectNext(world, 'critical role-missing')).text, /no prover node/);
});

test('the page for sectors that no node has seen says what to do if they are on another machine', async () => {
	const miners = [{ id: 1000, mode: 'shadow' as const, deadlines: { 5: [1, 2, 3, 4, 5, 6, 7, 8] } }];
	using world = await World.start(layoutOf([WATCHER], { miners }));
	const { fix } = await expectNext(world, 'critical sectors-at-risk');
	assert.match(fix, /another machine.*run a storage node there.*storage\.proxy.*restart/);
});
