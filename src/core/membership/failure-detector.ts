/**
 * Decides which peers are alive, so that a dead prover's partitions are taken over and a slow one's are not. The signs
 * of life are a peer's heartbeat records, and its answers to probes. A probe is a ping, sent both directly and through
 * other members. A peer can be marked in three ways:
 *
 *     suspect     a connection to it was reset, so it is probed at once
 *     dead        a probe has failed, so its leases have expired
 *     splitOff    it went silent together with many others, so it is probably still proving behind a network split
 *
 * Example: a prover loses power in the middle of a proof. Just before its lease would expire, `probeSilent` pings it.
 * No answer arrives, so `onProbed` marks it dead, and another prover takes over. Its next record clears all marks.
 *
 * Timeouts grow while this node is itself slow. A large mesh has fewer connections and heartbeats (roll-call.ts).
 */

import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { neighboursOf } from '../../domain/neighbours.ts';
import type { EventOf } from '../api.ts';
import {
	emit,
	isReached,
	jitter,
	logDecision,
	markRecordChanged,
	type Runtime,
	rotate,
	wakeAtNextTick,
} from '../runtime/index.ts';
import { isLarge, isNeighbour, noteSignOfLife, recordPauseMs, slowPauseMs, startRollCall } from './roll-call.ts';
import { hasRole, selfHasRole } from './roster.ts';
import { type FailureDetector, type Peer, peerOf, type Uses } from './state.ts';

/** Peers asked to probe on this node's behalf. */
const PROBE_VIA = 3;
/** Peers probed to distinguish a network split from a crash. */
const MASS_PROBES = 32;
/** A split is assumed when this share of the provers, and at least `MASS_LOSS_LEAST`, go silent together. */
const MASS_LOSS_PERCENT = 25;
const MASS_LOSS_LEAST = 3;
/** Minimum interval between rounds of split probes: several probe timeouts. */
const SAMPLE_PAUSE_MS = 5_000;
/** How long records report a connection reset: three renewals, in case two are lost. */
const RESET_REPORT_MS = 10_000;
/** The health score drops by one after this long without a late tick. */
const HEALTH_RECOVERY_MS = 5_000;
/** After this many consecutive expiries without a result, a peer's leases last only `DISTRUSTED_LEASE_MS`. */
const EXPIRIES_TRUSTED = 3;
const DISTRUSTED_LEASE_MS = 5_000;
/** Probes of overdue peers that run at once. Each may need a handshake. */
const OVERDUE_PROBES = 8;

function silenceMs(state: Runtime, peer: Peer): number {
	return state.now - lastSeenAt(peer);
}

export function isSilentFor(state: Runtime, peer: Peer, ms: number): boolean {
	return isReached(state, lastSeenAt(peer) + ms);
}

function lastSeenAt({ recordAt, aliveAt }: Peer): number {
	return Math.max(recordAt, aliveAt);
}

/** How long the peer may be silent before its leases expire. Shorter for a peer whose leases keep expiring. */
export function leaseTimeoutMs(state: Uses<'liveness'>, peer: Peer): number {
	return scaleByHealth(state, peer.expiries >= EXPIRIES_TRUSTED ? DISTRUSTED_LEASE_MS : limits.leaseMs);
}

/**
 * A node that is overloaded reads its peers' messages late, and must not take them for dead. So each point of its
 * health score, which is 0 while it keeps up, lengthens a timeout by half.
 */
export function scaleByHealth(state: Uses<'liveness'>, ms: number): number {
	return ms + Math.floor((ms * state.liveness.health) / 2);
}

/** True if the member published a record recently and is not presumed dead. */
export function isPresent(state: Uses<'peers'>, id: NodeId): boolean {
	if (id === state.config.self) return true;
	const peer = state.peers.get(id);
	return peer !== undefined && isPeerPresent(state, peer);
}

export function isPeerPresent(state: Runtime, peer: Peer): boolean {
	return peer.record !== null && !peer.dead && !isReached(state, recordExpiresAt(peer) + 1);
}

export function recordExpiresAt({ recordAt, trustedUntil }: Peer): number {
	return Math.max(recordAt + limits.rankMs, trustedUntil);
}

/**
 * True if a stream can be opened to the member: it is connected, or the mesh is so large that peers are dialed on
 * demand.
 */
export function isReachable(state: Uses<'roster' | 'peers'>, id: NodeId): boolean {
	if (id === state.config.self || state.peers.get(id)?.connected === true) return true;
	return isLarge(state) && isPresent(state, id);
}

export function connectedPeers(state: Uses<'peers'>): readonly NodeId[] {
	return state.peers.entries().flatMap(([id, { connected }]) => (connected ? [id] : []));
}

/**
 * True if the peer is dialed whenever it is needed, so that the rules decide alike with and without a connection. A
 * prover of a large mesh opens and closes one to every storage node for each partition.
 */
