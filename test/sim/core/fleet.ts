/**
 * A provider's fleet: many miners with their own proving periods and senders, which share storage and provers. Its judge
 * is stricter than the oracle, because no fault excuses a miner that it does not strike.
 */
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { Random } from '../common/random.ts';
import { nameOf, type Slot, skipsOf } from './chain.ts';
import type { Fault } from './faults.ts';
import { closeEpoch, firstSector, type Machine, openEpoch, type Plan, partitionsDue, WINDOW } from './plan.ts';
import { World } from './world.ts';

const EPOCH_MS = 30_000;
/** The run goes on until the last messages are confirmed. */
const TAIL_EPOCHS = 8;

export interface Fleet extends Pick<Plan, 'seed' | 'deadlines' | 'sectors' | 'proveMs'>, Partial<Plan> {
	/** Partitions per deadline, by miner. */
	readonly due: readonly number[];
	/** The machines, in this order. A submitter also has a full node, and a prover has one slot. */
	readonly submitters: number;
	readonly storages: number;
	readonly provers: number;
	/** The machines that hold each sector. Defaults to one. */
	readonly copies?: number;
}

export function fleetPlan(fleet: Fleet): Plan {
	const random = Random.of(fleet.seed, 'fleet');
	const kind = (count: number, roles: Machine['roles'], slots = 0): Machine[] =>
		Array.from({ length: count }, (_, i) => ({ name: `${roles[0]}-${i + 1}`, roles, slots }));
	const plan = {
		epochMs: EPOCH_MS,
		firstChallenge: 2,
		miners: fleet.due.length,
		minerStarts: fleet.due.map((_, miner) => (miner === 0 ? 0 : random.between(0, WINDOW - 1))),
		partitions: Math.max(...fleet.due, ...(fleet.bursts ?? []).map(({ partitions }) => partitions)),
		// A tipset has the gas for about a thousand proofs, and other miners use most of it.
		tipsetMessages: 100,
		delayMs: 150,
		machines: [
			...kind(fleet.submitters, ['submitter', 'chain']),
			...kind(fleet.storages, ['storage']),
			...kind(fleet.provers, ['prover'], 1),
		],
		faults: [],
		calmMs: 0,
		isLean: true,
		...fleet,
	};
	const lastClose = Math.max(...fleet.due.map((_, miner) => closeEpoch(plan, miner, plan.deadlines - 1)));
	return { ...plan, holdings: deal(plan, random), endMs: (lastClose + TAIL_EPOCHS) * plan.epochMs };
}

/** Each miner uses four neighbouring storage machines, and each of its partitions is spread over them. */
function deal(plan: Fleet & Pick<Plan, 'machines' | 'partitions'>, random: Random): readonly Bitfield[] {
	const { submitters, storages, copies = 1, sectors } = plan;
	const runs = plan.machines.map((): { start: number; end: number }[] => []);
	const parts = Math.min(4, storages, sectors);
	for (const miner of plan.due.keys()) {
		for (let deadline = 0; deadline < plan.deadlines; deadline++) {
			for (let partition = 0; partition < partitionsDue(plan, miner, deadline); partition++) {
				const bound = (part: number): number =>
					firstSector(plan, miner, deadline, partition) + Math.floor((sectors * part) / parts);
				const turn = random.between(0, parts - 1);
				for (let i = 0; i < parts * copies; i++) {
					const part = i % parts;
					const copy = Math.floor(i / parts);
					const holder = (miner + ((part + turn) % parts) + copy) % storages;
					runs[submitters + holder].push({ start: bound(part), end: bound(part + 1) });
				}
			}
		}
	}
	return runs.map((held) => Bitfield.ofRuns(held));
}

export interface Losses {
	readonly world: World;
	/** Partitions that are not on chain, with their deadlines. */
	readonly missed: readonly { readonly slot: Slot; readonly name: string }[];
	/** Skipped sectors whose files exist. */
	readonly healthySkipped: number;
	readonly violations: readonly string[];
}

