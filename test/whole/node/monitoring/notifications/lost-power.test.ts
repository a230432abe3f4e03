/** No mute, ack or page about something else keeps lost power from being announced. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Layout, type MachineLayout, type Mode, range } from '../../../../sim/whole/layout.ts';
import { ANNOUNCE_EPOCHS, recordLosses, unannounced } from '../../../../sim/whole/lost-power.ts';
import { diskOf, fired, headlines, pages, START } from '../../../../sim/whole/steps/old-trouble.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

const SECTORS = range(20);
const EVEN = SECTORS.filter((sector) => sector % 2 === 0);
const ODD = SECTORS.filter((sector) => sector % 2 === 1);
const closeOf = (deadline: number): number => START + 60 * (deadline + 1);

/** Each of the deadlines 1 to 5 has four sectors in two partitions. */
function layoutOf(mode: Mode, machines: MachineLayout[]): Layout {
	const deadlines = Object.fromEntries(range(5).map((index) => [index + 1, range(4, 4 * index)]));
	return {
		machines,
		miners: [{ id: 1000, mode, partitionSectors: 2, deadlines }],
		startEpoch: START + 20,
		epochMs: 6_000,
	};
}

test('maintenance that overruns two deadlines pages once, although its server is muted', async () => {
	const roles = ['chain', 'submitter', 'storage', 'prover'] as const;
	using world = await World.start(
		layoutOf('active', [
			{ name: 'main', roles, disks: { '/mnt/d0': { 1000: EVEN } }, receivers: ['ops'] },
			{ name: 'server', roles: ['storage'], disks: { '/mnt/d1': { 1000: ODD } } },
		]),
	);
	await world.untilHealthy();
	const losses = recordLosses(world);
	await world.machine('main').cli('alerts', 'mute', '--node', 'server', '--for', '2h');
	await world.machine('server').stop();
	await world.runTo(closeOf(2) + ANNOUNCE_EPOCHS);

	assert.equal(losses.length, 4);
	assert.deepEqual(unannounced(losses, world.notifications), []);
	assert.equal(fired(world).length, 1, headlines(fired(world)).join('\n'));
	const [page] = pages(world);
	assert.equal(page.code, 'sectors-faulty');
	assert.match(page.fix, /on server/);
});

test(
	'a dead lotus-miner pages for each deadline despite acks, and again when it returns and skips sectors',
	LONG,
	async () => {
		const disks = { '/mnt/d0': { 1000: SECTORS } };
		const layout = layoutOf('watch', [{ name: 'main', roles: ['chain', 'storage'], disks, receivers: ['ops'] }]);
		using world = await World.start({ ...layout, caller: 'lotus' });
		await world.untilHealthy();
		const losses = recordLosses(world);
		const [lotus] = world.callers;
		lotus.kill();
		for (const deadline of [1, 2]) {
			await world.runTo(closeOf(deadline) - 15);
			await world.machine('main').cli('alerts', 'ack', '--all');
			while (world.chain.height < closeOf(deadline) + 2) {
				await world.epochs(1);
				assert.partialDeepStrictEqual(await world.verdicts(), [{ state: 'at-risk' }]);
			}
		}
		lotus.skipped = EVEN;
		await lotus.start();
		await world.until('a proof skips two sectors', () => losses.length === 10, 30);
		await world.epochs(2 * ANNOUNCE_EPOCHS);

		assert.deepEqual(unannounced(losses, world.notifications), []);
		assert.deepEqual(
			pages(world).map(({ code }) => code),
			['deadline-at-risk', 'deadline-at-risk', 'sectors-faulty', 'sectors-at-risk'],
		);
	},
);

test(
	'a muted server pages once for all its miners, although they lose power in different deadlines',
	LONG,
	async () => {
		const roles = ['chain', 'submitter', 'storage', 'prover'] as const;
		const layout = layoutOf('active', [
			{ name: 'main', roles, disks: { '/mnt/d0': { 1000: [0], 1001: [0] } }, receivers: ['ops'] },
			{ name: 'server', roles: ['storage'], disks: { '/mnt/d1': { 1000: [1] }, '/mnt/d2': { 1001: [1] } } },
		]);
		const miners = [1000, 1001].map((id, index) => ({ ...layout.miners[0], id, deadlines: { [index + 1]: [0, 1] } }));
		using world = await World.start({ ...layout, miners });
		await world.untilHealthy();
		const losses = recordLosses(world);
		await world.machine('main').cli('alerts', 'mute', '--node', 'server', '--for', '2h');
		await world.machine('server').stop();
		await world.runTo(closeOf(2) + ANNOUNCE_EPOCHS);

		assert.equal(losses.length, 2);
		assert.deepEqual(unannounced(losses, world.notifications), []);
		assert.equal(fired(world).length, 1, headlines(fired(world)).join('\n'));
	},
);

test('a repair does not page, although one chain node sees the declared recovery late', LONG, async () => {
	const roles = ['chain', 'submitter', 'storage', 'prover'] as const;
	const disks = { '/mnt/d0': { 1000: [0] }, '/mnt/d1': { 1000: [1] }, '/mnt/d2': { 1000: [2] } };
	const layout = layoutOf('active', [
		{ name: 'main', roles, disks, receivers: ['ops'] },
		{ name: 'second', roles: ['chain'], receivers: ['ops'] },
	]);
	const miners = [{ id: 1000, mode: 'active', deadlines: { 1: [0, 1, 2] } }] as const;
	using world = await World.start({ ...layout, miners, epochMs: 10_000 });
	await world.untilHealthy();
	diskOf(world, 1).outage = 'unmounted';
	diskOf(world, 2).outage = 'unmounted';
	await world.runTo(START + 60);
	await world.warpTo(closeOf(1) - 20);
	await world.until('two sectors are faulty', () => world.chain.faults(1000).length === 2);
	await world.epochs(2);
	await world.machine('main').cli('alerts', 'ack', '--all');
	await world.warpTo(closeOf(48) - 100);
	await world.epochs(2);

	const repairEpoch = world.chain.height;
	diskOf(world, 1).outage = undefined;
	diskOf(world, 2).outage = undefined;
	diskOf(world, 2).delete(1000, [2]);
	// This command makes a node read every deadline. `second` does that just before the declaration, and `main` after it.
	while (world.chain.miner(1000).deadlines[1].partitions[0].recoveries.size === 0) {
		assert.ok(world.chain.height < closeOf(48), 'no recovery was declared');
		await world.machine('second').cli('deadlines');
		await world.epochs(1);
	}
	await world.epochs(1);
	await world.machine('main').cli('deadlines');
	await world.epochs(ANNOUNCE_EPOCHS);

	assert.deepEqual(headlines(pages(world, repairEpoch)), []);
	const { incidents } = await world.machine('main').get('/alerts');
	assert.partialDeepStrictEqual(incidents, [{ code: 'sectors-faulty', severity: 'warning', count: 2, recovering: 1 }]);
});
