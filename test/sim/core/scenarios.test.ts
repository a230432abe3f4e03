/**
 * Cases that drawn seeds rarely produce.
 *
 * With FULL_SIZE=1 in the environment, they have more seeds and machines. Only then are their costs judged, because
 * the bounds are means of 20 seeds. The fleet then takes about 100 minutes of CPU time and 4 GB.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bitfield } from '../../../src/domain/bitfield.ts';
import type { Role } from '../../../src/domain/roster.ts';
import { LONG } from '../../support/sweep.ts';
import { Random } from '../common/random.ts';
import { range } from '../whole/layout.ts';
import { causeOf, dayPlan, FULL_DAY, runFleet, SMALL_DAY } from './fleet.ts';
import { drawMixed } from './mixed.ts';
import { closeEpoch, dealSectors, LOOKBACK, type Machine, type Plan, WINDOW } from './plan.ts';
import { STRAGGLER_FACTOR } from './prover.ts';
import { type Outcome, runWorld } from './simulate.ts';
import { World } from './world.ts';

const IS_FULL = process.env['FULL_SIZE'] === '1';
const SHORT_EPOCH_MS = 3_750;
const FULL_EPOCH_MS = 30_000;
const SPLIT_MS = 300_000;
const STRAY_PERMILLE = 50;
const GPU_PERCENT = 60;

const DUTIES: readonly (readonly Role[])[] = [['chain', 'submitter'], ['storage'], ['prover'], ['prover'], ['prover']];

function machinesOf(count: number, slots: number): readonly Machine[] {
	return Array.from({ length: count }, (_, i) => {
		const roles = DUTIES[i % DUTIES.length] as readonly Role[];
		return { name: `${roles[0]}-${i + 1}`, roles, slots: roles.includes('prover') ? slots : 0 };
	});
}

function slotsOf(machines: readonly Machine[]): number {
	return machines.reduce((sum, { slots }) => sum + slots, 0);
}

/** A fault-free plan that ends a few epochs after the last close. */
function planOf(wanted: Pick<Plan, 'seed' | 'epochMs' | 'machines' | 'partitions' | 'proveMs'> & Partial<Plan>): Plan {
	const base = {
		firstChallenge: 8,
		miners: 1,
		deadlines: 1,
		sectors: 2,
		delayMs: 150,
		faults: [],
		calmMs: 0,
		...wanted,
	};
	const holdings: readonly Bitfield[] = dealSectors(base, Random.of(base.seed, 'holdings'));
	const endMs = (closeEpoch(base, base.miners - 1, base.deadlines - 1) + 15) * base.epochMs;
	return { ...base, holdings, endMs };
}

/** No scenario may miss a partition or break an invariant. */
function play(world: World): Outcome {
	const { outcome } = runWorld(world);
	assert.deepEqual([...outcome.missed, ...outcome.violations], [], `seed ${outcome.seed}`);
	return outcome;
}

function costOf(outcomes: readonly Outcome[]) {
	const sum = (of: (outcome: Outcome) => number): number => outcomes.reduce((total, one) => total + of(one), 0);
	const duplicateMs = sum(({ gpuMs }) => gpuMs.duplicate);
	const proofs = sum(({ proofsStarted }) => proofsStarted);
	return {
		proofs,
		extraTimePercent: (100 * duplicateMs) / (sum(({ gpuMs }) => gpuMs.total) - duplicateMs),
		duplicatePercent: (100 * sum(({ duplicateStarts }) => duplicateStarts)) / proofs,
	};
}

test('20 machines that are cut into halves for five minutes miss nothing', LONG, (t) => {
	const outcomes = range(IS_FULL ? 20 : 2, 1).map((seed) => {
		const random = Random.of(seed, 'scenario');
		const machines = machinesOf(20, 2);
		const proveMs = random.between(60_000, 240_000);
		const side = random.some(range(machines.length), machines.length / 2);
		const at = (8 + 1) * FULL_EPOCH_MS + random.between(0, 600_000);
		const faults = [{ kind: 'split', side, at, until: at + SPLIT_MS }] as const;
		const plan = { seed, epochMs: FULL_EPOCH_MS, machines, proveMs, partitions: 48, faults };
		return play(new World(planOf({ ...plan, calmMs: at + SPLIT_MS })));
	});
	const cost = costOf(outcomes);
	t.diagnostic(JSON.stringify(cost));
	// The bounds lie a quarter above the measured cost, to leave room for the few proofs that a change of timing can add.
	if (IS_FULL) assert.ok(cost.extraTimePercent <= 2.2 && cost.duplicatePercent <= 2.8);
});