export function runFleet(plan: Plan, world: World = new World(plan)): Losses {
	world.run();
	world.watch.end();
	const { chain, lost, watch } = world;
	const missed = chain.slots.flatMap((slot) =>
		slot.due.flatMap(({ partition }) =>
			chain.isPosted(slot, partition) ? [] : { slot, name: nameOf(slot, partition) },
		),
	);
	const skips = chain.landed.flatMap(({ message, exitCode }) =>
		exitCode === 0 ? skipsOf(message).subtract(lost) : [],
	);
	return {
		world,
		missed,
		healthySkipped: skips.reduce((sum, { size }) => sum + size, 0),
		violations: watch.violations,
	};
}

/** Why no mesh could prove the whole deadline, or null. */
export function causeOf(world: World, { miner, deadline, open, close }: Slot): 'empty-sender' | 'backlog' | null {
	const { faults, bursts = [], epochMs } = world.plan;
	const index = world.minerIndex(miner);
	const isEmpty = (fault: Fault): boolean =>
		fault.kind === 'empty-sender' &&
		fault.miner === index &&
		fault.at <= open * epochMs &&
		fault.until >= close * epochMs;
	if (faults.some(isEmpty)) return 'empty-sender';
	return bursts.some((burst) => burst.miner === index && burst.deadline === deadline) ? 'backlog' : null;
}

/** The miners that have troubles of their own during the day. */
const DAY = { lostDisk: 3, emptySender: 5, backlog: 7 } as const;
/** 2,800 full partitions. A proof takes about three minutes, so the GPUs are busy half of the time. */
export const FULL_DAY = { miners: 40, deadlines: 48, submitters: 3, storages: 35, provers: 12, backlog: 200 };
export const SMALL_DAY = { miners: 8, deadlines: 2, submitters: 2, storages: 4, provers: 4, backlog: 60 };

/** Machines die all day. One miner loses a disk, one has an empty sender, and one has a backlog of partitions. */
export function dayPlan(seed: number, { miners, deadlines, submitters, storages, provers, backlog }): Plan {
	const random = Random.of(seed, 'day');
	const minutes = (least: number, most: number): number => random.between(least * 60_000, most * 60_000);
	const startOf = (deadline: number): number => deadline * WINDOW * EPOCH_MS;
	const kill = (deadline: number, first: number, count: number, downMs: number): Fault => {
		const at = startOf(deadline) + minutes(1, 30);
		return {
			kind: random.pick(['crash', 'power']),
			node: first + random.between(0, count - 1),
			at,
			until: at + downMs,
		};
	};
	// Every half hour, a prover dies, and so does a submitter or a storage machine. Sectors have no second copy.
	const kills = Array.from({ length: deadlines }, (_, deadline) => [
		kill(deadline, submitters + storages, provers, minutes(1, 45)),
		deadline % 2 === 0
			? kill(deadline, submitters, storages, minutes(1, 12))
			: kill(deadline, 0, submitters, minutes(1, 45)),
	]).flat();
	const quarter = Math.floor(deadlines / 4);
	const half = Math.floor(deadlines / 2);
	const faults: readonly Fault[] = [
		...kills,
		{
			kind: 'lost-sectors',
			at: startOf(quarter) + minutes(1, 30),
			miner: DAY.lostDisk,
			nodes: [submitters + DAY.lostDisk],
		},
	];
	const plan = fleetPlan({
		seed,
		due: Array.from({ length: miners }, (_, miner) => (miner < 18 ? 2 : 1)),
		bursts: [{ miner: DAY.backlog, deadline: half, partitions: backlog }],
		deadlines,
		sectors: 2_349,
		proveMs: 180_000,
		submitters,
		storages,
		provers,
	});
	// The sender is empty for the whole window of one deadline, and for half of the next.
	const at = openEpoch(plan, DAY.emptySender, quarter) * EPOCH_MS;
	const empty: Fault = { kind: 'empty-sender', miner: DAY.emptySender, at, until: at + 1.5 * WINDOW * EPOCH_MS };
	return { ...plan, faults: [...faults, empty], calmMs: plan.endMs };
}
