/**
 * Finds the times in which a part can be away, from the deadlines' needs. A gap begins now, or when a deadline is done
 * with the part. It ends at the earliest last epoch of the deadlines that are not done by then. So gaps may overlap.
 *
 * Example: it is epoch 0. One deadline is done at 10 and has its last epoch at 60, and another has 40 and 90. The gaps
 * are 0 to 60, 10 to 90, and from 40 on.
 */
import type { Need } from './needs.ts';

export interface Gap {
	readonly start: number;
	/** Infinity if none of the needs is left. */
	readonly end: number;
	readonly endedBy: Need | undefined;
}

/** Ordered by start. */
export function gapsBetween(epoch: number, needs: readonly Need[]): readonly Gap[] {
	const byDone = Map.groupBy(needs, ({ doneEpoch }) => doneEpoch);
	const gaps: Gap[] = [];
	// We go back in time. These two describe the needs that are not yet done at `start`.
	let endedBy: Need | undefined;
	let busyEpoch = Infinity;
	for (const start of [epoch, ...byDone.keys()].sort((a, b) => b - a)) {
		const end = endedBy?.lastEpoch ?? Infinity;
		if (start < end && start < busyEpoch) gaps.push({ start, end, endedBy });
		for (const need of byDone.get(start) ?? []) {
			if (endedBy === undefined || need.lastEpoch <= endedBy.lastEpoch) endedBy = need;
			busyEpoch = Math.min(busyEpoch, need.busyEpoch);
		}
	}
	return gaps.reverse();
}