function isOnDemand(state: Uses<'roster' | 'peers'>, id: NodeId): boolean {
	return !isNeighbour(state, id) && isPresent(state, id);
}

export function onConnected(state: Uses<'roster' | 'peers' | 'liveness'>, id: NodeId): void {
	if (!state.roster.byId.has(id)) return;
	const peer = peerOf(state, id);
	// Nobody received the records published while this node had no connections. After a crash, they release its old
	// leases.
	const isFirst = connectedPeers(state).length === 0;
	if (isFirst) markRecordChanged(state);
	if (isFirst || !isOnDemand(state, id)) state.dirty = true;
	state.liveness.resets.delete(id);
	peer.connected = true;
	peer.suspect = false;
}

export function onDisconnected(
	state: Uses<'identity' | 'roster' | 'peers' | 'liveness'>,
	{ peer: id, cause }: EventOf<'disconnected'>,
): void {
	const peer = state.peers.get(id);
	if (peer === undefined) return;
	peer.connected = false;
	peer.disconnectedAt = state.now;
	if (cause === 'reset' || !isOnDemand(state, id)) state.dirty = true;
	// A reset always suggests a crash. A large mesh also closes idle connections, but never those between neighbours. So
	// there a neighbour's clean close means that it has stopped, which the other members would not notice.
	const hasNeighbourLeft = isLarge(state) && !state.identity.stopping && isNeighbour(state, id);
	if (cause !== 'reset' && !hasNeighbourLeft) return;
	if (peer.record === null || (isLarge(state) && peer.dead)) return;
	startRollCall(state, [id]);
	peer.suspect = true;
	state.liveness.suspicion = true;
	state.liveness.resets.set(id, state.now + recordPauseMs(state) + RESET_REPORT_MS);
	markRecordChanged(state);
	if (cause === 'reset') logDecision(state, 'suspect', 'connection-reset', { peer: id });
}

/** Another peer reported connection resets. That triggers a probe, and only the probe decides. */
export function onSuspicion(state: Uses<'roster' | 'peers' | 'liveness'>, suspects: readonly NodeId[]): void {
	for (const id of suspects) {
		const peer = state.peers.get(id);
		if (peer === undefined || peer.dead || peer.suspect || silenceMs(state, peer) < limits.probeMs) continue;
		// If a whole large mesh dialled a suspect that is alive, it could not answer in time. The roll call asks it first.
		if (isLarge(state) && !peer.connected && !mayTakeOver(state, peer)) continue;
		peer.suspect = true;
		state.liveness.suspicion = true;
		state.dirty = true;
	}
}

export function onProbed(state: Uses<'roster' | 'peers' | 'liveness'>, { peer: id, alive }: EventOf<'probed'>): void {
	const peer = state.peers.get(id);
	if (peer === undefined || !peer.probing) return;
	peer.probing = false;
	state.dirty = true;
	if (alive) {
		peer.aliveAt = state.now;
		peer.suspect = false;
		peer.dead = false;
		noteSignOfLife(state, id, peer, 0);
		return;
	}
	// A record that arrived during the probe outweighs the probe's failure.
	if (peer.dead || lastSeenAt(peer) > peer.probedAt) return;
	peer.dead = true;
	peer.dueAt = null;
	// A quiet member's last record stays valid for minutes (roll-call.ts). After a failed probe it expires sooner.
	peer.trustedUntil = Math.min(peer.trustedUntil, state.now + limits.beaconMs);
	logDecision(state, 'presume-dead', peer.suspect ? 'reset-and-silent' : 'silent', { peer: id });
	if (holdsLease(peer)) peer.expiries++;
	detectSplit(state);
}

/** How a tick at `now` would change the local health score. */
export function healthChange({ lastTickAt, health, healthAt }: FailureDetector, now: number): -1 | 0 | 1 {
	if (lastTickAt !== null && now - lastTickAt > limits.lateTickMs) return 1;
	return health > 0 && now - healthAt >= HEALTH_RECOVERY_MS ? -1 : 0;
}

export function updateHealth(state: Uses<'liveness'>): void {
	const { liveness } = state;
	const change = healthChange(liveness, state.now);
	liveness.lastTickAt = state.now;
	if (change !== 0) {
		liveness.health = Math.min(limits.healthMost, liveness.health + change);
		liveness.healthAt = state.now;
		wakeAtNextTick(state);
	}
	for (const [id, until] of liveness.resets) if (until <= state.now) liveness.resets.delete(id);
}

/** True if no tick ran for a whole lease timeout, for example because the machine was suspended or migrated. */
export function wasPaused({ liveness: { lastTickAt }, now }: Uses<'liveness'>): boolean {
	return lastTickAt !== null && now - lastTickAt > limits.leaseMs;
}

