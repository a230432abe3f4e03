/**
 * A plan defines a run as plain data: machines, deadlines and faults. It is drawn from the seed in advance, so that the
 * oracle can read it and the shrinker can reduce it.
 */
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { MinerMode } from '../../../src/domain/modes/mode.ts';
import type { Role } from '../../../src/domain/roster.ts';
import { drawNullRounds, drawSectorNumbers } from '../common/mainnet.ts';
import { Random } from '../common/random.ts';
import type { CallOptions } from './callers.ts';
import { drawFaults, type Fault, type FaultClass } from './faults.ts';
import { drawLayout, type FeePlan, PARTITION_SECTORS, RECOVERY_AHEAD, withFees } from './fee-plan.ts';

/** The challenge window and lookback in epochs, as on mainnet. */
export const WINDOW = 60;
export const LOOKBACK = 20;
/** A proof with doubtful skips is held until this long before the close. Every release does so, whatever `limits` says. */
export const HELD_EPOCHS = 12;

export const KINDS = ['short', 'full'] as const;
export type Kind = (typeof KINDS)[number];

/** One machine of a mesh. */
export interface Machine {
	readonly name: string;
	readonly roles: readonly Role[];
	readonly slots: number;
	/** Per-slot settings, if the slots differ. */
	readonly kinds?: readonly SlotKind[];
	/** A reserve slot beside `slots`. Faults of the provers spare it, except a crash of their processes. */
	readonly reserve?: Pick<SlotKind, 'proveMs' | 'isMeasured'>;
	/** Indexes of the miners that the roster restricts it to. */
	readonly miners?: readonly number[];
}

export interface SlotKind {
	/** The duration of each proof. */
	readonly proveMs: number;
	/** The machine knows this duration at startup. */
	readonly isMeasured: boolean;
	/** Indexes of the miners that the slot accepts; null for all. */
	readonly miners: readonly number[] | null;
}

export interface Plan {
	readonly seed: number;
	readonly epochMs: number;
	/** Epoch of the first challenge. */
	readonly firstChallenge: number;
	readonly endMs: number;
	readonly miners: number;
	/** Epochs between successive miners' deadlines. Defaults to 2. */
	readonly minerStep?: number;
	/** Each miner's offset from the first challenge, if they are unevenly spaced. */
	readonly minerStarts?: readonly number[];
	/** Deadlines of each miner, one after another. */
	readonly deadlines: number;
	/** Partitions of each deadline, and sectors of each partition. */
	readonly partitions: number;
	readonly sectors: number;
	/** The distance between sector numbers. Defaults to 1. */
	readonly stride?: number;
	/** Every sector's number in ascending order, and one beyond the last. They replace `stride`. */
	readonly numbers?: readonly number[];
	/** Epochs without a block. They are no fault, and excuse nothing. */
	readonly nullRounds?: readonly number[];
	/** A full node shows several heads in each epoch. Only the last has messages. */
	readonly hasManyHeads?: boolean;
	/** On how many days a partition's sectors expire, and whether neighbours differ. Defaults to one day. */
	readonly expiry?: { readonly days: number; readonly isMixed: boolean };
	/** Partitions per deadline for each miner, if they differ. At most `partitions`. */
	readonly due?: readonly number[];
	/** Single deadlines with another number of partitions. At most `partitions`. */
	readonly bursts?: readonly { readonly miner: number; readonly deadline: number; readonly partitions: number }[];
	/** Median time of a proof, ms. */
	readonly proveMs: number;
	/** Per mille of proofs that take six times as long. */
	readonly strayPermille?: number;
	/** Overrides the maximum messages per tipset. */
	readonly tipsetMessages?: number;
	/** One-way delay of gossip, its 99th percentile, ms. */
	readonly delayMs: number;
	readonly machines: readonly Machine[];
	/** Sectors on the disks of each machine, by its place in `machines`. */
	readonly holdings: readonly Bitfield[];
	readonly faults: readonly Fault[];
	/** Each miner also has faulty sectors to declare recovered. */
	readonly recoveries?: boolean;
	/** Absent if messages are free and need no gas. */
	readonly fees?: FeePlan;
	/** By miner. Absent if all are active. */
	readonly attached?: readonly Attached[];
	/** Every sender belongs to miner software that keeps sending from it (lender.ts). */
	readonly borrowed?: boolean;
	/** Dry runs that operators request. */
	readonly dryRuns?: readonly DryRun[];
	/** The simulator leaves out encoding and hashing that no decision depends on. */
	readonly isLean?: boolean;
	/** All faults have ended by this time. */
	readonly calmMs: number;
}

