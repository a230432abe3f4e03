/** The verdict and the pages while machines join, programs restart and standby does its job. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LotusChain } from '../../../../src/io/chain/lotus-chain.ts';
import type { Layout, MachineLayout, Mode } from '../../../sim/whole/layout.ts';
import { epochsOf } from '../../../sim/whole/steps/deadline-steps.ts';
import {
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	layoutOf,
	PROVER,
	SECTORS,
	startHealthy,
	statesOf,
	storage,
} from '../../../sim/whole/steps/monitored.ts';
import { World } from '../../../sim/whole/world.ts';
import { LONG } from '../../../support/sweep.ts';

const MAIN: MachineLayout = { ...complete('main'), hasRecord: true };
const WATCHER: MachineLayout = { ...MAIN, roles: ['chain', 'storage'] };

function besideLotus(mode: Mode): Partial<Layout> {
	return { caller: 'lotus', miners: [{ id: 1000, mode, deadlines: { [DUE]: SECTORS } }] };
}

/** The second machine is in the roster, but has never run. */
async function startFirst(machines: readonly MachineLayout[], mode: Mode): Promise<World> {
	const world = await World.create(layoutOf(machines, besideLotus(mode)));
	await world.machines[0].start();
	return world;
}

test('the first prover is not missed until it has run', async () => {
	using world = await startFirst([WATCHER, PROVER], 'shadow');
	await expectNone(world, 25);
	assert.deepEqual(await statesOf(world), ['safe']);
	assert.match((await world.machine('main').cli('nodes')).stdout, /^prover +joining/m);
	await world.machine('prover').start();
	await expectNone(world);
	for (const machine of world.machines) machine.kill();
	await world.machine('main').start();
	await expectNext(world, 'warning member-down');
});

test('the first storage node of a watched miner puts no sector at risk while it joins', async () => {
	using world = await startFirst([{ ...WATCHER, roles: ['chain'], disks: {} }, storage('disks')], 'watch');
	await expectNone(world, 25);
	assert.deepEqual(await statesOf(world), ['unknown']);
	await world.machine('disks').start();
	await world.untilHealthy();
});

test('an active miner whose only prover has never run is at risk', async () => {
	using world = await startFirst([{ ...MAIN, roles: ['chain', 'submitter', 'storage'] }, PROVER], 'active');
	await expectNext(world, 'critical member-down');
});

test('a program that works again is not down, however often it has restarted', async () => {
	using world = await startHealthy([WATCHER], besideLotus('watch'));
	const [program] = world.callers;
	for (let restarts = 0; restarts < 4; restarts++) {
		program.kill();
		await world.epochs(8);
		assert.deepEqual(await statesOf(world), ['at-risk']);
		await program.start();
		await world.epochs(8);
		assert.partialDeepStrictEqual(await world.verdicts(), [{ state: 'safe', advice: null }]);
	}
	const { incidents } = await world.machine('main').get('/alerts');
	assert.partialDeepStrictEqual(incidents, [{ severity: 'warning', isPaused: true }]);
	assert.ok(world.notifications.some(({ severity }) => severity === 'critical'));

	// An ack that is typed while the program works also covers the next outage.
	await world.machine('main').cli('alerts', 'ack', incidents[0].id);
	const sent = world.notifications.length;
	program.kill();
	await world.epochs(20);
	assert.equal(world.notifications.length, sent);
});

test('the verdict says that standby covers a dead program, but only while it can', async () => {
	using world = await startHealthy([MAIN], besideLotus('standby'));
	const reason = async (): Promise<string> => (await world.verdicts())[0].reason;
	world.callers[0].kill();
	assert.match((await expectNext(world, 'critical miner-software-down')).text, /Standby covers/);
	assert.match(await reason(), /Standby covers/);
	await inject(world, 'spool-full main');
	await world.epochs(20);
	assert.doesNotMatch(await reason(), /Standby covers/);
});

test('a parameter file that is found damaged after its slot has paged sends no second page', LONG, async () => {
	const { challenge } = epochsOf(DUE);
	using world = await startHealthy([complete('main')], { epochMs: 30_000, startEpoch: challenge - 8 });
	await world.runTo(challenge - 1);
	await inject(world, 'params-damaged main');
	assert.match((await expectNext(world, 'critical slot-fails')).fix, /params verify/);
	await expectNone(world, 8);
	assert.equal((await world.verdicts())[0].cause, 'params-unusable');
	world.machine('main').hardware.fetchParameters();
	await expectNext(world, 'resolved slot-fails');
	await expectNone(world, 3);
});

test('an unknown proof type pages as unreadable state, and asks for an upgrade', LONG, async (t) => {
	let windowPoStProofType = 13;
	const { minerInfo } = LotusChain.prototype;
	t.mock.method(LotusChain.prototype, 'minerInfo', async function (...args) {
		return { ...(await minerInfo.apply(this, args)), windowPoStProofType };
	});
	using world = await startHealthy([complete('main')], { epochMs: 12_000 });
	windowPoStProofType = 15;
	// The node reads the miner's info again only when that has changed on chain.
	const worker = world.chain.workerOf(1000);
	await world.chain.call('Devnet.SetAddresses', 'f01000', worker, [world.chain.senderOf(1000), worker]);
	await world.epochs(13);
	assert.deepEqual(await statesOf(world), ['at-risk']);
	assert.match((await expectNext(world, 'critical miner-unread')).fix, /^Upgrade poster-node/);
	await expectNone(world, 50);
});
