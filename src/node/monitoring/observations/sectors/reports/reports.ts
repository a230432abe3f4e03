/**
 * Builds the reports behind the commands `deadlines`, `faults`, `check` and `sectors`.
 *
 * Invariant: all chain state comes from a chain node through `HealthMonitor`, so a report also works on a node that
 * has no full node. Only `checkDeadline` reads sector files.
 *
 * Example: `readMiners` runs on a prover, and a chain node can read f01000 but none can read f01001. The report has
 * the summary of f01000, and lists f01001 under `errors`.
 */

import { minerAddress } from '../../../../../codec/chain/address.ts';
import { Bitfield } from '../../../../../domain/bitfield.ts';
import type { PartitionState } from '../../../../../domain/chain/chain.ts';
import { expected, PosterError } from '../../../../../domain/errors.ts';
import type { ActorId, DeadlineIndex } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { chooseMiner } from '../../../../base/config/served-miners.ts';
import type { RequestOf, ResponseOf } from '../../../../base/messaging/fields.ts';
import type { CheckOptions, MinerSummary, SectorProblem } from '../api.ts';
import type { HealthMonitor } from '../monitor.ts';
import { FAULTS, LOCATE, PARTITIONS, SELECT } from '../wire.ts';

export interface MinersReport {
	/** As the chain node measures it. */
	readonly epochMs: number;
	/** The state comes from a stalled full node. */
	readonly chainStalled: boolean;
	readonly miners: readonly MinerSummary[];
	/** Miners that no chain node could read. */
	readonly errors: readonly { readonly miner: string; readonly message: string }[];
}

export interface PartitionRow extends Readonly<Record<keyof PartitionState, readonly number[]>> {
	readonly partition: number;
	readonly proven: boolean;
}

export interface FaultRow {
	readonly miner: string;
	readonly deadline: number;
	readonly partition: number;
	readonly sectors: readonly number[];
	readonly recovering: readonly number[];
}

type PartitionCounts = Readonly<Record<'partition' | 'live' | 'active' | 'faulty' | 'recovering' | 'bad', number>>;

/** A live sector is bad if it is faulty or has no usable copy. */
export interface DeadlineReport {
	readonly miner: string;
	readonly deadline: number;
	readonly partitions: readonly (PartitionCounts & { readonly proven: boolean })[];
	/** The first `limits.sectorsLocated` bad sectors. `badCount` also counts the rest. */
	readonly bad: readonly SectorLocation[];
	readonly badCount: number;
}

export interface CheckedSector {
	readonly sector: number;
	readonly partition: number;
	readonly status: 'good' | 'bad';
	/** Whether the chain has marked the sector faulty, whatever this check has found. */
	readonly faulty: boolean;
	/** One per failed copy. */
	readonly problems: readonly SectorProblem[];
}

export interface CheckReport {
	readonly miner: string;
	readonly deadline: number;
	readonly checked: number;
	readonly good: number;
	readonly bad: number;
	readonly sectors: readonly CheckedSector[];
}

export interface CheckProgress {
	readonly checked: number;
	readonly total: number;
}

export interface DeadlineCheck extends Omit<CheckOptions, 'progress'> {
	readonly miner: ActorId;
	readonly deadline: DeadlineIndex;
	readonly select: (sets: PartitionState, partition: number) => Bitfield;
	readonly progress: (progress: CheckProgress) => void;
}

export type SectorFilter = RequestOf<typeof SELECT>['filter'];
export type SectorLocation = ResponseOf<typeof LOCATE>[number];
export type SelectedSectors = ResponseOf<typeof SELECT>[number];

