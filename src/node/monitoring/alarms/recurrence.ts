/**
 * Makes one incident of a fault that keeps returning, so that it does not send a page and a resolve each time.
 *
 * Invariant: a report counts as a return only if there was evidence that the fault had ended. An alarm that vanishes
 * while its reporter restarts has not returned. Nor does an outage count that the operator has announced with a mute.
 *
 * Example: a mount fails for two minutes in every ten.
 *
 *     first failure     an ordinary incident, which is resolved
 *     second failure    `returns` is 1, and `hasReturned` now holds back the resolve
 *     third failure     it is flapping, so it stays listed between failures, as a warning with `isPaused`
 *     30 min without    it is forgotten, and can be resolved
 */
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { limits } from '../../../domain/limits.ts';
import { coarseDuration } from '../../../text/format.ts';
import type { Delays } from './delays.ts';
import { endingOf } from './faults.ts';
import type { Incident } from './incident.ts';

interface Seen {
	/** Its last report, with the number of returns. */
	readonly incident: Incident;
	/** When it was first and last reported, over all its returns. */
	readonly firstMs: number;
	readonly lastMs: number;
	/** The last time at which there was no evidence of its end. */
	lastUnconfirmedMs: number;
	/**
	 * True once that evidence has lasted for `settleMs`, so that the next report is a return. It must last because a
	 * check's result can arrive just before the alarm that it raises.
	 */
	isOver: boolean;
}

const isFlapping = ({ returns = 0 }: Incident): boolean => returns + 1 >= limits.flappingTimes;
/** Only lasting faults can flap. The other incidents belong to one deadline, or outlast their cause anyway. */
const canReturn = (one: Incident): boolean => endingOf(one) === 'repair' || one.component === 'sectors';

function asPaused(incident: Incident, collectMs: number): Incident {
	const fix = 'Unless you caused these outages, look for their cause in the logs of that machine.';
	return {
		...incident,
		isPaused: true,
		severity: 'warning',
		fix,
		fleetFix: fix,
		detail: `It works now, and the alarm ends after ${coarseDuration(collectMs)} without a return. ${incident.detail}`,
	};
}

export class Recurrence {
	/** By id: the incidents that are open, or were within the last `collectMs`. */
	readonly #seen = new Map<string, Seen>();

	/** Counts each incident's returns. One that flaps stays listed until it has been gone for `collectMs`. */
	update(
		incidents: readonly Incident[],
		now: number,
		{ settleMs, collectMs }: Delays,
		hasEnded: (incident: Incident) => boolean,
	): Incident[] {
		const listed = new Map(incidents.map((one) => [one.id, canReturn(one) ? this.#recordReport(one, now) : one]));
		// Follow the incidents that are no longer reported: forget each one, or keep it listed if it flaps.
		for (const [id, seen] of this.#seen) {
			const { incident, firstMs, lastMs } = seen;
			if (listed.has(id)) continue;
			if (!seen.isOver && !hasEnded(incident)) seen.lastUnconfirmedMs = now;
			seen.isOver = now - seen.lastUnconfirmedMs >= settleMs;
			const hasStayedAway = now - lastMs >= collectMs;
			const wasTooBriefToSend = lastMs - firstMs < settleMs;
			if (hasStayedAway || wasTooBriefToSend) this.#seen.delete(id);
			else if (isFlapping(incident)) listed.set(id, seen.isOver ? asPaused(incident, collectMs) : incident);
		}
		return [...listed.values()];
	}

	/** Forgets the muted incidents. One that was flapping before its mute stays, because the mute is meant for its returns. */
	excuse(muted: readonly Incident[]): void {
		for (const { id } of muted.filter((one) => !isFlapping(one))) this.#seen.delete(id);
	}

	/** True for an incident that has returned, until it has stayed away for `collectMs`. */
	hasReturned(id: string): boolean {
		return Boolean(this.#seen.get(id)?.incident.returns);
	}

	#recordReport(reported: Incident, now: number): Incident {
		const seen = this.#seen.get(reported.id);
		const returns = (seen?.incident.returns ?? 0) + Number(seen?.isOver ?? false);
		const incident = returns === 0 ? reported : { ...reported, returns };
		if (returns > 0) incident.detail = `This keeps returning (${returns + 1} times so far). ${reported.detail}`;
		if (seen !== undefined && isFlapping(incident)) incident.sinceWallMs = seen.incident.sinceWallMs;
		const next = { incident, firstMs: seen?.firstMs ?? now, lastMs: now, lastUnconfirmedMs: now, isOver: false };
		setBounded(this.#seen, incident.id, next, 2 * limits.incidents);
		return incident;
	}
}
