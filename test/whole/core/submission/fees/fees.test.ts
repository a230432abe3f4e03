/** One node in a fee market. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES } from '../../../../../src/domain/roster.ts';
import {
	alarmsOf,
	assertPaidOnce,
	epochsOf,
	TIMING,
	untilLanded,
	untilProven,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;
const NANO_FIL = 10n ** 9n;

test('no price costs a healthy sector its power while a plain proof can pay', async (t) => {
	const deadlines = { 4: [0, 1, 2, 3], 9: [4, 5, 6, 7], 11: [8, 9] };
	const disks = { '/disk': { [MINER]: Object.values(deadlines).flat() } };
	using world = await World.create({
		...TIMING,
		machines: [{ name: 'one', roles: ROLES, disks, config: { submitter: { max_fee_fil: '0.08' } } }],
		miners: [{ id: MINER, deadlines, partitionSectors: 2 }],
	});
	const { chain } = world;
	const node = world.machine('one');
	const setPrices = (...prices) => chain.call('Devnet.SetBaseFee', ...prices.map(String));
	await setPrices(NANO_FIL);
	// Sectors 0 and 4 are faulty, and readable.
	await chain.call('Devnet.FaultSectors', `f0${MINER}`, [0, 1, 3, 1]);
	await world.epochs(2);
	await node.start();
	const alarm = async (code) => (await alarmsOf(node, code))[0]?.facts;
	const setLimit = (fil) => {
		node.editConfig(({ submitter }) => Object.assign(submitter, { max_fee_fil: fil }));
		return node.post('/reload');
	};
	const declared = async () => (await chain.call('Devnet.Stats')).recoveries.declared;
	const prove = async (deadline) => {
		await untilProven(world, node, deadline, 2);
		await world.skipTo(epochsOf(deadline).open);
		await untilLanded(world, [MINER], deadline);
		await assertPaidOnce(world, deadline, 2);
	};

	await t.test('a recovery whose proof exceeds the limit is not declared', async () => {
		for (const code of ['submission-refused', 'low-fee-limit']) {
			const { reason, advice } = await world.until(code, () => alarm(code));
			assert.match(reason, /base fee of 1 nanoFIL.*fee limit of 0.08 FIL/);
			assert.match(advice, /max_fee_fil .* at least "0.5\d"/);
		}
		assert.equal((await alarm('submission-refused')).severity, 'warning');
		await prove(4);
		assert.deepEqual([await declared(), chain.faults(MINER)], [0, [0, 4]]);
	});
	await t.test('with the limit that the alarm names, the next recovery is declared', async () => {
		await setLimit((await alarm('low-fee-limit')).neededFil);
		await world.until('the declaration', async () => (await declared()) === 1);
		await world.until('the alarm clears', async () => !(await alarm('low-fee-limit')));
	});
	await t.test('if prices rise after that, the proof skips the recovering sector', async () => {
		await setPrices(5n * NANO_FIL);
		await world.until('the warning', () => alarm('low-fee-limit'));
		await prove(9);
		assert.deepEqual(chain.faults(MINER), [0, 4]);
	});
	await t.test('a proof outbids other messages that pay a premium of 0.2 nanoFIL', async () => {
		await setPrices(100);
		await setLimit('1');
		const { open, close } = epochsOf(11);
		await untilProven(world, node, 11, 1);
		await world.skipTo(open + 1);
		// The full node's estimate does not show this market yet.
		await setPrices(NANO_FIL, NANO_FIL / 5n);
		await untilLanded(world, [MINER], 11, close - 4);
		await world.skipTo(close + 2);
		assert.deepEqual(chain.faults(MINER), [0, 4]);
	});
});
