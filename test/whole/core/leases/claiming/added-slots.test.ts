/** Added slots shorten a deadline, although nothing schedules them. docs/development/benchmarks.md has the figures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range } from '../../../../sim/whole/layout.ts';
import { World } from '../../../../sim/whole/world.ts';
import { bestScheduleMs, parseProvers } from '../../../../support/slot-fleet.ts';
import { LONG } from '../../../../support/sweep.ts';

const PARTITIONS = 28;
const SECTORS = range(2 * PARTITIONS);
const CHALLENGE = 2920;

for (const [slots, bestSeconds] of [
	['1x60', 1680],
	['2x60,2x60,2x60,2x60', 240],
	['8x60,8x60,8x60,8x60', 60],
	['4x60,2x120,1x600', 360],
]) {
	test(`the slots ${slots} prove a deadline nearly as fast as the best schedule`, LONG, async (t) => {
		const provers = parseProvers(slots);
		assert.equal(bestScheduleMs(provers, PARTITIONS), 1000 * bestSeconds);
		using world = await World.start({
			machines: [
				{ name: 'main', roles: ['chain', 'submitter', 'storage'], disks: { '/disk': { 1000: SECTORS } } },
				...provers.map((prover) => ({ ...prover, roles: ['prover'] })),
			],
			miners: [{ id: 1000, partitionSectors: 2, deadlines: { 1: SECTORS } }],
			// Each prover has the time to measure itself.
			startEpoch: CHALLENGE - 4 - Math.max(...provers.map(({ proveMs }) => proveMs)) / 30_000,
		});
		const proofs = () =>
			world.machines.flatMap(({ hardware }) => hardware.proven).filter(({ miner }) => miner === 1000);
		const isProven = () => new Set(proofs().map(({ sectors }) => sectors[0].number)).size === PARTITIONS;

		await world.runTo(CHALLENGE - 2);
		await world.time.run(90_000, () => world.chain.height >= CHALLENGE);
		const startMs = world.time.now;
		await world.time.run(2000 * bestSeconds, isProven);
		const seconds = (world.time.now - startMs) / 1000;
		t.diagnostic(`${seconds} s, ${(seconds / bestSeconds).toFixed(3)} of the best schedule, ${proofs().length} proofs`);
		assert.ok(seconds >= bestSeconds && seconds <= 1.05 * bestSeconds);
		await world.until('the proofs land', () => world.chain.hasLanded(1000, 1), 30);
		assert.equal(proofs().length, PARTITIONS);
	});
}
