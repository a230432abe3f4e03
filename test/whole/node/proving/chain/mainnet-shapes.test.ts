/** Mainnet has several heads per epoch, multisig owners and high sector numbers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertPaidOnce, epochsOf, wasRaised } from '../../../../sim/whole/steps/deadline-steps.ts';
import {
	complete,
	DUE,
	inject,
	layoutOf,
	minersOf,
	NOTICE_EPOCHS,
	startHealthy,
} from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const IDS = [1000, 1001, 1002];

/** Runs epochs of three heads, and counts the calls of the method. */
async function countCalls(world: World, method: string, epochs: number): Promise<number> {
	let calls = 0;
	const { chain } = world;
	chain.fullNodes[0].around = (called, serve) => {
		if (called === method) calls++;
		return serve();
	};
	await chain.parts.ticker.pause();
	const { node } = chain.parts;
	for (let i = 0; i < epochs; i++) {
		// Only the last head of an epoch includes messages.
		await node.reorg(0, 1);
		await world.epochs(0.1);
		await node.reorg(1, 1);
		await world.epochs(0.1);
		await Promise.all([node.reorg(1, 0), node.mine(0)]);
		await world.epochs(0.8);
	}
	chain.parts.ticker.resume();
	return calls;
}

test('idle miners rarely read the mpool, and still notice a foreign message that waits', async () => {
	using world = await startHealthy([complete('one', IDS)], { miners: minersOf(...IDS) });
	const reads = await countCalls(world, 'MpoolPending', 16);
	assert.ok(reads <= 3, `${reads} reads`);
	const From = world.chain.senderOf(1001);
	const gas = { GasLimit: 10_000_000, GasFeeCap: '1000000', GasPremium: '1000' };
	await world.chain.call('Devnet.SetBaseFee', '100', '2000000');
	const transfer = { ...gas, Version: 0, Nonce: 0, From, To: From, Value: '0', Method: 0, Params: null };
	await world.chain.call('Filecoin.MpoolPushMessage', transfer, null);
	await world.until('the alarm', () => wasRaised(world, 'foreign-message'), 10);
});

for (const mode of sweep(1, ['active', 'standby'] as const)) {
	test(`in ${mode} mode, due miners share the reads of the mpool, and each proof is paid once`, SWEPT, async () => {
		const miners = minersOf(...IDS).map((miner) => ({ ...miner, mode }));
		const startEpoch = epochsOf(DUE).close - 22;
		using world = await World.start(
			layoutOf([complete('one', IDS)], { miners, startEpoch, epochMs: 6_000, proveMs: 3_000 }),
		);
		await world.epochs(1);
		const reads = await countCalls(world, 'MpoolPending', 14);
		await assertPaidOnce(world, DUE, IDS.length);
		// In standby mode, monitoring also reads the mpool once per epoch.
		assert.ok(reads <= (mode === 'active' ? 14 : 28), `${reads} reads`);
	});
}

function watched(sectors: readonly number[]): Promise<World> {
	const disks = { '/a': { 1000: sectors.slice(0, 1) }, '/b': { 1000: sectors.slice(1) } };
	const machines = [
		{ name: 'one', roles: ['chain', 'prover'], hasAdapter: true, receivers: ['ops'] },
		{ name: 'store', roles: ['storage'], disks },
	];
	const miners = [{ id: 1000, mode: 'watch', deadlines: { [DUE]: sectors } }];
	return World.start(layoutOf(machines, { caller: 'lotus', miners, epochMs: 3_000 }));
}

test('the key of a multisig is rarely asked for again, because Lotus executes a tipset to answer', LONG, async () => {
	using world = await watched([1, 2]);
	world.chain.fullNodes[0].answers = { StateAccountKey: { error: { code: 1, message: 'unknown actor code' } } };
	await world.machine('one').restart();
	await world.epochs(8);
	const calls = await countCalls(world, 'StateAccountKey', 25);
	assert.ok(calls <= 2, `${calls} calls for two addresses`);
});

test("a sector above 2^30 that moves behind lotus-miner's back is reported", LONG, async () => {
	using world = await watched([1, 2 ** 30 + 5]);
	await world.untilHealthy();
	await inject(world, 'lotus-sectors-moved f01000 /b /a');
	await world.until(
		'the page',
		() => world.notifications.some(({ text }) => /redeclare.*1073741829/s.test(text)),
		2 * NOTICE_EPOCHS,
	);
});
