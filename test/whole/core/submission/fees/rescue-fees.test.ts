/** A rescue with a borrowed key, while the blocks are full. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertPaidOnce, epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;
const { close } = epochsOf(1);

test("a rescue pays for the lender's cheap transfers ahead of it, and replaces none", async () => {
	using world = await World.start({
		epochMs: 6_000,
		startEpoch: close - 30,
		machines: [{ name: 'first', roles: ['chain', 'storage', 'prover'], disks: { '/disk': { [MINER]: [0, 1, 2] } } }],
		miners: [{ id: MINER, mode: 'watch', deadlines: { 1: [0, 1, 2] }, partitionSectors: 2 }],
	});
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	await world.epochs(2);
	await run(node, 'roster miner senders --miner all --borrow');
	await chain.call('Devnet.SetBaseFee', '100', '2000000');
	const [{ sender }] = (await node.get('/modes')).miners;
	const gas = { GasLimit: 10_000_000, GasFeeCap: '1000000', GasPremium: '1000' };
	const transfer = { ...gas, Version: 0, Nonce: 0, From: sender, To: sender, Value: '0', Method: 0, Params: null };
	const transfers: unknown[] = [];
	for (let i = 0; i < 3; i++) transfers.push((await chain.callAt(0, 'Filecoin.MpoolPushMessage', transfer, null)).CID);
	await run(node, 'mode active');
	await world.runTo(close);
	await assertPaidOnce(world, 1, 2);
	for (const cid of transfers)
		assert.deepEqual((await chain.call('Filecoin.StateSearchMsg', [], cid, 100, false))?.Message, cid);
});
