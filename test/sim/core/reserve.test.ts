/** One GPU machine with a reserve slot, at the timing of mainnet. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../common/random.ts';
import { challengeEpoch, closeEpoch, dealSectors } from './plan.ts';
import { RESERVE } from './prover.ts';
import { World } from './world.ts';

const MINUTE = 60_000;

function run(seed: number, kind?: 'slot-loss' | 'hang' | 'wrong-proof') {
	const random = Random.of(seed, 'reserve');
	const reserve = { proveMs: random.between(8 * MINUTE, 26 * MINUTE), isMeasured: true };
	const machines = [
		{ name: 'chain', roles: ['chain', 'storage', 'submitter'], slots: 0 },
		{ name: 'gpu', roles: ['prover'], slots: 1, reserve },
	];
	const proveMs = random.between(MINUTE, 4 * MINUTE);
	const partitions = kind === undefined ? random.between(1, 5) : 1;
	const base = { seed, epochMs: 30_000, firstChallenge: 2, miners: 1, deadlines: 1, partitions, sectors: 2, machines };
	const endMs = (closeEpoch(base, 0, 0) + 1) * base.epochMs;
	const at = random.between(0, challengeEpoch(base, 0, 0) * base.epochMs + proveMs);
	const faults = kind === undefined ? [] : [{ kind, node: 1, at, until: 2 * endMs }];
	const holdings = dealSectors(base, random);
	const world = new World({ ...base, endMs, proveMs, delayMs: 150, holdings, faults, calmMs: endMs }, { trace: true });
	world.begin();
	while (world.heap.run(endMs));
	const inReserve = world.trace.happenings.filter(({ name, reason }) => name === 'prove' && reason === RESERVE).length;
	return { missed: partitions - (world.chain.tip.posted.get(0)?.size ?? 0), inReserve };
}

test('a healthy GPU keeps all its work', () => {
	for (let seed = 1; seed <= 4; seed++) assert.deepEqual(run(seed), { missed: 0, inReserve: 0 }, `seed ${seed}`);
});

for (const kind of ['slot-loss', 'hang', 'wrong-proof'] as const) {
	test(`${kind} of the only GPU, before or during its proof, does not cost the deadline`, () => {
		const runs = [1, 2, 3, 4].map((seed) => run(seed, kind));
		assert.deepEqual(
			runs.map(({ missed }) => missed),
			[0, 0, 0, 0],
		);
		assert.ok(runs.some(({ inReserve }) => inReserve === 1));
	});
}
