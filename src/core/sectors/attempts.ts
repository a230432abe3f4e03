/** Counts failed requests to a sector holder, and when to retry. */

import { Bitfield } from '../../domain/bitfield.ts';
import type { NodeId } from '../../domain/ids.ts';
import { longEpochMs, type Runtime, type SortedMap } from '../runtime/index.ts';

/** Retry delay after a broken stream. A sector that the holder failed to read is retried after an epoch. */
export const GATHER_RETRY_MS = 2_000;

export interface FailedAttempts {
	/** Sectors that the holder failed to deliver at least once, and at least twice. */
	once: Bitfield;
	twice: Bitfield;
	retryAt: number;
	/** The last failure was a broken stream, which says nothing about the sectors. */
	broken: boolean;
	/** The holder last answered that it cannot tell yet, as it does while a read is still running. */
	unavailable: boolean;
}

export function noteFailedAttempt(
	state: Runtime,
	attempts: SortedMap<NodeId, FailedAttempts>,
	peer: NodeId,
	sectors: Bitfield,
	broken: boolean,
	unavailable = false,
): void {
	const before = attempts.get(peer);
	const once = before?.once ?? Bitfield.empty;
	attempts.set(peer, {
		once: once.union(sectors),
		twice: (before?.twice ?? Bitfield.empty).union(once.intersect(sectors)),
		retryAt: state.now + (broken ? GATHER_RETRY_MS : longEpochMs(state.clock)),
		broken,
		unavailable,
	});
}
