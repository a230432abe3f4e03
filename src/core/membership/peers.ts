/** What this node knows about each peer: its latest heartbeat record and its reputation. */

import type { NodeRecord } from '../../codec/mesh/record.ts';
import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import {
	clearAlarm,
	currentEpoch,
	isReached,
	keys,
	put,
	type Runtime,
	raiseAlarm,
	type StatementOf,
	writeNumbers,
} from '../runtime/index.ts';
import { isPeerPresent, onSuspicion } from './failure-detector.ts';
import { answerRollCall, noteSignOfLife, startRollCall } from './roll-call.ts';
import { isOtherRoster } from './roster.ts';
import { type Peer, peerOf, type Uses } from './state.ts';

/** A running member that has another roster for this long is in conflict. It allows for a few sync rounds. */
export const ROSTER_SPREAD_MS = 120_000;

/** Stores a newer record, which also shows that the peer was alive `ageMs` ago. */
export function updatePeer(
	state: Uses<'roster' | 'peers' | 'liveness'>,
	peer: Peer,
	record: StatementOf<'rec'>,
	ageMs: number,
): void {
	const { from, incarnation, body } = record.envelope;
	const before = peer.record?.envelope;
	const earlierReleases = before?.body.ended ?? [];
	const newRelease = body.ended.find(
		({ work, reason }) => !earlierReleases.some((old) => old.work === work && old.reason === reason),
	);
	if (peer.record === null || peer.dead) state.dirty = true;
	const wasAway = !isPeerPresent(state, peer);
	// A peer that was away gets the full time to catch up.
	if (wasAway) peer.otherRosterAt = null;
	// A peer that has returned, restarted or changed its roster may lack our heartbeat, which can be rare in a large
	// mesh.
	const hasRestarted = incarnation !== before?.incarnation;
	if (wasAway || hasRestarted || body.rosterHash !== before.body.rosterHash) answerRollCall(state);
	peer.record = record;
	peer.recordAt = Math.max(peer.recordAt, state.now - ageMs);
	peer.idleSince = body.idle === 0 ? null : (peer.idleSince ?? state.now);
	peer.lastRelease = newRelease?.reason ?? peer.lastRelease;
	peer.suspect = false;
	peer.dead = false;
	peer.splitOff = false;
	noteSignOfLife(state, from, peer, ageMs);
	const newSuspects = body.suspects.filter((id) => !before?.body.suspects.includes(id));
	if (newSuspects.length > 0) startRollCall(state, newSuspects);
	onSuspicion(state, body.suspects);
	checkVerifyingKeys(state, from, body);
	checkRosterConflict(state, peer, body);
}

/**
 * Keeps an alarm raised while a running peer has a different roster of the same version, or has had any other roster
 * for longer than one needs to spread.
 */
function checkRosterConflict(state: Uses<'roster' | 'peers'>, peer: Peer, record: NodeRecord): void {
	const { roster, hash } = state.roster;
	const isOther = isOtherRoster(state, record.rosterHash);
	// Fast path: this runs for every received record.
	if (!isOther && peer.otherRosterAt === null && state.alarms.size === 0) return;
	const subject = String(roster.version);
	if (isOther && isPeerPresent(state, peer)) {
		peer.otherRosterAt ??= state.now;
		if (record.rosterVersion === roster.version || isReached(state, peer.otherRosterAt + ROSTER_SPREAD_MS)) {
			raiseAlarm(state, 'roster-conflict', subject, { ours: hash, theirs: record.rosterHash });
		}
		return;
	}
	peer.otherRosterAt = null;
	const differs = (other: Peer): boolean => other.otherRosterAt !== null && isPeerPresent(state, other);
	if (state.alarms.has(`roster-conflict/${subject}`) && !state.peers.values().some(differs)) {
		clearAlarm(state, 'roster-conflict', subject);
	}
}

/** Raises an alarm if the peer uses other verifying keys, because it would disagree about which proofs are valid. */
function checkVerifyingKeys(state: Runtime, from: NodeId, { keys }: NodeRecord): void {
	const { keys: own } = state.config;
	if (keys === null || own === null || keys === own) clearAlarm(state, 'keys-differ', from);
	else raiseAlarm(state, 'keys-differ', from, { ours: own, theirs: keys });
}

/** The peer delivered a valid result, so its expired leases no longer count against it. */
export function creditPeer(state: Uses<'peers'>, id: NodeId): void {
	const peer = state.peers.get(id);
	if (peer !== undefined) peer.expiries = 0;
}

/** The peer delivered an invalid result. Its results are ignored for `limits.distrustEpochs`. */
export function distrustPeer(state: Uses<'peers'>, id: NodeId): void {
	const until = currentEpoch(state.clock, state.now) + limits.distrustEpochs;
	peerOf(state, id).distrustedUntil = until;
	put(state, keys.distrust(id), writeNumbers([until, keysFingerprint(state)]));
}

export function isDistrusted(state: Uses<'peers'>, from: NodeId): boolean {
	return (state.peers.get(from)?.distrustedUntil ?? -1) > currentEpoch(state.clock, state.now);
}

/** This many hex digits fit in a safe integer. */
const FINGERPRINT_DIGITS = 12;

/** Identifies the verifying keys in use. Distrust recorded under other keys is discarded at startup. */
export function keysFingerprint({ config }: Runtime): number {
	return config.keys === null ? 0 : Number.parseInt(config.keys.slice(0, FINGERPRINT_DIGITS), 16);
}
