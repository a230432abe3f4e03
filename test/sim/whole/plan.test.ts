import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CALLER_KINDS, range, sectorsOf, serves } from './layout.ts';
import { drawPlan } from './plan.ts';

const plans = range(200, 1).map(drawPlan);
const layouts = plans.map(({ layout }) => layout);

test('200 seeds have at least 40 kinds of faults, every mode, every caller, and 1 to 40 miners', () => {
	assert.ok(new Set(plans.flatMap(({ faults }) => faults.map(({ kind }) => kind))).size >= 40);
	assert.equal(new Set(layouts.flatMap(({ miners }) => miners.map(({ mode }) => mode))).size, 4);
	assert.deepEqual(new Set(layouts.map(({ caller }) => caller)), new Set([undefined, ...CALLER_KINDS]));
	const counts = layouts.map(({ miners }) => miners.length);
	assert.deepEqual([Math.min(...counts), Math.max(...counts)], [1, 40]);
	assert.ok(layouts.some(({ miners }) => miners[0].deadlines[1].length === 2349));
});

test('every sector is on a disk of a machine that serves its miner', () => {
	for (const { miners, machines } of layouts) {
		for (const miner of miners) {
			const holders = machines.filter((machine) => serves(machine, miner.id));
			const held = holders.flatMap(({ disks = {} }) => Object.values(disks).flatMap((disk) => disk[miner.id] ?? []));
			assert.deepEqual(new Set(held), new Set(sectorsOf(miner)));
		}
	}
});
