/** Faults that a trial beside a real damocles-manager has shown. Its epochs lasted 4 s, as they do here. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HealthMonitor } from '../../../../../src/node/monitoring/observations/sectors/monitor.ts';
import type { Layout, MachineLayout, Mode } from '../../../../sim/whole/layout.ts';
import type { Damocles, WorkerProver } from '../../../../sim/whole/programs/damocles.ts';
import { epochsOf, incidentsOf, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, expectNext, inject, startHealthy } from '../../../../sim/whole/steps/monitored.ts';
import type { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

const ONE: MachineLayout = { ...complete('one'), hasAdapter: true, hasRecord: true };

async function start(mode: Mode, deadlines: Record<number, number[]>, more: Partial<Layout> = {}) {
	const layout = { caller: 'damocles', miners: [{ id: 1000, mode, deadlines }], epochMs: 4_000, ...more } as const;
	return startHealthy([ONE], { startEpoch: epochsOf(1).challenge - 15, ...layout });
}

/** Damocles has the proof of deadline 3, but its messager is dead. The alarm must outlast whatever follows its start. */
async function assertOpenUntilLanded(world: World, afterAlarm?: () => Promise<void>): Promise<void> {
	const damocles = world.callers[0] as Damocles;
	await world.skipTo(epochsOf(3).challenge + 9);
	damocles.isMessagerDown = true;
	const alarm = async () => (await incidentsOf(world.machine('one'), 'deadline-at-risk'))[0];
	assert.match((await world.until('the alarm', alarm)).fix, /Check that sophon-messager runs/);
	await afterAlarm?.();
	assert.equal(await world.find(async () => !(await alarm()), 12), undefined, 'it has ended without a proof');
	damocles.isMessagerDown = false;
	await untilLanded(world, [1000], 3);
	await world.until('the alarm ends', async () => !(await alarm()), 3);
}

test('beside a dead messager, a request for another miner does not end the alarm', async () => {
	const miners = [
		{ id: 1000, mode: 'watch', deadlines: { 3: [1] } },
		{ id: 1001, mode: 'watch', deadlines: { 3: [1] }, periodOffset: 25 },
	] as const;
	using world = await start('watch', {}, { miners, machines: [{ ...ONE, ...complete('one', [1000, 1001]) }] });
	await assertOpenUntilLanded(world);
});

test('beside a dead messager, a restart of the manager does not end the alarm', LONG, async () => {
	using world = await start('watch', { 1: [1, 2], 3: [3, 4] });
	await untilLanded(world, [1000], 1);
	await world.epochs(3);
	await assertOpenUntilLanded(world, async () => {
		const repair = await inject(world, 'caller-killed f01000');
		await world.epochs(8);
		await repair();
	});
});

// With such short epochs, the core keeps a request longer than monitoring does, which then takes it for a new one.
test('beside a dead messager, a request from 100 epochs ago does not end the alarm', LONG, async () => {
	using world = await start('watch', { 1: [1, 2], 3: [3, 4] });
	const repair = await inject(world, 'caller-idle f01000');
	await world.skipTo(epochsOf(1).open + 30);
	await repair();
	await world.runTo(epochsOf(3).challenge);
	await assertOpenUntilLanded(world);
});

test('after the mesh could read no sector of a job, the steps in the page land the proof', async () => {
	using world = await start('watch', { 1: [1, 2, 3, 4] });
	const damocles = world.callers[0] as WorkerProver;
	// Its own check only looks whether the files exist.
	damocles.canRead = () => true;
	await world.runTo(epochsOf(1).challenge + 9);
	const repair = await inject(world, 'disk-unreadable /one/1000');
	await world.runTo(epochsOf(1).open);
	await repair();
	const page = () => world.notifications.find(({ code }) => code === 'deadline-at-risk');
	const { text } = await world.until('a page', page, 30);
	assert.ok(
		world.logs.some(({ message }) => text.includes(`\`${message}\``)),
		text,
	);
	damocles.resetJobsAsAdvised(text);
	await damocles.restart();
	await untilLanded(world, [1000], 1);
});

test('a manager without --worker-prover gets a warning, and its death still pages', async () => {
	using world = await start('watch', { 5: [1, 2, 3, 4] });
	const damocles = world.callers[0] as Damocles;
	damocles.isAttached = false;
	await damocles.restart();
	assert.match((await expectNext(world, 'warning adapter-disconnected')).text, /--worker-prover/);
	damocles.kill();
	const page = () => world.notifications.find(({ severity }) => severity === 'critical');
	assert.match((await world.until('a page', page, 20)).text, /Damocles does not answer.*f01000 is at risk/s);
});

test('in standby, a dead manager with ext-provers pages once as stopped, and puts no power at risk', async () => {
	using world = await start('standby', { 1: [1, 2, 3, 4] }, { caller: 'ext-prover', hasWinning: true });
	await inject(world, 'caller-killed f01000');
	await untilLanded(world, [1000], 1);
	const { text } = await expectNext(world, 'critical adapter-disconnected');
	assert.match(text, /^\[critical\] Damocles or its ext-prover has stopped.*Standby covers the proofs/s);
	assert.doesNotMatch(text, /of power/);
});

/** The stores have no sectorstore.json, and Damocles has skipped the sector of /b in deadline 1. */
async function afterSkip() {
	const machines = [{ ...ONE, hasAdapter: false, disks: { '/a': { 1000: [1, 3] }, '/b': { 1000: [2, 4] } } }];
	const world = await start('watch', { 1: [1, 2], 2: [3], 3: [4] }, { machines });
	for (const disk of world.machine('one').disks) disk.id = null;
	await world.machine('one').restart();
	world.callers[0].unreadable.add('/b');
	await untilLanded(world, [1000], 1);
	await expectNext(world, 'critical sectors-at-risk');
	world.callers[0].unreadable.clear();
	return world;
}

/** What the open alarm for a skip says, once this deadline has landed. */
async function skipAfter(world: World, deadline: number): Promise<string | undefined> {
	await world.skipTo(epochsOf(deadline).open);
	await untilLanded(world, [1000], deadline);
	await world.epochs(5);
	return (await incidentsOf(world.machine('one'), 'sectors-at-risk'))[0]?.detail;
}

test('a skip names the store without sectorstore.json, and only a proof of that store ends it', LONG, async () => {
	using world = await afterSkip();
	assert.match(await skipAfter(world, 2), /are stored in \/b on one\./);
	assert.equal(await skipAfter(world, 3), undefined);
});

test(
	'a stored skip of release 0.13, which counts those stores as one, stays open until a proof ends it',
	LONG,
	async (t) => {
		const { stores } = HealthMonitor.prototype;
		const withoutIds = t.mock.method(HealthMonitor.prototype, 'stores', function (miner, signal) {
			return stores.call(this, miner, signal);
		});
		using world = await afterSkip();
		withoutIds.mock.restore();
		await world.machine('one').restart();
		assert.match(await skipAfter(world, 1), /are stored in \/a on one.*\/b on one\./);
		// The restarted node has also examined deadline 1 again, and recorded the skip for /b alone.
		assert.match(await skipAfter(world, 2), /are stored in \/b on one\./);
		assert.equal(await skipAfter(world, 3), undefined);
	},
);