/** A miner's mode. Unless it is active, the provider's own system requests every partition through `node`. */
export interface Attached extends CallOptions {
	readonly mode: MinerMode;
	readonly node: number;
	/** Sectors whose files are gone. */
	readonly lost: readonly number[];
}

export interface DryRun {
	readonly node: number;
	readonly at: number;
}

/** Timing of the two kinds of run: startup, the window from challenge to close, and a fault-free tail. */
const TIMING = {
	short: { epochMs: 3_750, firstChallenge: 8, endMs: 400_000, proveMs: [4_000, 20_000], delayMs: 150 },
	full: { epochMs: 30_000, firstChallenge: 2, endMs: 2_760_000, proveMs: [60_000, 240_000], delayMs: 150 },
} as const;

const MINER_STEP = 2;
const SECTORS = 6;
/** Maximum load as a percentage of capacity. */
const LOAD_PERCENT = 45;
const ITEMS_MOST = 32;
/** Share of meshes with slow GPUs, on which a proof takes up to half the window. */
const SLOW_PERMILLE = 150;
const SLOW_FACTOR = 7;
/** Share of meshes with reserve slots. */
const RESERVE_PERMILLE = 300;

export interface Wanted {
	readonly seed: number;
	/** Null draws 2 to 20, or 2 to 8 with fees. */
	readonly nodes: number | null;
	readonly kind: Kind;
	readonly classes: readonly FaultClass[];
	readonly recoveries?: boolean;
	readonly attached?: boolean;
	readonly fees?: boolean;
	readonly borrowed?: boolean;
	/** The plan gets mainnet's sector numbers, heads and null rounds. Its other draws stay the same. */
	readonly mainnet?: boolean;
}

/** With fees, meshes are small, because the runs are long and the partitions large. No member lies. */
const WITH_FEES = { nodes: 8, items: 4, calmPermille: 500, without: ['byzantine', 'flood'] };

export function drawPlan(wanted: Wanted): Plan {
	const { seed, nodes, kind, recoveries = false, attached = false, fees = false } = wanted;
	const random = Random.of(seed, 'plan');
	const priced = Random.of(seed, 'fees');
	const isCalm = fees && priced.chance(WITH_FEES.calmPermille);
	const classes = wanted.classes.filter((name) => !(isCalm || (fees && WITH_FEES.without.includes(name))));
	const count = nodes ?? random.between(2, fees ? WITH_FEES.nodes : 20);
	const { epochMs, firstChallenge, endMs, proveMs: range, delayMs } = TIMING[kind];
	const other = Random.of(seed, 'ordinary');
	// Slow meshes hedge every partition, which would distort the fault-free figures.
	const isSlow = other.chance(SLOW_PERMILLE) && classes.length > 0 && !fees;
	const drawnMs = random.between(range[0], range[1]);
	const proveMs = isSlow ? drawnMs * SLOW_FACTOR : drawnMs;
	const machines = withReserves(machinesOf(count, random), proveMs, Random.of(seed, 'reserves'));
	const miners = random.pick(fees ? [1, 1, 1, 2] : [1, 1, 1, 2, 2, 3]);
	const slots = machines.reduce((sum, machine) => sum + machine.slots, 0);
	const most = Math.floor((slots * (WINDOW + LOOKBACK) * epochMs * LOAD_PERCENT) / (100 * proveMs));
	const items = random.between(1, Math.max(1, Math.min(fees ? WITH_FEES.items : ITEMS_MOST, most)));
	// Consecutive deadlines overlap, so new work arrives while earlier work may be late.
	const usual = Random.of(seed, 'deadlines').chance(250) ? 2 : 1;
	// With fees, the run lasts until the recovered sectors are due.
	const deadlines = fees && recoveries ? RECOVERY_AHEAD + 1 : usual;
	const minerStep = other.pick([MINER_STEP, MINER_STEP, 6, 12, 25]);
	const partitions = Math.max(1, Math.floor(items / miners));
	const tidy = {
		seed,
		epochMs,
		firstChallenge,
		endMs: endMs + ((deadlines - 1) * WINDOW + (miners - 1) * (minerStep - MINER_STEP)) * epochMs,
		miners,
		minerStep,
		deadlines,
		partitions,
		due: Array.from({ length: miners }, () => (other.chance(500) ? partitions : other.between(1, partitions))),
		sectors: fees ? priced.pick(PARTITION_SECTORS) : SECTORS,
		...(fees && drawLayout(Random.of(seed, 'layout'))),
		proveMs,
		delayMs,
		machines,
		faults: [],
		calmMs: 0,
	};
	const calm = { ...tidy, ...(wanted.mainnet && drawMainnet(tidy, Random.of(seed, 'mainnet'))) };
	const plan = { ...calm, recoveries, holdings: dealSectors(calm, random), dryRuns: drawDryRuns(calm) };
	const drawn = { ...plan, ...drawFaults(plan, classes, Random.of(seed, 'faults')) };
	const faulty = wanted.borrowed ? borrow(drawn) : drawn;
	if (fees) return withFees(faulty, priced);
	return attached ? attach(faulty, Random.of(seed, 'attached')) : faulty;
}

