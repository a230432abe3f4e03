/**
 * Applies peers' heartbeat records. Each record replaces the previous one entirely, so the next record repairs a lost
 * one.
 *
 * Records arrive all the time, and most only show that their author is still alive. Running the rules for each would
 * waste CPU, so `onRecord` wakes them only if `isUnchanged` finds a difference that matters to this node.
 */

import type { Lease } from '../../codec/mesh/lease.ts';
import { estimateKey, type NodeRecord, type ProofEstimate } from '../../codec/mesh/record.ts';
import { indexLeases, retryObjectedHolders } from '../leases/index.ts';
import {
	hasQuietRoles,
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
import { ignore, isSameList, type StatementOf, wakeAtNextTick, wakeSync } from '../runtime/index.ts';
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
	const hasResultWeLack = onAdvertisedResults(state, before?.have ?? [], body.have);
	if (hasResultWeLack && peer.connected) state.sync.wanted.set(from, null);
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
	before: NodeRecord,
	after: NodeRecord,
): boolean {
	const hasSameStatus =
		before.health === after.health &&
		before.chain === after.chain &&
		before.synced === after.synced &&
		before.keys === after.keys &&
		before.rosterHash === after.rosterHash &&
		after.objections.length + after.suspects.length === 0;
	// The other fields describe a prover's work, on which a member that only stores sectors need not act at once.
	if (!hasSameStatus || hasQuietRoles(state, state.config.self)) return hasSameStatus;
	if (before.slots !== after.slots || before.idle !== after.idle) return false;
	if (!isSameList(before.estimates, after.estimates, isSameEstimate)) return false;
	if (!isSameList(before.ended, after.ended, (x, y) => x.work === y.work && x.reason === y.reason)) return false;
	// `have` acknowledges results, and `submissions` acknowledges messages. Only their authors wait for that.
	if (selfHasRole(state, 'prover') && !isSameHave(before.have, after.have)) return false;
	if (hasSigned(state) && !isSameList(before.submissions, after.submissions, (x, y) => x === y)) return false;
	return areRenewed(state, peer, before.leases, after.leases);
}

function isSameEstimate(a: ProofEstimate, b: ProofEstimate): boolean {
	return estimateKey(a) === estimateKey(b) && a.p95Ms === b.p95Ms && a.p99Ms === b.p99Ms;
}

/** True if a live peer merely renewed its leases. Nodes without the prover role ignore lease changes. */
function areRenewed(
	state: Uses<'roster' | 'liveness' | 'jobs'>,
	peer: Peer,
	before: readonly Lease[],
	after: readonly Lease[],
): boolean {
	if (before.length + after.length === 0 || !selfHasRole(state, 'prover')) return true;
	// If this node works on the same partition, even the peer's progress matters, because it decides who yields.
	const isRenewal = (x: Lease, y: Lease): boolean =>
		x.work === y.work && x.term === y.term && x.phase === y.phase && x.backup === y.backup && !state.jobs.has(x.work);
	return isSameList(before, after, isRenewal) && isClearlyAlive(state, peer);
}

export function isSameHave(a: NodeRecord['have'], b: NodeRecord['have']): boolean {
	return isSameList(a, b, (x, y) => x === y || (x.key === y.key && x.partitions.equals(y.partitions)));
}
