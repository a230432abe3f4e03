/** Collects the effects, store writes and decisions of the current step. */

import type { NodeId, WorkId } from '../../domain/ids.ts';
import type { DecisionName, Effect } from '../api.ts';
import type { Runtime } from './state.ts';

type Facts = Readonly<Record<string, string | number>>;

export function emit(state: Runtime, effect: Effect): void {
	state.out.after.push(effect);
}

/** All replicated data is also stored, so any write invalidates the cached digests. */
export function put(state: Runtime, key: string, value: Uint8Array): void {
	state.digestRevision++;
	state.out.persist.push({ type: 'put', key, value });
}

export function del(state: Runtime, key: string): void {
	state.digestRevision++;
	state.out.persist.push({ type: 'del', key });
}

export function logDecision(
	state: Runtime,
	name: DecisionName,
	reason: string,
	about: { readonly work?: WorkId; readonly peer?: NodeId; readonly facts?: Facts } = {},
): void {
	state.counters.set(name, (state.counters.get(name) ?? 0) + 1);
	emit(state, { type: 'decision', decision: { name, reason, ...about } });
}

/** Counts an ignored statement, so that none is dropped silently. */
export function ignore(state: Runtime, code: string): void {
	state.ignored.set(code, (state.ignored.get(code) ?? 0) + 1);
}

/** Publishes this node's heartbeat record as soon as the rate limit allows. */
export function markRecordChanged(state: Runtime): void {
	state.recordChanged = true;
}
