/**
 * Tells a new loss from a recovery that this node has not seen yet. Chain nodes read the deadlines in turn, so one can
 * see a declaration, and lower a shared record of faulty sectors, many epochs before another.
 *
 * Invariant: a rise in this node's own reading never waits. A node may also have missed both a recovery and its
 * failure, so any other reading waits only until the record is `collectMs` old. That is enough to read every deadline.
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
		for (const [miner, faults] of readings) {
			const record = records.get(miner);
			if (record === undefined) continue;
			if (unrecoveredIn(faults) > record.sectors) {
				const before = this.#accepted.get(miner);
				if (before === undefined || hasRisen(before, faults)) continue;
				if (nowWallMs - record.changedWallMs >= collectMs) continue;
				lagging.add(miner);
			}
			accepted.set(miner, faults);
		}
		this.#accepted = accepted;
		return lagging;
	}
}
