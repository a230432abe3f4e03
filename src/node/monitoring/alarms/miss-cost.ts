/**
 * Adds to an alarm what its partition costs if it has no proof.
 *
 * Invariant: a sector is counted once. If none of a partition's sectors was readable, other alarms already count them,
 * and its miss is only a warning.
 *
 * Example: a partition has 4 sectors of 32 GiB. Until the close, its `deadline-at-risk` gets a count of 4. Afterwards
 * `sectors-faulty` counts them, and `deadline-missed` gets 128 GiB of power.
 */
import type { CoreReader } from '../../../core/reader.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { ALARMS, type Alarm, alarmOf } from '../../../domain/monitoring/alarms.ts';
import type { MinerSummary } from '../observations/sectors/api.ts';

/** The facts that make a warning of a late or missed partition without a readable sector. */
export const UNREADABLE_PARTITION = { component: 'proof', severity: 'warning' } as const;

export class MissCost {
	readonly #core: Pick<CoreReader, 'epoch' | 'partition'>;
	readonly #summaries: () => readonly MinerSummary[];
	/** Whether each missed partition was unreadable when its miss was first seen. A later repair does not change that. */
	readonly #wasUnreadable = new Map<string, boolean>();

	constructor(core: Pick<CoreReader, 'epoch' | 'partition'>, summaries: () => readonly MinerSummary[]) {
		this.#core = core;
		this.#summaries = summaries;
	}

	/** True if no sector of the partition has a usable copy. */
	isUnreadable({ miner, deadline = -1, partition = -1 }: Alarm['facts']): boolean {
		return this.#summaryOf(miner)?.deadlines[deadline]?.unreadablePartitions?.includes(partition) === true;
	}

	/** Adds the power to an alarm about a partition, and the number of sectors to one that warns of a miss. */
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
			...(wasUnreadable && UNREADABLE_PARTITION),
		});
	}

	/** Adds the count only until the close. After it, `sectors-faulty` counts the same sectors. */
	#withSectors(alarm: Alarm): Alarm {
		const { code, subject, facts } = alarm;
		const { component } = ALARMS[code];
		const item = this.#core.partition(subject as WorkId)?.item;
		const isWhole = component === 'deadline' || component === 'message';
		if (!isWhole && component !== 'proof') return alarm;
		// A proof that skips sectors costs only those.
		const sectors = 'skipped' in facts ? facts.skipped : (facts.count ?? item?.sectorCount);
		const { sectorSize } = this.#summaryOf(facts.miner) ?? {};
		return alarmOf(code, subject, {
			...facts,
			...(sectors && sectorSize && { powerBytes: sectors * sectorSize }),
			...(isWhole && item && this.#core.epoch() < item.close && { count: item.sectorCount }),
		});
	}

	#summaryOf(address: string | undefined): MinerSummary | undefined {
		return this.#summaries().find(({ miner }) => miner === address);
	}
}