test('if one proof in twenty takes six times as long, unstarted work goes before its backup', LONG, (t) => {
	const outcomes = range(IS_FULL ? 20 : 1, 1).map((seed) => {
		const machines = machinesOf(IS_FULL ? 20 : 5, 2);
		const proveMs = Random.of(seed, 'scenario').between(48_000, 96_000);
		const meanMs = (proveMs * (1_000 + STRAY_PERMILLE * (STRAGGLER_FACTOR - 1))) / 1_000;
		const gpuMs = slotsOf(machines) * (LOOKBACK + WINDOW) * FULL_EPOCH_MS;
		const partitions = Math.floor((gpuMs * GPU_PERCENT) / 100 / meanMs);
		const plan = { seed, epochMs: FULL_EPOCH_MS, machines, proveMs, partitions, strayPermille: STRAY_PERMILLE };
		return play(new World(planOf({ ...plan, tipsetMessages: partitions })));
	});
	for (const { seed, earlyBackups } of outcomes) assert.equal(earlyBackups, 0, `seed ${seed}`);
	t.diagnostic(JSON.stringify(costOf(outcomes)));
	if (IS_FULL) assert.ok(costOf(outcomes).extraTimePercent <= 10);
});

test('three miners with two consecutive deadlines each miss nothing', LONG, () => {
	const plan = { epochMs: SHORT_EPOCH_MS, machines: machinesOf(20, 2), proveMs: 8_000, partitions: 8 };
	for (const seed of range(IS_FULL ? 20 : 1, 1)) play(new World(planOf({ ...plan, seed, miners: 3, deadlines: 2 })));
});

test('fast, slow and restricted slots prove whatever a plain central scheduler would', LONG, () => {
	for (const seed of range(IS_FULL ? 60 : 5, 1)) {
		const world = new World(drawMixed(seed));
		// That scheduler is stricter than the oracle, so no excuse counts.
		assert.deepEqual([play(world).excusedBy, world.chain.skippedSectors], [{}, 0], `seed ${seed}`);
	}
});

test("one miner's burst of partitions does not starve a small miner that closes later", LONG, () => {
	const partitions = IS_FULL ? 3_000 : 100;
	const machines = machinesOf(IS_FULL ? 50 : 5, 4);
	const plan = { seed: 1, epochMs: SHORT_EPOCH_MS, machines, proveMs: 3_000, sectors: 1, partitions, miners: 2 };
	const world = new World(planOf({ ...plan, due: [partitions, 1], tipsetMessages: Math.ceil(partitions / 40) }));
	play(world);
	const { claimedAt, madeAt } = world.watch.metrics;
	const [, slot] = world.chain.slots;
	const [{ id }] = world.itemsOf(slot);
	const epochsUntil = (ms: number): number => ms / SHORT_EPOCH_MS - (slot.challenge + 1);
	assert.ok(epochsUntil(claimedAt.get(id)) <= (LOOKBACK + WINDOW) / 2);
	assert.ok(epochsUntil(madeAt.get(id)) <= LOOKBACK + WINDOW);
});

test('a fleet with kills and a lost disk misses only its backlog and the deadline without funds', LONG, () => {
	const { world, missed, healthySkipped, violations } = runFleet(dayPlan(1, IS_FULL ? FULL_DAY : SMALL_DAY));
	const avoidable = missed.filter(({ slot }) => causeOf(world, slot) === null).map(({ name }) => name);
	assert.deepEqual({ avoidable, healthySkipped, violations }, { avoidable: [], healthySkipped: 0, violations: [] });
});
