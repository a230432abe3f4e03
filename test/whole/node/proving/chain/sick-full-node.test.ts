/** A node whose only full node fails one method in every call, or any method at random. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES } from '../../../../../src/domain/roster.ts';
import { methodsFor, NEEDED, OTHERS, WANTED } from '../../../../../src/io/chain/methods.ts';
import { FAILURES, failAtRandom } from '../../../../sim/whole/faults/chain.ts';
import { range } from '../../../../sim/whole/layout.ts';
import { assertPaidOnce, epochsOf, pushPost, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import { inject, statesOf } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const MINER = 1000;
const { challenge, open, close } = epochsOf(1);
/** It has mainnet's epochs, because the timeouts of calls do not follow the epoch. */
const LAYOUT = {
	machines: [{ name: 'one', roles: ROLES, disks: { '/disk': { [MINER]: range(6) } }, receivers: ['ops'] }],
	miners: [{ id: MINER, deadlines: { 1: range(6) }, partitionSectors: 2 }],
	epochMs: 30_000,
};
const PROOF_METHODS = methodsFor('sign', NEEDED);
const METHODS = [...PROOF_METHODS, ...methodsFor('sign', WANTED), ...OTHERS];
const BREAKS = { fails: async () => FAILURES['JSON-RPC'], hangs: () => new Promise(() => undefined) };

const sent = ({ notifications }) => notifications.map(({ status, severity, code }) => `${status} ${severity} ${code}`);

const SAMPLES = ['GasEstimateMessageGas fails', 'ChainReadObj hangs', 'MpoolPush fails'];
const CASES = new Set([
	...SAMPLES,
	...METHODS.flatMap((method) => Object.keys(BREAKS).map((way) => `${method} ${way}`)),
]);

for (const name of sweep(SAMPLES.length, [...CASES])) {
	const [method, way] = name.split(' ');
	const isNeeded = PROOF_METHODS.includes(method);
	test(`${name}, which ${isNeeded ? 'stops the proofs and pages in time' : 'costs no proof'}`, SWEPT, async () => {
		// The node starts with empty caches, and finds a partition already proven. So it makes every kind of call.
		using world = await World.create({ ...LAYOUT, startEpoch: open });
		await pushPost(world, MINER, 1);
		await world.epochs(2);
		const called = new Set();
		world.chain.fullNodes[0].around = (one, serve) => (called.add(one) && one === method ? BREAKS[way]() : serve());
		await world.machine('one').start();
		const hasLanded = () => world.chain.miner(MINER).deadlines[1].posted.size === 3;
		await world.find(hasLanded, close - 20 - world.chain.height);
		assert.deepEqual(called.difference(new Set(METHODS)), new Set(), 'methods.ts classes every call');
		assert.equal(hasLanded(), !isNeeded);
		if (isNeeded) assert.match(sent(world).join(), /firing critical/);
	});
}

for (const method of ['StateSearchMsg', 'MpoolGetNonce']) {
	test(`the hung calls of ${method} for 40 miners do not hold up the needed ones`, LONG, async () => {
		const ids = range(40, MINER);
		const disks = { '/disk': Object.fromEntries(ids.map((id) => [id, range(6)])) };
		const machines = [{ ...LAYOUT.machines[0], disks, slots: 8 }];
		const miners = ids.map((id) => ({ ...LAYOUT.miners[0], id }));
		using world = await World.start({ ...LAYOUT, machines, miners, startEpoch: challenge - 2 });
		world.chain.fullNodes[0].around = (one, serve) => (one === method ? BREAKS.hangs() : serve());
		await untilLanded(world, ids, 1, close - 30);
	});
}

test('a fault that begins together with random failures gets a page of its own', LONG, async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: challenge - 40 });
	await world.untilHealthy();
	await inject(world, 'full-node-flaky lotus-1');
	await world.epochs(5);
	await inject(world, 'sender-dismissed f01000');
	await world.epochs(15);
	assert.deepEqual(sent(world).toSorted(), ['firing critical sender-refused', 'firing warning full-node-unusable']);
});

test('without estimates, the mesh does not pay for a partition that another sender has put into the head', async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: challenge - 4 });
	await world.runTo(open + 3);
	await pushPost(world, MINER, 1);
	world.chain.fullNodes[0].around = (method, serve) => (method === 'GasEstimateMessageGas' ? BREAKS.fails() : serve());
	await world.runTo(open + 12);
	await assertPaidOnce(world, 1, 3);
});

test('failing estimates warn once, and the miner stays safe', async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: challenge - 30 });
	world.chain.fullNodes[0].around = (method, serve) => (method === 'GasEstimateMessageGas' ? BREAKS.fails() : serve());
	await world.epochs(24);
	assert.deepEqual(sent(world), ['firing warning full-node-unusable']);
	assert.deepEqual(await statesOf(world), ['safe']);
});

for (const [permille, kind] of sweep(1, [
	[500, 'HTTP'],
	[500, 'JSON-RPC'],
	[20, 'HTTP'],
	[20, 'JSON-RPC'],
])) {
	test(`${permille / 10}% of all calls get ${kind} errors, which costs no proof and warns once`, SWEPT, async () => {
		using world = await World.start({ ...LAYOUT, startEpoch: challenge - 12 });
		await world.untilHealthy();
		const repair = failAtRandom(world.chain.fullNodes[0], permille, [FAILURES[kind]]);
		await world.runTo(open);
		await untilLanded(world, [MINER], 1, open + 8);
		assert.deepEqual(await statesOf(world), ['safe']);
		await world.runTo(close);
		await assertPaidOnce(world, 1, 3);
		assert.deepEqual(sent(world), ['firing warning full-node-unusable']);
		assert.match(world.notifications[0].text, /load balancer, list each daemon/);
		repair();
		await world.until('the warning ends', () => world.notifications[1]?.status === 'resolved', 70);
	});
}

for (const [permille, kind] of sweep(1, [
	[950, 'HTTP'],
	[950, 'JSON-RPC'],
	[990, 'HTTP'],
	[990, 'JSON-RPC'],
])) {
	test(`while ${permille / 10}% of all calls get ${kind} errors, the miner is never safe again`, SWEPT, async () => {
		using world = await World.start({ ...LAYOUT, startEpoch: challenge - 100 });
		await world.untilHealthy();
		const repair = failAtRandom(world.chain.fullNodes[0], permille, [FAILURES[kind]]);
		await world.until('a page', () => sent(world).join().includes('firing critical'), 20);
		await world.find(async () => assert.notDeepEqual(await statesOf(world), ['safe']), 50);
		assert.equal(sent(world).filter((one) => one.includes('critical')).length, 1, sent(world).join());
		repair();
		await world.until('the miner is safe', async () => (await statesOf(world)).join() === 'safe', 20);
	});
}
