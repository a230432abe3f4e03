/** Missed deadlines, and chain nodes that stop and start around them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf, incidentsOf, TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { CHAIN, PROVER, startHealthy, storage } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { SWEPT, sweep } from '../../../../support/sweep.ts';

test('the only chain node reports the deadlines that it missed while it was stopped', async () => {
	using world = await World.create({
		...TIMING,
		machines: [{ name: 'op', roles: ['chain'] }],
		miners: [{ id: 1450, deadlines: { 1: [1], 3: [2, 3], 4: [4] } }],
	});
	const node = world.machine('op');
	const mineTo = (height: number) => world.chain.call('Devnet.Mine', height - world.chain.height, 0);
	// Deadline 1 is missed before the mesh exists.
	await mineTo(epochsOf(1).close + 10);
	await node.start();
	await world.until('the node follows the miner', async () => !(await node.store.entries('history/audit').next()).done);
	await node.stop();
	await mineTo(epochsOf(7).close);
	await node.start();
	const missed = () => incidentsOf(node, 'deadline-missed');
	await world.until('both incidents', async () => (await missed()).length >= 2);
	assert.deepEqual(
		(await missed()).map(({ deadline }) => deadline).sort((a, b) => a - b),
		[3, 4],
	);
	assert.partialDeepStrictEqual(await node.get('/history'), {
		totals: { missed: 2 },
		rows: [3, 4].map((deadline) => ({ deadline, close: epochsOf(deadline).close, outcome: 'missed' })),
	});
});

for (const isAnnounced of sweep(1, [true, false])) {
	test(
		`a miss that ended while a chain node was down ${isAnnounced ? 'stays ended' : 'pages once, if nobody could announce it'}`,
		SWEPT,
		async () => {
			const { open, close } = epochsOf(1);
			const machines = [
				{ ...CHAIN, receivers: isAnnounced ? ['ops'] : [] },
				{ ...CHAIN, name: 'away' },
				storage('disks'),
				PROVER,
			];
			using world = await startHealthy(machines, {
				miners: [{ id: 1000, deadlines: { 1: [1, 2] } }],
				startEpoch: open - 60,
			});
			const [chain, away, , prover] = world.machines;
			const isShown = async (machine) => (await incidentsOf(machine, 'deadline-missed')).length > 0;
			const assertStaysEnded = async (machine) => {
				const sent = world.notifications.length;
				await machine.start();
				assert.equal(await world.find(() => isShown(machine), 20), undefined);
				assert.doesNotMatch(JSON.stringify(world.notifications.slice(sent)), /"firing".*deadline-missed/);
			};
			prover.kill();
			await world.skipTo(open);
			await world.epochs(3);
			away.kill();
			await world.skipTo(close);
			await world.until('the miss', () => isShown(chain));
			await prover.start();
			await world.epochs(10);
			await world.skipTo(close + 70);
			await world.until('its end', async () => !(await isShown(chain)));

			if (!isAnnounced) {
				await away.start();
				await world.until('the page', () =>
					world.notifications.some(({ text }) => text.includes('A deadline was missed')),
				);
				await world.skipTo(world.chain.height + 60);
				await world.until('its end there', async () => !(await isShown(away)));
				away.kill();
			}
			await assertStaysEnded(away);
			chain.kill();
			await assertStaysEnded(chain);
		},
	);
}
