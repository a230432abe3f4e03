/**
 * The sector checks of one `compute` run. `before` finds the bad sectors, so that the dry run is announced to the
 * provers without them. If a prover still skips a sector, `after` checks it to find the cause. The report shows both
 * kinds as skipped.
 */
import { Bitfield } from '../../../domain/bitfield.ts';
import { sectorsToProve } from '../../../domain/chain/chain.ts';
import type { Challenge } from '../../../domain/work.ts';
import type {
	CheckedSector,
	CheckReport,
	DeadlineCheck,
} from '../../monitoring/observations/sectors/reports/reports.ts';
import type { ComputePartition } from '../control/api.ts';
import type { ComputeRequest } from './wire.ts';

export type CheckDeadline = (check: DeadlineCheck) => Promise<CheckReport>;

export class Diagnosis {
	/** The progress of `before`, in sectors, and the time that it took. */
	readonly check = { checked: 0, total: 0, ms: 0 };
	/** Sectors with a bad or missing copy. */
	badSectors: readonly CheckedSector[] = [];
	/** Faulty sectors that the run neither checks nor proves. */
	faultyOmitted = 0;
	readonly abort = new AbortController();
	readonly #checkDeadline: CheckDeadline;
	/** The sectors that the announcement leaves out, by partition. */
	#excluded = new Map<number, CheckedSector[]>();
	/** Partitions without a good sector. They are not announced. */
	#unprovable: readonly number[] = [];

	constructor(checkDeadline: CheckDeadline) {
		this.#checkDeadline = checkDeadline;
	}

	/** Checks the run's sectors with its own challenges, and returns the bad ones. */
	async before(challenge: Challenge, request: ComputeRequest): Promise<Bitfield> {
		const sectors = await this.#check(challenge, {
			select: (sets, partition) => {
				if ((request.partition ?? partition) !== partition) return Bitfield.empty;
				const selected = request.includeFaulty ? sets.live : sectorsToProve(sets);
				this.faultyOmitted += sets.live.size - selected.size;
				return selected;
			},
			progress: (progress) => void Object.assign(this.check, progress),
		});
		const bad = sectors.filter(({ status }) => status === 'bad');
		const provable = new Set(sectors.filter(({ status }) => status === 'good').map(({ partition }) => partition));
		this.#excluded = Map.groupBy(bad, ({ partition }) => partition);
		this.#unprovable = [...this.#excluded.keys()].filter((partition) => !provable.has(partition));
		return Bitfield.of(bad.map(({ sector }) => sector));
	}

	/** Finds the causes of the provers' own skips. */
	async after(challenge: Challenge, proven: readonly ComputePartition[]): Promise<void> {
		const skipped = Bitfield.of(proven.flatMap((partition) => partition.skipped));
		if (skipped.size === 0) return;
		await this.#check(challenge, {
			select: ({ live }) => live.intersect(skipped),
			progress: () => undefined,
		});
	}

	get error(): string | null {
		return this.#unprovable.length === 0 ? null : `no sector of partition ${this.#unprovable.join(', ')} can be proven`;
	}

	/** Adds the excluded sectors to the announced partitions, as skipped. */
	merge(announced: readonly ComputePartition[]): readonly ComputePartition[] {
		const blank = { sectors: 0, phase: 'skipped', holder: null, permille: 0, stepMs: {}, skipped: [], proof: null };
		return [...announced, ...this.#unprovable.map((partition) => ({ partition, ...blank }))]
			.sort((a, b) => a.partition - b.partition)
			.map((row) => {
				const excluded = this.#excluded.get(row.partition)?.map(({ sector }) => sector) ?? [];
				return {
					...row,
					sectors: row.sectors + excluded.length,
					skipped: [...Bitfield.of([...row.skipped, ...excluded])],
				};
			});
	}

	async #check(
		{ miner, deadline, randomness }: Challenge,
		options: Pick<DeadlineCheck, 'select' | 'progress'>,
	): Promise<readonly CheckedSector[]> {
		const { sectors } = await this.#checkDeadline({
			miner,
			deadline,
			randomness,
			signal: this.abort.signal,
			...options,
		});
		this.badSectors = [...this.badSectors, ...sectors.filter(({ problems }) => problems.length > 0)];
		return sectors;
	}
}