/** Reads one miner or all at the head. Rejects only if none can be read. */
export async function readMiners(health: HealthMonitor, wanted: ActorId | undefined): Promise<MinersReport> {
	const { members } = health.ports;
	const miners = wanted === undefined ? members.miners() : [chooseMiner(members.miners(), wanted)];
	const answers = await Promise.all(
		miners.map(async (miner) => ({ miner, read: await health.read(miner, true).catch(expected) })),
	);
	const reads = answers.flatMap(({ read }) => (read instanceof PosterError ? [] : read));
	const failures = answers.flatMap(({ miner, read }) => (read instanceof PosterError ? { miner, error: read } : []));
	if (reads.length === 0 && failures[0] !== undefined) throw failures[0].error;
	return {
		epochMs: reads[0]?.epochMs ?? members.epochMs(),
		chainStalled: reads.some(({ alarms }) => alarms.some(({ code }) => code === 'chain-stalled')),
		miners: reads.map(({ summary }) => summary),
		errors: failures.map(({ miner, error }) => ({ miner: minerAddress(miner), message: error.message })),
	};
}

export async function readPartitions(
	health: HealthMonitor,
	miner: ActorId,
	deadline: DeadlineIndex,
): Promise<readonly PartitionRow[]> {
	return (await health.ask(PARTITIONS, { miner, deadline })).map(
		({ proven, all, live, active, faulty, recovering }, partition) => ({
			partition,
			proven,
			all: [...all],
			live: [...live],
			active: [...active],
			faulty: [...faulty],
			recovering: [...recovering],
		}),
	);
}

export async function readFaults(health: HealthMonitor, miner: ActorId): Promise<readonly FaultRow[]> {
	return (await health.ask(FAULTS, { miner })).map(({ deadline, partition, faulty, recovering }) => ({
		miner: minerAddress(miner),
		deadline,
		partition,
		sectors: [...faulty],
		recovering: [...recovering],
	}));
}

/** A deadline's partitions and its bad sectors, from the chain node's last report. It reads no disk. */
export async function readDeadline(
	health: HealthMonitor,
	miner: ActorId,
	deadline: DeadlineIndex,
): Promise<DeadlineReport> {
	const [partitions, selected] = await Promise.all([
		health.ask(PARTITIONS, { miner, deadline }),
		health.ask(SELECT, { miner, filter: 'no-holder', deadline }),
	]);
	// If the miner has no storage nodes, the miner software reads the sectors. We then know of no copies, and that does
	// not make a sector bad.
	const hasStorageNodes = health.ports.members.storage(miner).length > 0;
	const row = hasStorageNodes ? selected.find((one) => one.deadline === deadline) : undefined;
	const withoutCopy = Bitfield.of(row?.sectors ?? []);
	const bad = partitions.map(({ live, faulty }) => withoutCopy.intersect(live).union(faulty));
	const sectors = bad.flatMap((some) => [...some]).slice(0, limits.sectorsLocated);
	return {
		miner: minerAddress(miner),
		deadline,
		partitions: partitions.map(({ proven, live, active, faulty, recovering }, partition) => ({
			partition,
			proven,
			live: live.size,
			active: active.size,
			faulty: faulty.size,
			recovering: recovering.size,
			bad: bad[partition]?.size ?? 0,
		})),
		bad: sectors.length === 0 ? [] : await health.ask(LOCATE, { miner, sectors }),
		badCount: bad.reduce((sum, { size }) => sum + size, 0),
	};
}

export async function checkDeadline(
	health: HealthMonitor,
	{ miner, deadline, select, progress, ...options }: DeadlineCheck,
): Promise<CheckReport> {
	await health.refresh(miner);
	const partitions = await health.ask(PARTITIONS, { miner, deadline });
	const selected = partitions.map(select);
	const all = Bitfield.of(selected.flatMap((some) => [...some]));
	progress({ checked: 0, total: all.size });
	const { good, bad, problems } = await health.check(miner, all, {
		...options,
		progress: (checked) => progress({ checked, total: all.size }),
	});
	const bySector = Map.groupBy(problems, ({ sector }) => sector);
	const sectors = partitions.flatMap(({ faulty }, partition) =>
		[...(selected[partition] ?? [])].map(
			(sector): CheckedSector => ({
				sector,
				partition,
				status: good.has(sector) ? 'good' : 'bad',
				faulty: faulty.has(sector),
				problems: bySector.get(sector) ?? [],
			}),
		),
	);
	return { miner: minerAddress(miner), deadline, checked: all.size, good: good.size, bad: bad.size, sectors };
}