/** Probes suspects, lease holders whose leases are about to expire, and peers that have missed a roll call. */
export function probeSilent(state: Uses<'roster' | 'peers' | 'liveness'>, peersHoldLeases: boolean): void {
	if (!peersHoldLeases && !state.liveness.suspicion) return;
	state.liveness.suspicion = false;
	const overdue: (readonly [NodeId, Peer])[] = [];
	// The extra time for an answer to a roll call. If this node is overloaded, it reads the answers late, and the
	// handshakes of its probes would slow down the others. If the peer is overloaded, it answers late.
	const patienceMs = (peer: Peer): number =>
		Math.max(state.liveness.health * limits.leaseMs, slowPauseMs(peer.record?.envelope.body.health ?? 0));
	let runningProbes = 0;
	for (const [id, peer] of state.peers) {
		state.liveness.suspicion ||= peer.suspect || peer.dueAt !== null;
		runningProbes += Number(peer.probing);
		if (peer.record === null || peer.dead || peer.probing) continue;
		if (peer.suspect || isLeaseAboutToExpire(state, peer)) probe(state, id, peer);
		else if (peer.dueAt !== null && isReached(state, peer.dueAt + patienceMs(peer))) overdue.push([id, peer]);
	}
	for (const [id, peer] of overdue.slice(0, Math.max(0, OVERDUE_PROBES - runningProbes))) probe(state, id, peer, []);
}

function mayTakeOver(state: Uses<'roster'>, peer: Peer): boolean {
	return holdsLease(peer) && selfHasRole(state, 'prover');
}

/**
 * The members that may be asked to ping the peer for us. A helper pings only over a connection that it already has. In
 * a large mesh, only the peer's neighbours are sure to have one, so we dial those if a takeover is at stake.
 */
function helpersFor(state: Uses<'roster' | 'peers'>, id: NodeId, peer: Peer): readonly NodeId[] {
	if (!isLarge(state) || !mayTakeOver(state, peer)) return connectedPeers(state).filter((other) => other !== id);
	const neighbours = [...neighboursOf(id, state.roster.roster.peers)];
	return neighbours.filter((other) => other !== state.config.self && isPresent(state, other));
}

function probe(
	state: Uses<'roster' | 'peers'>,
	id: NodeId,
	peer: Peer,
	helpers: readonly NodeId[] = helpersFor(state, id, peer),
): void {
	peer.probing = true;
	peer.probedAt = state.now;
	const first = jitter(state.config.self, id, Math.floor(state.now / limits.tickMs), Math.max(1, helpers.length));
	const via = rotate(helpers, first).slice(0, PROBE_VIA);
	emit(state, { type: 'probe', peer: id, via, timeoutMs: limits.probeMs });
}

/** True if the peer's leases have been valid without interruption since its last record. */
export function isClearlyAlive(state: Uses<'liveness'>, peer: Peer): boolean {
	const unconfirmed = peer.dead || peer.suspect || peer.splitOff || peer.probing;
	return !unconfirmed && silenceMs(state, peer) < leaseTimeoutMs(state, peer) - limits.probeMs;
}

/** Sets the probe timer for a lease holder whose record did not wake the rules. */
export function scheduleProbe(state: Uses<'liveness'>, peer: Peer): void {
	if (isLeaseAboutToExpire(state, peer)) wakeAtNextTick(state);
}

/** True once there is only time for one probe before the peer's leases expire. */
function isLeaseAboutToExpire(state: Uses<'liveness'>, peer: Peer): boolean {
	return holdsLease(peer) && isSilentFor(state, peer, leaseTimeoutMs(state, peer) - limits.probeMs);
}

function holdsLease(peer: Peer): boolean {
	return (peer.record?.envelope.body.leases.length ?? 0) > 0;
}

/** After a peer is presumed dead, probes a sample of other silent provers and checks for a network split. */
function detectSplit(state: Uses<'roster' | 'peers' | 'liveness'>): void {
	const provers = [...state.peers].filter(
		([id, peer]) => peer.record !== null && hasRole(state, id, 'prover') && state.now - peer.recordAt <= limits.rankMs,
	);
	if (state.now - state.liveness.sampledAt >= SAMPLE_PAUSE_MS) {
		state.liveness.sampledAt = state.now;
		const silent = provers.filter(([, peer]) => !peer.dead && !peer.probing && silenceMs(state, peer) > limits.renewMs);
		for (const [id, peer] of silent.slice(0, MASS_PROBES)) probe(state, id, peer);
	}
	// A connection reset means that the process died. Only silence can indicate a split.
	const lost = provers.filter(([, peer]) => peer.dead && !peer.suspect);
	if (lost.length < MASS_LOSS_LEAST || lost.length * 100 < provers.length * MASS_LOSS_PERCENT) return;
	for (const [, peer] of lost) peer.splitOff = true;
}
