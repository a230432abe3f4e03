/** Makes one incident of a fault that keeps returning, such as a flapping mount. */
import { setBounded } from '../../../domain/bounded-map.ts';
import { limits } from '../../../domain/limits.ts';
import { coarseDuration } from '../../../text/format.ts';
import type { Delays } from './delays.ts';
import { endingOf } from './faults.ts';
import type { Incident } from './incident.ts';

interface Seen {
	readonly incident: Incident;
	readonly firstMs: number;
	readonly lastMs: number;
	/** The last time without evidence that it has ended. A check's result can arrive just before its alarm. */
	doubtedMs: number;
	/** That evidence has lasted, so its next report is a return. */
	isOver: boolean;
}

const isFlapping = ({ returns = 0 }: Incident): boolean => returns + 1 >= limits.flappingTimes;
/** The other incidents belong to one deadline, or outlast their cause anyway. */
const canReturn = (one: Incident): boolean => endingOf(one) === 'repair' || one.component === 'sectors';

function inPause(incident: Incident, collectMs: number): Incident {
	return {
		...incident,
		isPaused: true,
		detail: `It works now, and the alarm ends after ${coarseDuration(collectMs)} without a return. ${incident.detail}`,
	};
}

export class Recurrence {
	readonly #seen = new Map<string, Seen>();

	/** Counts each incident's returns. One that flaps stays listed until it has been gone for `collectMs`. */
	update(
		incidents: readonly Incident[],
		now: number,
		{ settleMs, collectMs }: Delays,
		hasEnded: (incident: Incident) => boolean,
	): Incident[] {
		const listed = new Map(incidents.map((one) => [one.id, canReturn(one) ? this.#note(one, now) : one]));
		for (const [id, seen] of this.#seen) {
			const { incident, firstMs, lastMs } = seen;
			if (listed.has(id)) continue;
			if (!seen.isOver && !hasEnded(incident)) seen.doubtedMs = now;
			seen.isOver = now - seen.doubtedMs >= settleMs;
			if (now - lastMs >= collectMs || lastMs - firstMs < settleMs) this.#seen.delete(id);
			else if (isFlapping(incident)) listed.set(id, seen.isOver ? inPause(incident, collectMs) : incident);
		}
		return [...listed.values()];
	}

	/** True for an incident that has returned, until it has stayed away for `collectMs`. */
	hasReturned(id: string): boolean {
		return Boolean(this.#seen.get(id)?.incident.returns);
	}

	#note(reported: Incident, now: number): Incident {
		const seen = this.#seen.get(reported.id);
		const returns = (seen?.incident.returns ?? 0) + Number(seen?.isOver ?? false);
		const incident = returns === 0 ? reported : { ...reported, returns };
		if (returns > 0) incident.detail = `This keeps returning (${returns + 1} times so far). ${reported.detail}`;
		if (seen !== undefined && isFlapping(incident)) incident.sinceWallMs = seen.incident.sinceWallMs;
		const next = { incident, firstMs: seen?.firstMs ?? now, lastMs: now, doubtedMs: now, isOver: false };
		setBounded(this.#seen, incident.id, next, 2 * limits.incidents);
		return incident;
	}
}
