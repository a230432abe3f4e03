/**
 * Plans with fast, slow and restricted slots. The load is one that a simple central scheduler handles easily, so any
 * miss is a bug in the rules.
 */
import { limits } from '../../../src/domain/limits.ts';
import type { Role } from '../../../src/domain/roster.ts';
import { Random } from '../common/random.ts';
import type { Fault } from './faults.ts';
import {
	challengeEpoch,
	closeEpoch,
	dealSectors,
	LOOKBACK,
	type Machine,
	type Plan,
	sectorsOf,
	WINDOW,
} from './plan.ts';

const EPOCH_MS = 30_000;
const SPAN_MS = (LOOKBACK + WINDOW) * EPOCH_MS;
/** Maximum load as a percentage of capacity. */
const LOAD_PERCENT = 60;
const ITEMS_MOST = 24;
/** The reference scheduler's slack: 25% per proof, plus time for claiming, gathering and recovery. */
const EASE_PERCENT = 125;
const EASE_MS = 15_000;
/** Recovery time after a machine returns or is found dead. */
const RETURN_MS = limits.gatherPauseMs + limits.leaseMs + limits.probeMs;

const BESIDE: readonly (readonly Role[])[] = [['chain', 'submitter'], ['storage'], ['storage'], ['chain', 'submitter']];

export function drawMixed(seed: number): Plan {
	const random = Random.of(seed, 'mixed');
	const miners = random.between(1, 4);
	const provers = Array.from({ length: random.between(1, 6) }, (_, i) => drawProver(i, miners, random));
	const beside = BESIDE.map((roles, i) => ({ name: `${roles[0]}-${i + 1}`, roles, slots: 0 }));
	const machines = [...beside, ...provers];
	const starts = [0];
	while (starts.length < miners) starts.push((starts.at(-1) ?? 0) + random.pick([0, 2, 5, 12, 25, 40]));
	const base = {
		seed,
		epochMs: EPOCH_MS,
		firstChallenge: 2,
		miners,
		minerStarts: starts,
		deadlines: 1,
		partitions: ITEMS_MOST,
		sectors: 2,
		proveMs: Math.max(...provers.flatMap(({ kinds }) => kinds.map(({ proveMs }) => proveMs))),
		delayMs: 150,
		machines,
		calmMs: 0,
	};
	const plan = {
		...base,
		endMs: (closeEpoch(base, miners - 1, 0) + 15) * EPOCH_MS,
		holdings: dealSectors(base, Random.of(seed, 'holdings')),
		faults: drawTrouble(machines, (starts.at(-1) ?? 0) * EPOCH_MS + SPAN_MS, random),
	};
	return { ...plan, due: drawDue(plan, random) };
}

function drawProver(index: number, miners: number, random: Random) {
	const some = (): readonly number[] => random.some([...Array(miners).keys()], random.between(1, miners));
	const fastMs = (SPAN_MS * random.between(10, 30)) / 100;
	const kinds = Array.from({ length: random.between(1, 3) }, (_, slot) => ({
		proveMs: random.chance(300) ? (SPAN_MS * random.between(30, 55)) / 100 : fastMs,
		isMeasured: slot === 0 || random.chance(700),
		miners: random.chance(250) ? some() : null,
	}));
	const bound = random.chance(250) ? { miners: some() } : {};
	return { name: `prover-${index + 1}`, roles: ['prover'], slots: kinds.length, kinds, ...bound } satisfies Machine;
}

/** Now and then a storage machine is away for some minutes, or a prover dies. */
function drawTrouble(machines: readonly Machine[], endMs: number, random: Random): readonly Fault[] {
	const at = random.between(0, endMs);
	const of = (role: Role): number => random.pick(machines.flatMap(({ roles }, i) => (roles.includes(role) ? [i] : [])));
	if (random.chance(150))
		return [{ kind: 'crash', node: of('storage'), at, until: at + random.between(60_000, 480_000) }];
	return random.chance(150) ? [{ kind: 'crash', node: of('prover'), at, until: null }] : [];
}

/** Adds partitions to each miner for as long as the reference scheduler can prove them all. */
function drawDue(plan: Plan, random: Random): readonly number[] {
	const able = plan.machines
		.flatMap(({ kinds = [] }) => kinds)
		.reduce((sum, { proveMs }) => sum + SPAN_MS / proveMs, 0);
	const weights = Array.from({ length: plan.miners }, () => random.pick([1, 1, 3, 9]));
	const drawn = weights.flatMap((weight, miner) => Array<number>(weight).fill(miner));
	let due = weights.map(() => 0);
	for (let i = random.between(1, Math.ceil((able * LOAD_PERCENT) / 100)); i > 0; i--) {
		const miner = random.pick(drawn);
		const more = due.with(miner, (due[miner] ?? 0) + 1);
		if (Math.max(...more) <= plan.partitions && isEasy(plan, more)) due = more;
	}
	return due;
}

interface Slot {
	readonly takes: (miner: number) => boolean;
	readonly proveMs: number;
	freeMs: number;
}

/** The reference scheduler: earliest close first, on the slot that finishes first. True if every proof is in time. */
function isEasy(plan: Plan, due: readonly number[]): boolean {
	const slots = slotsOf(plan);
	const items = due
		.flatMap((count, miner) => Array.from({ length: count }, (_, partition) => ({ miner, partition })))
		.sort((a, b) => closeEpoch(plan, a.miner, 0) - closeEpoch(plan, b.miner, 0));
	return items.every(({ miner, partition }) => {
		const sinceMs = possibleFrom(plan, miner, partition);
		const doneMs = ({ freeMs, proveMs }: Slot): number =>
			Math.max(freeMs, sinceMs) + (proveMs * EASE_PERCENT) / 100 + EASE_MS;
		const [best] = slots.filter(({ takes }) => takes(miner)).sort((a, b) => doneMs(a) - doneMs(b));
		if (best === undefined) return false;
		best.freeMs = doneMs(best);
		return best.freeMs <= (closeEpoch(plan, miner, 0) - limits.marginEpochs) * plan.epochMs;
	});
}

/** Excludes the slots of machines that die. */
function slotsOf({ machines, faults }: Plan): readonly Slot[] {
	return machines.flatMap(({ kinds = [], miners: bound }, node) => {
		const dies = faults.some((fault) => fault.kind === 'crash' && fault.node === node);
		return (dies ? [] : kinds).map(({ proveMs, miners }) => ({
			takes: (miner: number) => [miners, bound].every((list) => list?.includes(miner) ?? true),
			proveMs,
			freeMs: 0,
		}));
	});
}

/** The time after which no fault blocks the partition. Work on a dead machine is lost. */
function possibleFrom(plan: Plan, miner: number, partition: number): number {
	const fromMs = (challengeEpoch(plan, miner, 0) + 2) * plan.epochMs;
	const [fault] = plan.faults;
	if (fault?.kind !== 'crash') return fromMs;
	const { node, at, until } = fault;
	const isOpen = at < closeEpoch(plan, miner, 0) * plan.epochMs && (until ?? at) + RETURN_MS > fromMs;
	const others = plan.holdings.filter((_, i) => i !== node);
	const isHeld = sectorsOf(plan, miner, 0, partition).every((sector) => others.some((held) => held.has(sector)));
	return isOpen && (until === null || !isHeld) ? (until ?? at) + RETURN_MS : fromMs;
}
