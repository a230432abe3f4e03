/** Counts failed requests to a sector holder, and when to retry. */

import { Bitfield } from '../../domain/bitfield.ts';
import type { NodeId } from '../../domain/ids.ts';
import { longEpochMs, type Runtime, type SortedMap } from '../runtime/index.ts';

/** Retry delay after an inconclusive failure. A sector that the holder failed to read is retried after an epoch. */
export const GATHER_RETRY_MS = 2_000;

export interface FailedAttempts {
	/** Sectors that the holder failed to deliver at least once, and at least twice. */
	once: Bitfield;
	twice: Bitfield;
	failedAt: number;
	retryAt: number;
	/** The last failure says nothing about the sectors: the stream broke, or the holder could not tell yet. */
	inconclusive: boolean;
}

export function noteFailedAttempt(
	state: Runtime,
	attempts: SortedMap<NodeId, FailedAttempts>,
	peer: NodeId,
	sectors: Bitfield,
	inconclusive: boolean,
): void {
	const before = attempts.get(peer);
	const once = before?.once ?? Bitfield.empty;
	attempts.set(peer, {
		once: once.union(sectors),
		twice: (before?.twice ?? Bitfield.empty).union(once.intersect(sectors)),
		failedAt: state.now,
		retryAt: state.now + (inconclusive ? GATHER_RETRY_MS : longEpochMs(state.clock)),
		inconclusive,
	});
}
