/** The isolation rule: one miner's fault, empty sender or backlog never costs another miner a partition or a sector. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LONG } from '../../support/sweep.ts';
import { fleetPlan, runFleet } from './fleet.ts';

const EPOCH_MS = 3_750;
const TROUBLED = 1000;
const NEVER = 10 ** 9;
/** The first miner has the trouble. The others close with it, soon after it and long after it. Together they load the provers by a third. */
const FLEET = {
	seed: 1,
	epochMs: EPOCH_MS,
	due: [2, 2, 1, 2, 1],
	minerStarts: [0, 0, 2, 9, 40],
	deadlines: 1,
	sectors: 40,
	proveMs: 8 * EPOCH_MS,
	submitters: 1,
	storages: 2,
	provers: 3,
};

/** Returns how many partitions the troubled miner has on chain. */
function provenWith(changes): number {
	const { world, missed, healthySkipped, violations } = runFleet(fleetPlan({ ...FLEET, ...changes }));
	const others = missed.filter(({ slot }) => slot.miner !== TROUBLED).map(({ name }) => name);
	assert.deepEqual({ others, healthySkipped, violations }, { others: [], healthySkipped: 0, violations: [] });
	return world.chain.tip.posted.get(0)?.size ?? 0;
}

test('a deadline that exceeds the capacity gets only the time that the other miners leave', () => {
	const proven = provenWith({ bursts: [{ miner: 0, deadline: 0, partitions: 60 }] });
	assert.ok(proven >= 15 && proven < 60, `${proven} proven`);
});

test('a large deadline that fits is proven whole', () => {
	assert.equal(provenWith({ bursts: [{ miner: 0, deadline: 0, partitions: 14 }] }), 14);
});

test('a later backlog does not make another miner skip the sectors of a restarting storage node', () => {
	const proven = provenWith({
		minerStarts: [20, 0, 0, 0, 0],
		bursts: [{ miner: 0, deadline: 0, partitions: 60 }],
		due: [1, 1, 1, 1, 1],
		faults: [{ kind: 'crash', node: 1, at: 0, until: 35 * EPOCH_MS }],
		calmMs: 35 * EPOCH_MS,
	});
	assert.ok(proven > 0);
});

test('a flood of requests for one miner costs no other miner a partition', LONG, () => {
	const caller = (mode) => ({ mode: { mode }, node: 0, supplied: false, regroups: true, lost: [] });
	const plan = fleetPlan({
		...FLEET,
		due: [60, 2, 1, 2, 1],
		attached: ['shadow', 'active', 'active', 'active', 'active'].map(caller),
	});
	const { world, missed, healthySkipped } = runFleet(plan);
	assert.deepEqual(
		missed.filter(({ slot }) => slot.miner !== TROUBLED).map(({ name }) => name),
		[],
	);
	assert.equal(healthySkipped, 0);
	assert.ok(world.callers.counts.answered >= 15, `${world.callers.counts.answered} answered`);
});

test('an empty sender stops only its own miner', () => {
	assert.equal(provenWith({ faults: [{ kind: 'empty-sender', miner: 0, at: 0, until: NEVER }] }), 0);
});

test('a miner that has lost all its sectors does not occupy the provers', LONG, () => {
	const faults = [{ kind: 'lost-sectors', miner: 0, at: 0, nodes: [1, 2] }];
	assert.equal(provenWith({ due: [30, 2, 1, 2, 1], faults }), 0);
});

test('a miner that has lost one of its disks proves the rest, after the other miners', LONG, () => {
	const faults = [{ kind: 'lost-sectors', miner: 0, at: 0, nodes: [1] }];
	assert.ok(provenWith({ due: [30, 2, 1, 2, 1], faults }) >= 10);
});
