/** Standby with `--before-close 59`, which sends every whole batch at the opening. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Layout, type MachineLayout, range } from '../../../../sim/whole/layout.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, expectAmong, layoutOf, startHealthy } from '../../../../sim/whole/steps/monitored.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const { challenge, open, close } = epochsOf(1);

async function start(
	caller: Layout['caller'],
	more: Partial<Layout> = {},
	record: Partial<MachineLayout> = { hasRecord: true },
): Promise<World> {
	const one = { ...complete('one'), ...record, proveMs: 8_000, disks: { '/a': { 1000: range(4) } } };
	const miners = [{ id: 1000, mode: 'standby', partitionSectors: 2, deadlines: { 1: range(4) } }] as const;
	const times = { epochMs: 4_000, proveMs: 32_000, startEpoch: challenge - 10 };
	const world = await World.start(layoutOf([one], { caller, miners, ...times, ...more }));
	await world.epochs(2);
	await world.machine('one').cli('mode', 'f01000', 'standby', '--before-close', '59');
	return world;
}

for (const caller of sweep(1, ['lotus', 'curio', 'damocles'] as const)) {
	test(`a null round at the opening costs no lead, and a healthy ${caller} gets no alarm`, SWEPT, async () => {
		using world = await start(caller, { nullRounds: [open] });
		await world.runTo(open + 3);
		assert.ok(world.chain.hasLanded(1000, 1));
		for (const command of ['status', 'mode'])
			assert.match((await world.machine('one').cli(command)).stdout, /sends each fully proven batch first/);
		await world.runTo(close + 5);
		assert.deepEqual(world.notifications, []);
	});
}

test(
	'the death of the miner software still pages, and the way back from a rescue keeps the setting',
	LONG,
	async () => {
		using world = await start('lotus');
		world.callers[0].kill();
		await expectAmong(world, 'critical miner-software-down');
		const node = world.machine('one');
		assert.match((await node.cli('mode')).stdout, /sends each fully proven batch first/);
		assert.match((await node.cli('status')).stdout, /Standby\s+returns\s+to\s+its\s+usual\s+timing/);
		await node.cli('mode', 'active', '--borrow');
		const { wayBack } = JSON.parse((await node.cli('mode', 'active', '--borrow', '--json')).stdout);
		await node.cli(...wayBack[0].split(' ').slice(1));
		assert.equal((await node.get('/modes')).miners[0].beforeCloseEpochs, 59);
		await world.runTo(close + 1);
		assert.deepEqual(world.chain.faults(1000), []);
	},
);

test('`mode` warns if a miner that sends first has one submitter, or no `api` to probe', async () => {
	const one = { ...complete('one'), config: { miner_software: [{ program: 'lotus', miners: ['f01000'] }] } };
	const two: MachineLayout = { name: 'two', roles: ['chain', 'submitter'], hasRecord: true };
	using world = await startHealthy([one, two], { caller: 'lotus' });
	const node = world.machine('one');
	assert.doesNotMatch(await run(node, 'mode standby --before-close 59'), /second submitter|`api`/);
	await run(node, 'roster remove two');
	assert.match(await run(node, 'mode standby'), /Warning: no second submitter .*\nWarning: no member probes .*`api`/);
	assert.equal((await json(node, 'mode standby --before-close 59')).warnings.length, 2);
	for (const setting of ['active', 'standby --before-close 20'])
		assert.doesNotMatch(await run(node, `mode ${setting}`), /second submitter|`api`/);
});

test('a safe verdict says that nothing shows the failure of miner software that is not probed', LONG, async () => {
	for (const config of [{}, { miner_software: [{ program: 'lotus', miners: ['f01000'] }] }]) {
		using world = await start('lotus', {}, { config });
		await world.runTo(open + 3);
		assert.match((await world.verdicts())[0].reason, /its failure goes unnoticed/);
	}
});
