import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FAULTS } from './faults/index.ts';
import { CALLER_KINDS, range, sectorsOf, serves } from './layout.ts';
import { OLD_TROUBLES } from './old-trouble.ts';
import { CHALLENGE, CLOSE, DUE, drawPlan } from './plan.ts';

const plans = range(200, 1).map(drawPlan);
const layouts = plans.map(({ layout }) => layout);

test('one turn of consecutive seeds draws every kind of fault', () => {
	const drawn = range(Object.keys(FAULTS).length, 4711).map(drawPlan);
	assert.deepEqual(new Set(drawn.map(({ faults }) => faults[0].kind)), new Set(Object.keys(FAULTS)));
});

test('most seeds have old trouble, and some have new sectors, consecutive deadlines or a late repair', () => {
	const old = plans.flatMap((plan) => plan.old ?? []);
	assert.ok(old.length > plans.length / 2);
	assert.deepEqual(new Set(old.map(({ kind }) => kind)), new Set(Object.keys(OLD_TROUBLES)));
	assert.deepEqual(new Set(old.map(({ answer }) => answer)), new Set([undefined, 'ack', 'mute']));
	assert.equal(new Set(plans.map(({ repair }) => repair)).size, 4);
	assert.ok(plans.some(({ sealEpoch }) => sealEpoch !== undefined));
	assert.ok(layouts.some(({ miners }) => DUE + 1 in miners[0].deadlines));
});

test('200 seeds have every mode, every caller, and 1 to 40 miners', () => {
	assert.equal(new Set(layouts.flatMap(({ miners }) => miners.map(({ mode }) => mode))).size, 4);
	assert.deepEqual(new Set(layouts.map(({ caller }) => caller)), new Set([undefined, ...CALLER_KINDS]));
	const counts = layouts.map(({ miners }) => miners.length);
	assert.deepEqual([Math.min(...counts), Math.max(...counts)], [1, 40]);
	assert.ok(layouts.some(({ miners }) => miners[0].deadlines[1].length === 2349));
});

test('each program also runs without an adapter', () => {
	const detached = layouts.filter(({ machines }) => !machines.some(({ hasAdapter }) => hasAdapter));
	assert.deepEqual(new Set(detached.map(({ caller }) => caller)), new Set([undefined, ...CALLER_KINDS]));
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

test('seeds have sector numbers above 2^30, scattered partitions, and a null round at each edge', () => {
	const partitions = layouts.flatMap(({ miners }) => miners.map(({ deadlines }) => deadlines[DUE]));
	assert.ok(partitions.some(([first]) => first > 2 ** 30));
	assert.ok(partitions.some((all) => all.at(-1) - all[0] > 2 ** 20));
	const nulls = new Set(layouts.flatMap(({ nullRounds = [] }) => nullRounds));
	assert.deepEqual(nulls, new Set([CHALLENGE, CLOSE - 60, CLOSE].flatMap((edge) => [edge - 1, edge])));
});
