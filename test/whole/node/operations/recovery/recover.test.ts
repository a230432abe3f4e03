/** A miner has four faulty sectors and fee debt. The files of sector 1 are damaged. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alarmsOf, epochsOf, TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;
const ADDRESS = `f0${MINER}`;

test('faulty sectors are declared by command and automatically', async (t) => {
	using world = await World.create({
		...TIMING,
		// The cutoff of deadline 6 is 230 epochs away, so automatic recovery is due from the start.
		startEpoch: epochsOf(1).open,
		machines: [
			{ name: 'storage', roles: ['storage'], disks: { '/disk': { [MINER]: [0, 1, 2, 3] } } },
			{ name: 'manual', roles: ['chain', 'submitter'], config: { recovery: { enabled: false } } },
			{ name: 'automatic', roles: ['chain', 'submitter'] },
		],
		miners: [{ id: MINER, deadlines: { 1: [2, 3], 6: [0, 1] } }],
	});
	const { chain } = world;
	const [storage, manual, automatic] = world.machines;
	storage.disks[0].write(MINER, [1], 'corrupt');
	await chain.call('Devnet.FaultSectors', ADDRESS, [0, 4]);
	await chain.call('Devnet.SetFeeDebt', ADDRESS, String(25n * 10n ** 17n));
	await world.epochs(2);
	await storage.start();
	await manual.start();
	const debt = async () => (await alarmsOf(manual, 'fee-debt'))[0]?.facts.debtFil;
	const recovering = async () => String(await chain.call('Filecoin.StateMinerRecoveries', ADDRESS, null));
	const recoveries = async () => (await chain.call('Devnet.Stats')).recoveries;

	await t.test('fee debt is reported with its amount until it is paid', async () => {
		assert.equal(await world.until('the alarm', debt), '2.5');
		assert.equal(JSON.parse((await storage.cli('recover', '--json')).stdout).error.code, 'recover-fee-debt');
		await chain.call('Devnet.SetBalance', ADDRESS, String(10n ** 19n));
		await world.until('the alarm clears', async () => (await debt()) === undefined, 10);
	});
	await t.test('recover declares the good sector and names the bad one', async () => {
		await world.epochs(10);
		assert.equal((await recoveries()).declared, 0, 'automatic recovery is off');
		const { code, stdout, stderr } = await storage.cli('recover', '0', '1');
		assert.equal(code, 1, stderr);
		assert.match(stdout, /1 of 2 faulty sectors are declared.*Sector 1 on storage.*corrupt/s);
		assert.equal(await recovering(), '0,1');
	});
	await t.test('a submitter with the default config declares the repaired sector', async () => {
		storage.disks[0].write(MINER, [1]);
		await automatic.start();
		await world.until('the declaration', async () => (await recovering()) === '0,2');
		assert.deepEqual(await recoveries(), { declared: 2, repeated: 0, failed: 0 });
	});
});
