/**
 * The members share records of how many sectors of a miner are faulty (announced-losses.ts, known-losses.ts). If this
 * node reads a higher number from the chain, that is usually a new loss. But chain nodes read the deadlines in turn, so
 * another may have seen a recovery first, and lowered the record. This node's reading then lags, and must not page.
 *
 * Invariant: a reading that has risen never counts as lagging. Any other counts so only until the record is `collectMs`
 * old. By then this node has read every deadline, so it must have missed both a recovery and its failure.
 *
 * Example: the record has 6 faulty sectors, and another node lowers it to 4.
 *
 *     this node still reads 6    it lags
 *     it reads 7                 a new loss
 *     it reads 4, and then 6     a new loss
 */
import type { Delays } from '../alarms/delays.ts';
import type { Incident } from '../alarms/incident.ts';
import { unrecoveredIn } from './harm.ts';

interface SharedRecord {
	readonly sectors: number;
	readonly changedWallMs: number;
}

function hasRisen(before: Incident, now: Incident): boolean {
	return unrecoveredIn(now) > unrecoveredIn(before) || (now.count ?? 0) > (before.count ?? 0);
}

export class FaultReadings {
	/** By miner: this node's last reading, unless it showed a new loss. */
	#accepted: ReadonlyMap<string, Incident> = new Map();

	/** Takes this node's readings and the shared records, both by miner. Returns the miners whose reading lags. */
	update(
		readings: ReadonlyMap<string, Incident>,
		records: ReadonlyMap<string, SharedRecord>,
		{ collectMs }: Delays,
		nowWallMs: number,
	): ReadonlySet<string> {
		const accepted = new Map<string, Incident>();
		const lagging = new Set<string>();
		for (const [miner, faulty] of readings) {
			const record = records.get(miner);
			if (record === undefined) continue;
			const before = this.#accepted.get(miner);
			const isRecordRecent = nowWallMs - record.changedWallMs < collectMs;
			const mayLag = isRecordRecent && before !== undefined && !hasRisen(before, faulty);
			const exceedsRecord = unrecoveredIn(faulty) > record.sectors;
			// A new loss is not remembered, or it would pass as lagging at the next update.
			if (exceedsRecord && !mayLag) continue;
			if (exceedsRecord) lagging.add(miner);
			accepted.set(miner, faulty);
		}
		this.#accepted = accepted;
		return lagging;
	}
}
