import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SWEPT, sweep } from '../../support/sweep.ts';
import { Random } from '../common/random.ts';
import { range } from '../whole/layout.ts';
import { FAULT_CLASSES, type Fault, type FaultClass } from './faults.ts';
import { challengeEpoch, dealSectors, drawPlan, type Kind, WINDOW } from './plan.ts';
import { simulate } from './simulate.ts';

/** Sizes and seeds of the sample; campaigns run through the command line. */
const SAMPLE: readonly { readonly nodes: number; readonly classes: readonly FaultClass[]; readonly seeds: number }[] = [
	{ nodes: 1, classes: [], seeds: 1 },
	{ nodes: 12, classes: [], seeds: 1 },
	...FAULT_CLASSES.map((name) => ({ nodes: 7, classes: [name], seeds: 2 })),
	{ nodes: 9, classes: FAULT_CLASSES, seeds: 6 },
];

for (const { nodes, classes, seeds } of SAMPLE) {
	const faults = classes.length === FAULT_CLASSES.length ? 'all' : classes.join() || 'none';
	for (const seed of sweep(Math.ceil(seeds / 3), range(seeds, 1))) {
		test(
			`seed ${seed}, ${nodes} nodes, faults: ${faults}: no provable partition is missed, no invariant violated`,
			SWEPT,
			() => {
				const { outcome } = simulate(drawPlan({ seed, nodes, kind: 'short', classes, mainnet: true }));
				const { missed, violations, paidTwice } = outcome;
				const repeat = `node test/sim/core/main.ts --seeds 1 --first-seed ${seed} --nodes ${nodes} --faults ${faults}`;
				assert.deepEqual({ missed, violations }, { missed: [], violations: [] }, repeat);
				if (classes.length === 0) assert.equal(paidTwice, 0, repeat);
			},
		);
	}
}

test('recoveries are declared once under all faults, and cost no proof', SWEPT, () => {
	for (const seed of sweep(1, range(6, 1))) {
		const plan = drawPlan({ seed, nodes: 4, kind: 'short', classes: FAULT_CLASSES, recoveries: true, mainnet: true });
		const { missed, violations, recoveries } = simulate(plan).outcome;
		assert.deepEqual({ missed, violations }, { missed: [], violations: [] }, `seed ${seed}`);
		assert.ok(recoveries.declared > 0, `seed ${seed}`);
	}
});

test('attached callers are answered under all faults, and the modes hold back messages', SWEPT, () => {
	for (const seed of sweep(1, range(8, 1))) {
		const plan = drawPlan({ seed, nodes: 4, kind: 'short', classes: FAULT_CLASSES, attached: true, mainnet: true });
		const { missed, violations, requests } = simulate(plan).outcome;
		assert.deepEqual({ missed, violations }, { missed: [], violations: [] }, `seed ${seed}`);
		assert.ok(requests.answered > 0, `seed ${seed}`);
	}
});

/** Seeds that exposed a miss, a double payment or a clock bug. They need a draw without mainnet's shapes. */
const FOUND: readonly { readonly seed: number; readonly nodes: number; readonly kind: Kind }[] = [
	{ seed: 17_000_153, nodes: 3, kind: 'short' },
	{ seed: 18_002_359, nodes: 2, kind: 'full' },
	{ seed: 18_002_664, nodes: 4, kind: 'full' },
	{ seed: 20_001_122, nodes: 4, kind: 'short' },
	{ seed: 21_001_904, nodes: 6, kind: 'short' },
	{ seed: 23_001_298, nodes: 3, kind: 'short' },
];

for (const { seed, nodes, kind } of FOUND) {
	test(`regression seed ${seed} with ${nodes} nodes passes`, () => {
		const plan = drawPlan({ seed, nodes, kind, classes: FAULT_CLASSES });
		// A reserve slot could hide the miss.
		const machines = plan.machines.map((machine) => ({ ...machine, reserve: undefined }));
		const { missed, violations } = simulate({ ...plan, machines }).outcome;
		assert.deepEqual({ missed, violations }, { missed: [], violations: [] });
	});
}

test('past faults do not affect later deadlines', SWEPT, () => {
	const plans = [];
	for (let seed = 1; plans.length < 6; seed++) {
		const drawn = drawPlan({ seed, nodes: 5, kind: 'short', classes: FAULT_CLASSES });
		const plan = { ...drawn, deadlines: drawn.deadlines + 1, endMs: drawn.endMs + WINDOW * drawn.epochMs };
		if (drawn.calmMs <= challengeEpoch(plan, 0, drawn.deadlines) * plan.epochMs) plans.push(plan);
	}
	for (const plan of sweep(1, plans)) {
		const { seed } = plan;
		const holdings = dealSectors(plan, Random.of(seed, 'one more deadline'));
		const { missed, violations } = simulate({ ...plan, holdings }).outcome;
		assert.deepEqual({ missed, violations }, { missed: [], violations: [] }, `seed ${seed}`);
	}
});

test('a peer that stalls sync does not prevent convergence after a split', SWEPT, () => {
	for (const seed of sweep(1, [4, 5])) {
		const plan = drawPlan({ seed, nodes: 7, kind: 'short', classes: ['split'] });
		for (const [node, { roles }] of plan.machines.entries()) {
			if (roles.join() !== 'prover') continue;
			const staller: Fault = { kind: 'byzantine', at: 0, node, lie: 'staller' };
			const { missed, violations } = simulate({ ...plan, faults: [...plan.faults, staller] }).outcome;
			assert.deepEqual({ missed, violations }, { missed: [], violations: [] }, `seed ${seed}, machine ${node}`);
		}
	}
});
