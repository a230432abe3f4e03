/**
 * Targeted plans for cases that random seeds rarely produce. Each measures a figure against a bound. See
 * `npm run gate -- scenarios --help`.
 */
import type { Bitfield } from '../../../src/domain/bitfield.ts';
import type { Role } from '../../../src/domain/roster.ts';
import { Random } from '../common/random.ts';
import type { Slot } from './chain.ts';
import { causeOf, DAY_DEADLINES, dayPlan, type Losses, runFleet } from './fleet.ts';
import { drawMixed } from './mixed.ts';
import { closeEpoch, dealSectors, LOOKBACK, type Machine, type Plan, WINDOW } from './plan.ts';
import { STRAGGLER_FACTOR } from './prover.ts';
import { type Outcome, runWorld, simulate } from './simulate.ts';
import { World } from './world.ts';

/** A measurement and its upper bound. */
export interface Bound {
	readonly value: number | null;
	readonly most: number;
	/** The bound is for the mean cost of many seeds, so the short form does not judge it. */
	readonly isMean?: boolean;
}

export interface Answer {
	readonly [figure: string]: Bound | number | string;
}

export interface Scenario {
	readonly about: string;
	/** The default number of seeds. */
	readonly seeds: number;
	/** The seeds of the short form. Without any, it runs only when it is named. */
	readonly shortSeeds?: number;
	run(seeds: readonly number[]): Answer;
}

const SHORT_EPOCH_MS = 3_750;
const FULL_EPOCH_MS = 30_000;
const SPLIT_MS = 300_000;
const STRAY_PERMILLE = 50;
const GPU_PERCENT = 60;
const BURST_PARTITIONS = 3_000;
const BURST_NODES = 50;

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

function runAll(seeds: readonly number[], plan: (seed: number) => Plan): readonly Outcome[] {
	return seeds.map((seed) => simulate(plan(seed)).outcome);
}

/** Bounds that apply to every scenario. */
function common(outcomes: readonly Outcome[]) {
	const sum = (of: (outcome: Outcome) => number): number => outcomes.reduce((total, one) => total + of(one), 0);
	const total = sum(({ gpuMs }) => gpuMs.total);
	const duplicate = sum(({ gpuMs }) => gpuMs.duplicate);
	const starts = sum(({ proofsStarted }) => proofsStarted);
	return {
		runs: outcomes.length,
		items: sum(({ items }) => items),
		proofs: starts,
		missed: { value: sum(({ missed }) => missed.length), most: 0 },
		violations: { value: sum(({ violations }) => violations.length), most: 0 },
		extraGpuPermille: Math.round((duplicate * 10_000) / Math.max(1, total - duplicate)) / 10,
		duplicateStartsPer1000:
			Math.round((sum(({ duplicateStarts }) => duplicateStarts) * 10_000) / Math.max(1, starts)) / 10,
	};
}

const split: Scenario = {
	about: '20 machines, a window of 40 minutes, cut into halves for 300 s while work is done',
	seeds: 20,
	shortSeeds: 2,
	run(seeds) {
		const figures = common(
			runAll(seeds, (seed) => {
				const random = Random.of(seed, 'scenario');
				const machines = machinesOf(20, 2);
				const proveMs = random.between(60_000, 240_000);
				const side = random.some(
					machines.map((_, i) => i),
					machines.length / 2,
				);
				const from = (8 + 1) * FULL_EPOCH_MS;
				const at = from + random.between(0, 600_000);
				const faults = [{ kind: 'split', side, at, until: at + SPLIT_MS }] as const;
				const plan = { seed, epochMs: FULL_EPOCH_MS, machines, proveMs, partitions: 48, faults };
				return planOf({ ...plan, calmMs: at + SPLIT_MS });
			}),
		);
		return {
			...figures,
			// Seeds 1 to 20 give 17.1 and 22.3. Both include the early proofs that idle provers make on their own side of the
			// split. The bounds catch a regression, and leave room for the few proofs that a change of timing can add.
			extraGpuPermille: { value: figures.extraGpuPermille, most: 22, isMean: true },
			duplicateStartsPer1000: { value: figures.duplicateStartsPer1000, most: 28, isMean: true },
		};
	},
};

const stragglers = (nodes: number): Scenario => ({
	about: `${nodes} machines, a window of 40 minutes, 60 % of their GPU time due, of 1,000 proofs 50 take six times as long`,
	seeds: 20,
	run(seeds) {
		let early = 0;
		const outcomes = seeds.map((seed) => {
			const machines = machinesOf(nodes, 2);
			const proveMs = Random.of(seed, 'scenario').between(48_000, 96_000);
			const meanMs = (proveMs * (1_000 + STRAY_PERMILLE * (STRAGGLER_FACTOR - 1))) / 1_000;
			const gpuMs = slotsOf(machines) * (LOOKBACK + WINDOW) * FULL_EPOCH_MS;
			const partitions = Math.floor((gpuMs * GPU_PERCENT) / 100 / meanMs);
			const plan = { seed, epochMs: FULL_EPOCH_MS, machines, proveMs, partitions, strayPermille: STRAY_PERMILLE };
			const { outcome } = simulate(planOf({ ...plan, tipsetMessages: partitions }));
			early += outcome.earlyBackups;
			return outcome;
		});
		const figures = common(outcomes);
		return {
			...figures,
			extraGpuPermille: { value: figures.extraGpuPermille, most: 100, isMean: true },
			backupsBeforeUnstartedWork: { value: early, most: 0 },
		};
	},
});

