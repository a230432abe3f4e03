/** Decides when a draining node can stop. */
import { isClosed } from '../../../core/deadlines/index.ts';
import { connectedPeers } from '../../../core/membership/index.ts';
import type { State } from '../../../core/poster.ts';
import { bestResult, replicasOf } from '../../../core/proofs/index.ts';
import { inspect } from '../../../core/runtime/index.ts';
import { limits } from '../../../domain/limits.ts';

/** Returns a check to poll. It is true once the last proof has ended and a peer has stored it, or had time to. */
export function watchDrain(state: State): (now: number) => boolean {
	let idleSince: number | undefined;
	let handedOverAt: number | undefined;
	return (now) => {
		if (!state.slots.draining || state.jobs.size > 0) return false;
		idleSince ??= now;
		if (now - idleSince >= limits.drainHandoverMs || !inspect(state, now, () => holdsOnlyCopy(state)))
			handedOverAt ??= now;
		// Peers fetch the last proof's step times at their next poll.
		return handedOverAt !== undefined && now - handedOverAt >= 2 * limits.operationsPollMs;
	};
}

function holdsOnlyCopy(state: State): boolean {
	if (connectedPeers(state).length === 0) return false;
	return state.partitions.values().some((partition) => {
		const isOwn = bestResult(state, partition)?.statement.envelope.from === state.config.self;
		return isOwn && !partition.posted && !isClosed(state, partition) && replicasOf(state, partition).length < 2;
	});
}
