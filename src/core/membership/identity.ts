/**
 * This node's identity and lifecycle. Its statements carry an (incarnation, sequence) pair that strictly increases,
 * even across crashes, because sequence numbers are reserved on disk in blocks before they are used.
 */

import type { Envelope, EnvelopeBody } from '../../codec/mesh/envelope.ts';
import {
	currentEpoch,
	emit,
	isReached,
	keys,
	markRecordChanged,
	put,
	raiseAlarm,
	wakeAtNextTick,
	writeNumbers,
} from '../runtime/index.ts';
import type { Uses } from './state.ts';

/** Sequence numbers reserved per synced write: 50 minutes of renewals. */
const SEQUENCE_BLOCK = 1_000;
/** How long a starting node waits for its first sync before it claims anyway. */
export const FIRST_SYNC_MS = 5_000;

/** Orders the statements of one author. */
export interface Version {
	readonly incarnation: number;
	readonly sequence: number;
}

export function isNewer(a: Version, b: Version): boolean {
	return a.incarnation !== b.incarnation ? a.incarnation > b.incarnation : a.sequence > b.sequence;
}

/** Wraps the body in a new envelope, gossips it and returns the envelope. */
export function publish<B extends EnvelopeBody>(state: Uses<'identity'>, body: B): Envelope & B {
	const { identity, config } = state;
	if (identity.sequence >= identity.reserved) {
		identity.reserved = identity.sequence + SEQUENCE_BLOCK;
		put(state, keys.sequence, writeNumbers([identity.reserved]));
	}
	const envelope = {
		network: config.network,
		from: config.self,
		incarnation: identity.incarnation,
		sequence: identity.sequence++,
		epoch: currentEpoch(state.clock, state.now),
		...body,
	} as Envelope & B;
	emit(state, { type: 'publish', envelope });
	return envelope;
}

/** Persists the incarnation in the same batch as its first statements. */
export function beginIncarnation(state: Uses<'identity'>): void {
	state.identity.started = true;
	put(state, keys.incarnation, writeNumbers([state.identity.incarnation]));
}

export function beginShutdown(state: Uses<'identity'>): void {
	state.identity.stopping = true;
	state.dirty = true;
}

/**
 * Checks a statement signed with this node's key. A version not yet issued here means that another process uses the
 * key.
 */
export function detectClone(state: Uses<'identity' | 'catchUp'>, envelope: Envelope): void {
	const { identity, catchUp } = state;
	// `identity` holds the version that this node will use next.
	const wasIssuedHere = isNewer(identity, envelope);
	if (wasIssuedHere || identity.cloned) return;
	if (catchUp.completed === 0) {
		// A node with a lost or rolled-back store meets statements of its previous run during the first sync. Continue
		// after them.
		identity.incarnation = envelope.incarnation + 1;
		beginIncarnation(state);
		markRecordChanged(state);
		return;
	}
	identity.cloned = true;
	raiseAlarm(state, 'key-cloned', state.config.self, {
		incarnation: envelope.incarnation,
		sequence: envelope.sequence,
	});
}

/**
 * True once this node has caught up since it started or resumed: a sync completed, the wait for one timed out, or there
 * are no other members.
 */
export function isSynced(state: Uses<'roster' | 'catchUp'>): boolean {
	const { config, roster, catchUp } = state;
	if (catchUp.completed > catchUp.outdated || roster.roster.peers.every(({ id }) => id === config.self)) return true;
	return isReached(state, catchUp.startedAt + FIRST_SYNC_MS);
}

/** Makes `isSynced` wait for a new sync. */
export function beginCatchUp(state: Uses<'catchUp'>): void {
	state.catchUp.outdated = state.catchUp.completed;
	state.catchUp.startedAt = state.now;
}

export function noteSyncCompleted(state: Uses<'catchUp'>): void {
	const wasSynced = state.catchUp.completed > state.catchUp.outdated;
	state.catchUp.completed++;
	if (wasSynced) return;
	// The first sync unblocks claiming and signing.
	state.dirty = true;
	wakeAtNextTick(state);
}