const deadlines: Scenario = {
	about: '20 machines, three miners at once, two deadlines of each one after another',
	seeds: 20,
	shortSeeds: 1,
	run: (seeds) =>
		common(
			runAll(seeds, (seed) =>
				planOf({
					seed,
					epochMs: SHORT_EPOCH_MS,
					machines: machinesOf(20, 2),
					proveMs: 8_000,
					miners: 3,
					deadlines: 2,
					partitions: 8,
				}),
			),
		),
};

const mixed: Scenario = {
	about:
		'ordinary meshes with fast and slow slots, some for some miners alone, and what a plain scheduler proves with ease',
	seeds: 60,
	shortSeeds: 5,
	run(seeds) {
		let missed = 0;
		let skipped = 0;
		let overloads = 0;
		const outcomes = seeds.map((seed) => {
			const world = new World(drawMixed(seed), { trace: true });
			const { outcome } = runWorld(world);
			const { chain, trace } = world;
			// The reference scheduler is stricter than the oracle.
			for (const slot of chain.slots) missed += slot.due.filter((due) => !chain.isPosted(slot, due.partition)).length;
			skipped += chain.skippedSectors;
			if (trace.happenings.some(({ reason }) => reason === 'infeasible')) overloads++;
			return outcome;
		});
		return {
			...common(outcomes),
			missed: { value: missed, most: 0 },
			skippedSectors: { value: skipped, most: 0 },
			runsToldInfeasible: overloads,
		};
	},
};

/** Measures how long a small miner's partition waits while another miner has 3,000 due. */
function burst(seeds: readonly number[], partitions: number, nodes: number): Answer {
	let claimed: number | null = 0;
	let proven: number | null = 0;
	const outcomes = seeds.map((seed) => {
		const machines = machinesOf(nodes, 4);
		const plan = { seed, epochMs: SHORT_EPOCH_MS, machines, proveMs: 3_000, sectors: 1, partitions };
		const world = new World(
			planOf({ ...plan, miners: 2, due: [partitions, 1], tipsetMessages: Math.ceil(partitions / 40) }),
		);
		const { outcome } = runWorld(world);
		const { claimedAt, madeAt } = world.watch.metrics;
		const slot = world.chain.slots[1] as Slot;
		const since = (slot.challenge + 1) * SHORT_EPOCH_MS;
		const [item] = world.itemsOf(slot);
		claimed = worst(claimed, item === undefined ? undefined : claimedAt.get(item.id), since);
		proven = worst(proven, item === undefined ? undefined : madeAt.get(item.id), since);
		return outcome;
	});
	const closeMs = (LOOKBACK + WINDOW) * SHORT_EPOCH_MS;
	return {
		...common(outcomes),
		secondMinerClaimedMs: { value: claimed, most: closeMs / 2 },
		secondMinerProvenMs: { value: proven, most: closeMs },
	};
}

/** The maximum so far, or null if something never happened. */
function worst(longest: number | null, at: number | undefined, since: number): number | null {
	return longest === null || at === undefined ? null : Math.max(longest, at - since);
}

/** The only losses allowed are those that no mesh can avoid: the excess of the backlog, and the deadline without funds. */
function fleet(seeds: readonly number[], deadlines: number): Answer {
	const runs = seeds.map((seed) => runFleet(dayPlan(seed, deadlines)));
	const sum = (of: (run: Losses) => number): number => runs.reduce((total, run) => total + of(run), 0);
	const missedBy = (cause: ReturnType<typeof causeOf>): number =>
		sum(({ world, missed }) => missed.filter(({ slot }) => causeOf(world, slot) === cause).length);
	const slotMs = sum(({ world: { plan } }) => slotsOf(plan.machines) * plan.endMs);
	return {
		runs: runs.length,
		items: sum(({ world }) => world.chain.slots.reduce((total, { due }) => total + due.length, 0)),
		faults: sum(({ world }) => world.plan.faults.length),
		missed: { value: missedBy(null), most: 0 },
		healthySectorsSkipped: { value: sum(({ healthySkipped }) => healthySkipped), most: 0 },
		violations: { value: sum(({ violations }) => violations.length), most: 0 },
		lostSectorsSkipped: sum(({ world, healthySkipped }) => world.chain.skippedSectors - healthySkipped),
		missedWithoutFunds: missedBy('empty-sender'),
		missedOfBacklog: missedBy('backlog'),
		gpuPercent: Math.round((100 * sum(({ world }) => world.watch.metrics.gpuMs().total)) / slotMs),
	};
}

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
	split,
	stragglers: stragglers(20),
	'small-stragglers': { ...stragglers(5), shortSeeds: 1 },
	deadlines,
	mixed,
	burst: {
		about: `${BURST_PARTITIONS} partitions announced to ${BURST_NODES} machines, and one of a second miner that closes later`,
		seeds: 1,
		run: (seeds) => burst(seeds, BURST_PARTITIONS, BURST_NODES),
	},
	'small-burst': {
		about: 'the same with 100 partitions and 5 machines',
		seeds: 1,
		shortSeeds: 1,
		run: (seeds) => burst(seeds, 100, 5),
	},
	'small-fleet': {
		about: '40 miners on 50 machines for three deadlines, with kills, a lost disk, an empty sender and a backlog',
		seeds: 1,
		run: (seeds) => fleet(seeds, 3),
	},
	fleet: {
		about: 'the same for a whole day of 2,800 full partitions',
		seeds: 1,
		run: (seeds) => fleet(seeds, DAY_DEADLINES),
	},
};
