/**
 * Applies peers' heartbeat records. Each record replaces the previous one entirely, so the next record repairs a lost
 * one.
 */

import type { Lease } from '../../codec/mesh/lease.ts';
import { estimateKey, type NodeRecord } from '../../codec/mesh/record.ts';
import { indexLeases, retryObjectedHolders } from '../leases/index.ts';
import {
	isClearlyAlive,
	isNewer,
	isOtherRoster,
	type Peer,
	peerOf,
	scheduleProbe,
	selfHasRole,
	updatePeer,
} from '../membership/index.ts';
import { applyObjections, onAdvertisedResults } from '../proofs/index.ts';
import { ignore, type StatementOf, wakeAtNextTick, wakeSync } from '../runtime/index.ts';
import { hasSigned } from '../submission/index.ts';
import type { SyncContext, Uses } from './state.ts';

/** `ageMs` is how long the relay had held the record. */
export function onRecord(state: SyncContext, statement: StatementOf<'rec'>, ageMs: number): void {
	const { envelope } = statement;
	const peer = peerOf(state, envelope.from);
	if (peer.record !== null && !isNewer(envelope, peer.record.envelope)) {
		ignore(state, 'stale-record');
		return;
	}
	const { from, body } = envelope;
	const before = peer.record?.envelope.body;
	const hasChanged = before === undefined || !isUnchanged(state, peer, before, body);
	if (hasChanged) wakeAtNextTick(state);
	indexLeases(state, from, statement);
	updatePeer(state, peer, statement, ageMs);
	if (!hasChanged) scheduleProbe(state, peer);
	// An acknowledged message may allow this node to sign the next one.
	if (body.submissions[0] !== before?.submissions[0] && hasSigned(state)) state.dirty = true;
	retryObjectedHolders(state, applyObjections(state, from, body.objections));
	if (onAdvertisedResults(state, before?.have ?? [], body.have) && peer.connected) state.sync.wanted.set(from, null);
	// The removal of a member or a key must not wait for the periodic sync.
	if (peer.connected && body.rosterHash !== before?.rosterHash && isOtherRoster(state, body.rosterHash)) {
		state.sync.wanted.set(from, null);
		wakeSync(state);
	}
}

/** True if the record changes nothing that a rule depends on, which is the usual case. */
function isUnchanged(
	state: Uses<'roster' | 'liveness' | 'senders' | 'jobs'>,
	peer: Peer,
	a: NodeRecord,
	b: NodeRecord,
): boolean {
	const same =
		a.slots === b.slots &&
		a.idle === b.idle &&
		a.health === b.health &&
		a.chain === b.chain &&
		a.synced === b.synced &&
		a.keys === b.keys &&
		a.rosterHash === b.rosterHash &&
		b.objections.length + b.suspects.length === 0;
	return (
		same &&
		isEqual(
			a.estimates,
			b.estimates,
			(x, y) => estimateKey(x) === estimateKey(y) && x.p95Ms === y.p95Ms && x.p99Ms === y.p99Ms,
		) &&
		isEqual(a.ended, b.ended, (x, y) => x.work === y.work && x.reason === y.reason) &&
		// Only a prover waits for its results to be acknowledged.
		(!selfHasRole(state, 'prover') || isSameHave(a.have, b.have)) &&
		(!hasSigned(state) || isEqual(a.submissions, b.submissions, (x, y) => x === y)) &&
		areRenewed(state, peer, a.leases, b.leases)
	);
}

/** True if a live peer merely renewed its leases. Nodes without the prover role ignore lease changes. */
function areRenewed(
	state: Uses<'roster' | 'liveness' | 'jobs'>,
	peer: Peer,
	a: readonly Lease[],
	b: readonly Lease[],
): boolean {
	if (a.length + b.length === 0 || !selfHasRole(state, 'prover')) return true;
	const areSame = isEqual(
		a,
		b,
		(x, y) =>
			x.work === y.work && x.term === y.term && x.phase === y.phase && x.backup === y.backup && !state.jobs.has(x.work),
	);
	return areSame && isClearlyAlive(state, peer);
}

function isEqual<T>(a: readonly T[], b: readonly T[], same: (x: T, y: T) => boolean): boolean {
	return a === b || (a.length === b.length && a.every((x, i) => same(x, b[i] as T)));
}

export function isSameHave(a: NodeRecord['have'], b: NodeRecord['have']): boolean {
	return isEqual(a, b, (x, y) => x === y || (x.key === y.key && x.partitions.equals(y.partitions)));
}
