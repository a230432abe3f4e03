/**
 * Finds the times in which `maintenance` can allow a part, such as a prover, to be away. Each deadline that needs the
 * part gives a choice (needs.ts): leave after its `doneEpoch`, or be back by its `lastEpoch`.
 *
 * So a gap begins now, or when a deadline is done. It ends at the earliest last epoch of the deadlines that are not
 * done by then. Gaps may overlap.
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
	const needsByDoneEpoch = Map.groupBy(needs, ({ doneEpoch }) => doneEpoch);
	const gaps: Gap[] = [];
	// The loop visits the latest start first, and collects the needs that are not yet done at `start`. Of those,
	// `endedBy` has the earliest last epoch. From `busyEpoch` on, one of them forbids even a short absence.
	let endedBy: Need | undefined;
	let busyEpoch = Infinity;
	for (const start of [epoch, ...needsByDoneEpoch.keys()].sort((a, b) => b - a)) {
		const end = endedBy?.lastEpoch ?? Infinity;
		if (start < end && start < busyEpoch) gaps.push({ start, end, endedBy });
		for (const need of needsByDoneEpoch.get(start) ?? []) {
			if (endedBy === undefined || need.lastEpoch <= endedBy.lastEpoch) endedBy = need;
			busyEpoch = Math.min(busyEpoch, need.busyEpoch);
		}
	}
	return gaps.reverse();
}
