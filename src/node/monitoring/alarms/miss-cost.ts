/** Says what a partition without a proof costs. */
import type { CoreReader } from '../../../core/reader.ts';
import { type Alarm, alarmOf } from '../../../domain/alarms.ts';
import { setBounded } from '../../../domain/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { MinerSummary } from '../observations/sectors/api.ts';

/** A partition without a readable sector adds no harm to the alarms that count those sectors. */
export const ONLY_LOST_SECTORS = { component: 'proof', severity: 'warning' } as const;

export class MissCost {
	readonly #core: Pick<CoreReader, 'partition'>;
	readonly #summaries: () => readonly MinerSummary[];
	/** By missed partition. A later repair or loss does not change what the miss has cost. */
	readonly #wasUnreadable = new Map<string, boolean>();

	constructor(core: Pick<CoreReader, 'partition'>, summaries: () => readonly MinerSummary[]) {
		this.#core = core;
		this.#summaries = summaries;
	}

	isUnreadable({ miner, deadline = -1, partition = -1 }: Alarm['facts']): boolean {
		return this.#summaryOf(miner)?.deadlines[deadline]?.unreadablePartitions?.includes(partition) === true;
	}

	/** Returns any other alarm than a miss as it is. */
	addTo(alarm: Alarm): Alarm {
		if (alarm.code !== 'deadline-missed') return alarm;
		const { code, subject, facts } = alarm;
		const summary = this.#summaryOf(facts.miner);
		if (summary === undefined) return alarm;
		const wasUnreadable = this.#wasUnreadable.get(subject) ?? this.isUnreadable(facts);
		setBounded(this.#wasUnreadable, subject, wasUnreadable, limits.works);
		const sectors = facts.count ?? this.#core.partition(subject as WorkId)?.item.sectorCount;
		return alarmOf(code, subject, {
			...facts,
			...(sectors && { powerBytes: sectors * summary.sectorSize }),
			...(wasUnreadable && ONLY_LOST_SECTORS),
		});
	}

	#summaryOf(address: string | undefined): MinerSummary | undefined {
		return this.#summaries().find(({ miner }) => miner === address);
	}
}