function drawMainnet(
	plan: Timing & Layout & Pick<Plan, 'miners'>,
	random: Random,
): Pick<Plan, 'numbers' | 'nullRounds' | 'hasManyHeads'> {
	const { sectors, partitions, deadlines, miners } = plan;
	const edges = Array.from({ length: miners * deadlines }, (_, i) =>
		[challengeEpoch, openEpoch, closeEpoch].map((epochOf) => epochOf(plan, i % miners, Math.floor(i / miners))),
	);
	return {
		numbers: drawSectorNumbers(random, sectors * partitions * deadlines * miners + 1, sectors),
		nullRounds: drawNullRounds(random, edges.flat()),
		hasManyHeads: true,
	};
}

/** Blocks have room for the lender's messages, and nothing else uses its keys. */
function borrow(plan: Plan): Plan {
	const faults = plan.faults.filter(({ kind }) => kind !== 'foreign' && kind !== 'byzantine');
	return { ...plan, faults, borrowed: true, tipsetMessages: limits.pendingMessages };
}

function withReserves(machines: readonly Machine[], proveMs: number, random: Random): readonly Machine[] {
	if (!random.chance(RESERVE_PERMILLE)) return machines;
	return machines.map((machine) => {
		const reserve = { proveMs: proveMs * random.between(2, 10), isMeasured: random.chance(850) };
		return machine.slots > 0 && random.chance(700) ? { ...machine, reserve } : machine;
	});
}

/** Adds modes, callers and a graceful stop. Every second plan keeps one fault, after which all requests must succeed. */
function attach(plan: Plan, random: Random): Plan {
	const node = (): number => random.between(0, plan.machines.length - 1);
	const attached = Array.from({ length: plan.miners }, (_, miner): Attached => {
		const mode = random.pick(
			miner === 0 ? (['shadow', 'shadow', 'standby'] as const) : (['shadow', 'standby', 'active'] as const),
		);
		const supplied = random.chance(300);
		return {
			mode: mode === 'standby' ? { mode, beforeCloseEpochs: limits.standbyEpochs } : { mode },
			node: node(),
			supplied,
			regroups: random.chance(700),
			lost: mode === 'shadow' && random.chance(300) ? [random.pick(sectorsOf(plan, miner, 0, 0))] : [],
		};
	});
	if (plan.faults.length === 0) return { ...plan, attached };
	const [from] = windowMs(plan);
	const stop: Fault = {
		kind: random.pick(['drain', 'signal']),
		node: random.chance(700) ? (attached[0]?.node ?? 0) : node(),
		at: from + random.between(0, 2 * plan.proveMs),
		until: null,
		downMs: random.between(1_000, 5 * plan.epochMs),
	};
	const faults = random.chance(500) ? [...plan.faults, stop].sort((a, b) => a.at - b.at) : plan.faults;
	return { ...plan, attached, faults: random.chance(500) ? [random.pick(faults)] : faults };
}

function drawDryRuns({ seed, machines, endMs }: Pick<Plan, 'seed' | 'machines' | 'endMs'>): readonly DryRun[] {
	const random = Random.of(seed, 'dry runs');
	const asked = machines.flatMap(({ roles }, i) => (roles.includes('chain') ? [i] : []));
	const count = random.pick([0, 0, 0, 1, 2, 6]);
	return Array.from({ length: count }, () => ({ node: random.pick(asked), at: random.between(0, endMs) }));
}

type Timing = Pick<Plan, 'firstChallenge' | 'minerStep' | 'minerStarts'>;

export function challengeEpoch(plan: Timing, miner: number, deadline: number): number {
	const start = plan.minerStarts?.[miner] ?? miner * (plan.minerStep ?? MINER_STEP);
	return plan.firstChallenge + start + deadline * WINDOW;
}

export function openEpoch(plan: Timing, miner: number, deadline: number): number {
	return challengeEpoch(plan, miner, deadline) + LOOKBACK;
}

export function closeEpoch(plan: Timing, miner: number, deadline: number): number {
	return openEpoch(plan, miner, deadline) + WINDOW;
}

