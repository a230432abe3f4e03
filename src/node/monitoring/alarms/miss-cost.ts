/** Says what a partition without a proof costs. */
import type { CoreReader } from '../../../core/reader.ts';
import { ALARMS, type Alarm, alarmOf } from '../../../domain/alarms.ts';
import { setBounded } from '../../../domain/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { MinerSummary } from '../observations/sectors/api.ts';

/** A partition without a readable sector adds no harm to the alarms that count those sectors. */
export const ONLY_LOST_SECTORS = { component: 'proof', severity: 'warning' } as const;

export class MissCost {
	readonly #core: Pick<CoreReader, 'epoch' | 'partition'>;
	readonly #summaries: () => readonly MinerSummary[];
	/** By missed partition. A later repair or loss does not change what the miss has cost. */
	readonly #wasUnreadable = new Map<string, boolean>();

	constructor(core: Pick<CoreReader, 'epoch' | 'partition'>, summaries: () => readonly MinerSummary[]) {
		this.#core = core;
		this.#summaries = summaries;
	}

	isUnreadable({ miner, deadline = -1, partition = -1 }: Alarm['facts']): boolean {
		return this.#summaryOf(miner)?.deadlines[deadline]?.unreadablePartitions?.includes(partition) === true;
	}

	/** Adds the power to a miss, and the number of sectors to an alarm that warns of one. */
	addTo(alarm: Alarm): Alarm {
		if (alarm.code !== 'deadline-missed') return this.#withSectors(alarm);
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

	/** After the close the sectors are faulty, and must not be counted twice. */
	#withSectors(alarm: Alarm): Alarm {
		const { code, subject, facts } = alarm;
		const { component } = ALARMS[code];
		if (component !== 'deadline' && component !== 'message') return alarm;
		const item = this.#core.partition(subject as WorkId)?.item;
		if (item === undefined || this.#core.epoch() >= item.close) return alarm;
		return alarmOf(code, subject, { ...facts, count: item.sectorCount });
	}

	#summaryOf(address: string | undefined): MinerSummary | undefined {
		return this.#summaries().find(({ miner }) => miner === address);
	}
}
