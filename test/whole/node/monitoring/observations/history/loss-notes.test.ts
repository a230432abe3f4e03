/** The causes that `history` gives in a mesh of one. The dashboard's tests have those of larger meshes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { complete, inject, startHealthy } from '../../../../../sim/whole/steps/monitored.ts';
import { json, run } from '../../../../../sim/whole/steps/operator-steps.ts';
import { LONG } from '../../../../../support/sweep.ts';

test('each loss of a miner software that proves alone gets its cause', LONG, async (t) => {
	const miners = [{ id: 1000, mode: 'watch', deadlines: { 1: [1, 2], 2: [3], 4: [4] } }] as const;
	using world = await startHealthy([{ ...complete('main'), hasRecord: true }], { caller: 'lotus', miners });
	const main = world.machine('main');
	const causeOf = (deadline) =>
		world.until(
			'the cause',
			async () => (await json(main, 'history')).rows.find((row) => row.deadline === deadline)?.cause,
		);

	await t.test('it skips a sector that the mesh can read', async () => {
		const repair = await inject(world, 'caller-skips-sectors f01000');
		await world.warpTo(epochsOf(1).challenge - 2);
		await world.runTo(epochsOf(1).open + 15);
		await repair();
		assert.match(await causeOf(1), /^lotus-miner skips sectors that the mesh can read/);
	});

	await t.test('it sends nothing, and the node restarts just after the close', async () => {
		await inject(world, 'caller-sends-nothing f01000');
		await world.runTo(epochsOf(2).close + 3);
		await main.stop();
		await main.start();
		assert.match(await causeOf(2), /^lotus-miner did not send the proof for deadline 2 of f01000\./);
	});

	await t.test('the only node was stopped', async () => {
		await world.epochs(5);
		await main.stop();
		await world.warpTo(epochsOf(4).close + 10);
		await main.start();
		assert.equal(await causeOf(4), 'No proof was on chain, and the mesh did not see why. main was not running.');
		assert.match(await run(main, 'history --csv'), /,"No proof .* main was not running\."$/m);
	});
});