/** When the first deadline's randomness is known and when the last deadline closes, ms. */
export function windowMs(
	plan: Pick<Plan, 'firstChallenge' | 'epochMs' | 'miners' | 'deadlines'>,
): readonly [number, number] {
	const close = closeEpoch(plan, plan.miners - 1, plan.deadlines - 1);
	return [(plan.firstChallenge + 1) * plan.epochMs, close * plan.epochMs];
}

type Layout = Pick<Plan, 'sectors' | 'stride' | 'numbers' | 'partitions' | 'deadlines'>;

export function partitionsDue(
	{ bursts, due, partitions }: Pick<Plan, 'bursts' | 'due' | 'partitions'>,
	miner: number,
	deadline: number,
): number {
	return (
		bursts?.find((one) => one.miner === miner && one.deadline === deadline)?.partitions ?? due?.[miner] ?? partitions
	);
}

/** Sectors are counted across miners, so their numbers are unique. */
function firstIndex({ sectors, partitions, deadlines }: Layout, miner: number, deadline = 0, partition = 0): number {
	return ((miner * deadlines + deadline) * partitions + partition) * sectors;
}

function numberAt({ numbers, stride = 1 }: Layout, index: number): number {
	return numbers?.[index] ?? index * stride;
}

/** The inverse of `numberAt`. */
export function indexOfSector({ numbers, stride = 1 }: Pick<Plan, 'numbers' | 'stride'>, sector: number): number {
	if (numbers === undefined) return sector / stride;
	let low = 0;
	let high = numbers.length;
	while (low < high) {
		const middle = (low + high) >> 1;
		if (numbers[middle] < sector) low = middle + 1;
		else high = middle;
	}
	return low;
}

export function firstSector(plan: Layout, miner: number, deadline = 0, partition = 0): number {
	return numberAt(plan, firstIndex(plan, miner, deadline, partition));
}

/** This many sectors, from the one with the number `first`. */
export function sectorsFrom(plan: Layout, first: number, length: number): readonly number[] {
	const index = indexOfSector(plan, first);
	return Array.from({ length }, (_, i) => numberAt(plan, index + i));
}

export function sectorsOf(plan: Layout, miner: number, deadline: number, partition: number): readonly number[] {
	return sectorsFrom(plan, firstSector(plan, miner, deadline, partition), plan.sectors);
}

export function partitionOf(plan: Layout, miner: number, deadline: number, partition: number): Bitfield {
	if (plan.numbers !== undefined || (plan.stride ?? 1) > 1)
		return Bitfield.of(sectorsOf(plan, miner, deadline, partition));
	return Bitfield.ofBounds([partition, partition + 1].map((index) => firstSector(plan, miner, deadline, index)));
}

export function allSectors(plan: Layout & Pick<Plan, 'miners'>): readonly number[] {
	return sectorsFrom(plan, firstSector(plan, 0), firstIndex(plan, plan.miners));
}

/** One or two storage machines for each sector. Large partitions are dealt in runs of consecutive sectors. */
export function dealSectors(plan: Layout & Pick<Plan, 'miners' | 'machines'>, random: Random): readonly Bitfield[] {
	const held = plan.machines.map((): number[] => []);
	const storages = plan.machines.flatMap(({ roles }, i) => (roles.includes('storage') ? [i] : []));
	const all = allSectors(plan);
	const run = Math.ceil(plan.sectors / SECTORS);
	for (let at = 0; at < all.length; at += run) {
		const first = random.between(0, storages.length - 1);
		const copies = random.chance(300) ? 2 : 1;
		for (let i = 0; i < Math.min(copies, storages.length); i++) {
			held[storages[(first + i) % storages.length] as number]?.push(...all.slice(at, at + run));
		}
	}
	return held.map((sectors) => Bitfield.of(sectors));
}

const ALL: readonly Role[] = ['chain', 'storage', 'prover', 'submitter'];
/** Machines that do everything. */
const ALIKE: readonly (readonly Role[])[] = [ALL];
const FEW: readonly (readonly Role[])[] = [ALL, ['chain', 'storage', 'submitter'], ['prover'], ALL, ['prover']];
/** Machines with one role each. */
const DIVIDED: readonly (readonly Role[])[] = [
	['chain', 'submitter'],
	['storage'],
	['prover'],
	['storage'],
	['chain', 'submitter'],
	['prover'],
	['bootstrap'],
	['prover'],
];
const FEW_NODES = 6;

function machinesOf(count: number, random: Random): readonly Machine[] {
	const pattern = count < FEW_NODES ? FEW : random.chance(250) ? ALIKE : DIVIDED;
	return Array.from({ length: count }, (_, i) => {
		const roles = pattern[i % pattern.length] as readonly Role[];
		return { name: `${roles[0]}-${i + 1}`, roles, slots: roles.includes('prover') ? random.between(1, 3) : 0 };
	});
}
