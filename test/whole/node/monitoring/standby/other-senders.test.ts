/** A take-over is finished only if no other program sends, whatever the settings and the config's entries say. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROVING_PERIOD_EPOCHS } from '../../../../../src/domain/chain/chain-timing.ts';
import type { CallerKind } from '../../../../sim/whole/layout.ts';
import { setWindowPost } from '../../../../sim/whole/operator/provider.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, layoutOf } from '../../../../sim/whole/steps/monitored.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const { challenge, open, close } = epochsOf(1);
const EPOCH_MS = 10_000;

async function create(caller: CallerKind, miner = {}, machine = {}): Promise<World> {
	const main = { ...complete('main'), disks: { '/a': { 1000: [0, 1] } }, receivers: ['ops'], hasRecord: true };
	const miners = [{ id: 1000, deadlines: { 1: [0, 1] }, ...miner }];
	const times = { epochMs: EPOCH_MS, proveMs: EPOCH_MS, startEpoch: challenge - 8 };
	return World.create(layoutOf([{ ...main, ...machine }], { caller, miners, ...times }));
}

async function takeOverOf(world: World) {
	await world.time.run(40_000);
	return (await json(world.machine('main'), 'mode')).miners[0].oldWindowPost;
}

test('a Curio machine that the entry lacks keeps the take-over unfinished while it may send', async () => {
	using world = await create('curio');
	const [curio] = world.callers;
	const [recorded, added] = curio.machines;
	world.machine('main').editConfig((config) => Object.assign(config.miner_software[0], { api: [recorded.url] }));
	added.enablesWindowPost = true;
	await world.machine('main').start();
	assert.match((await takeOverOf(world)).missing, new RegExp(`still has its WindowPoSt on, on ${added.host}`));
	setWindowPost(curio, false);
	assert.equal((await takeOverOf(world)).state, 'off');
	added.kill();
	assert.equal((await takeOverOf(world)).state, 'off');
	curio.database.machines.set('unreachable.invalid:12300', 'post');
	assert.match((await takeOverOf(world)).missing, /cannot read the tasks of Curio on unreachable\.invalid/);
	const tokens = added.requests.flatMap(({ allow }) => allow ?? []);
	assert.deepEqual(tokens, []);
});

test('a Curio that never lists its machines keeps the take-over unfinished', async () => {
	using world = await create('curio');
	world.callers[0].database.machines.clear();
	await world.machine('main').start();
	assert.match((await takeOverOf(world)).missing, /^Curio has not listed its machines/);
});

for (const [mesh, proveMs] of sweep(1, Object.entries({ 'has sent too': EPOCH_MS, 'has no proof': 40 * EPOCH_MS }))) {
	test(
		`a proof of software that is "off" withdraws the word until its restart, if the mesh ${mesh}`,
		SWEPT,
		async () => {
			using world = await create('lotus', {}, { proveMs });
			const [lotus] = world.callers;
			// A variable overrides the file.
			lotus.writeRepo();
			Object.assign(lotus, { disablesWindowPost: false, writeRepo: () => undefined });
			await lotus.restart();
			const [ours] = world.chain.fullNodes;
			ours.around = (method, serve) => (method === 'MpoolPush' ? ours.clock.sleep(EPOCH_MS).then(serve) : serve());
			await world.machine('main').start();
			assert.equal((await takeOverOf(world)).state, 'off');
			await world.runTo(open + 18);
			assert.match((await takeOverOf(world)).missing, /^Another program has landed a proof/);
			// A failed probe is no restart.
			const unblock = world.web.block(world.machine('main').host, lotus.host);
			await world.epochs(9);
			unblock();
			assert.match((await takeOverOf(world)).missing, /^Another program has landed a proof/);
			lotus.disablesWindowPost = true;
			await lotus.restart();
			assert.equal((await takeOverOf(world)).state, 'off');
		},
	);
}

test('on the way back, `mode shadow` waits for the restart of Damocles', LONG, async () => {
	using world = await create('damocles');
	const [main, [damocles]] = [world.machine('main'), world.callers];
	await main.start();
	await world.runTo(open + 14);
	setWindowPost(damocles, true);
	assert.match((await takeOverOf(world)).missing, /has changed since its start/);
	await run(main, 'mode shadow', 5);
	await damocles.restart();
	await takeOverOf(world);
	await run(main, 'mode shadow');
});

test('a take-over that is unfinished for a day gives one warning, which its end resolves', LONG, async () => {
	using world = await create('lotus', { isChangingOver: true, deadlines: { 0: [], 5: [0, 1] } });
	const sent = () => world.notifications.filter(({ code }) => code === 'standby-sending');
	await world.machine('main').start();
	const begin = world.chain.height;
	await takeOverOf(world);
	await world.warpTo(begin + PROVING_PERIOD_EPOCHS - 20);
	await world.epochs(15);
	assert.deepEqual(sent(), []);
	const warning = await world.until('a warning', () => sent()[0]);
	assert.match(warning.text, /take-over is not finished.*DisableWindowPoSt/s);
	setWindowPost(world.callers[0], false);
	await world.callers[0].restart();
	await world.until('its end', () => sent().length > 1);
	assert.deepEqual(
		sent().map(({ severity, status }) => `${severity} ${status}`),
		['warning firing', 'warning resolved'],
	);
});

test('without an entry, the mesh keeps sending until it has seen a proof of the software, and then protects those', async () => {
	const miner = { deadlines: { 1: [0], 2: [1] } };
	using world = await create('lotus', miner, { hasRecord: false });
	const [main, [lotus]] = [world.machine('main'), world.callers];
	await main.start();
	await world.runTo(open + 14);
	assert.equal((await takeOverOf(world)).state, 'unrecorded');
	assert.match(await run(main, 'mode shadow', 5), /nothing\s+shows\s+that\s+this\s+software/);

	setWindowPost(lotus, true);
	await lotus.restart();
	await run(main, 'mode f01000 standby --before-close 20');
	await world.skipTo(epochsOf(2).challenge - 1);
	await world.runTo(epochsOf(2).open + 20);
	assert.match(await run(main, 'mode active'), /not finished.*Add its \[\[miner_software\]\] entry/);
	await run(main, 'mode shadow');
	assert.deepEqual(world.chain.faults(1000), []);
});

test('`mode shadow` waits for a begun batch only until its close, even without a full node', LONG, async () => {
	const miner = { mode: 'standby', partitionSectors: 1, deadlines: { 1: [0, 1] } };
	using world = await create('lotus', miner, { proveMs: 16 * EPOCH_MS });
	const [main, [lotus]] = [world.machine('main'), world.callers];
	await main.start();
	await world.runTo(challenge + 18);
	// After a restart of lotus-miner, the mesh sends each proof at once.
	lotus.isMute = true;
	await lotus.restart();
	await world.until('a part is sent', async () => (await main.get('/modes')).miners[0].isPartlySent);
	world.chain.fullNodes[0].kill();
	await world.runTo(close - 3);
	assert.ok((await main.get('/modes')).miners[0].isPartlySent);
	await world.runTo(close + 2);
	assert.equal((await main.get('/modes')).miners[0].isPartlySent, undefined);
});
