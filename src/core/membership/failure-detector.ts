/**
 * The failure detector. A silent peer is presumed dead only after direct and indirect probes fail. A connection reset
 * triggers the probes at once. Many peers going silent together are treated as a network split. Timeouts grow while
 * this node is itself slow.
 */

import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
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
import { hasRole } from './roster.ts';
import { type FailureDetector, type Peer, peerOf, type Uses } from './state.ts';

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
	return scaleByHealth(state, peer.expiries >= limits.expiriesTrusted ? limits.distrustedLeaseMs : limits.leaseMs);
}

/** Lengthens a timeout while this node is itself slow. */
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
	return peer.record !== null && !peer.dead && !isReached(state, peer.recordAt + limits.rankMs + 1);
}

/**
 * True if a stream can be opened to the member: it is connected, or the mesh is so large that peers are dialed on
 * demand.
 */
export function isReachable(state: Uses<'roster' | 'peers'>, id: NodeId): boolean {
	if (id === state.config.self || state.peers.get(id)?.connected === true) return true;
	return state.roster.byId.size > limits.fullMeshPeers && isPresent(state, id);
}

export function connectedPeers(state: Uses<'peers'>): readonly NodeId[] {
	return state.peers.entries().flatMap(([id, { connected }]) => (connected ? [id] : []));
}

export function onConnected(state: Uses<'roster' | 'peers'>, id: NodeId): void {
	if (!state.roster.byId.has(id)) return;
	const peer = peerOf(state, id);
	// Nobody received the records published while this node had no connections. After a crash, they release its old
	// leases.
	if (connectedPeers(state).length === 0) markRecordChanged(state);
	peer.connected = true;
	peer.suspect = false;
	state.dirty = true;
}

export function onDisconnected(state: Uses<'peers' | 'liveness'>, { peer: id, cause }: EventOf<'disconnected'>): void {
	const peer = state.peers.get(id);
	if (peer === undefined) return;
	peer.connected = false;
	peer.disconnectedAt = state.now;
	state.dirty = true;
	if (cause !== 'reset' || peer.record === null) return;
	peer.suspect = true;
	state.liveness.suspicion = true;
	state.liveness.resets.set(id, state.now + limits.resetReportMs);
	markRecordChanged(state);
	logDecision(state, 'suspect', 'connection-reset', { peer: id });
}

/** Another peer reported connection resets. That triggers a probe, and only the probe decides. */
export function onSuspicion(state: Uses<'peers' | 'liveness'>, suspects: readonly NodeId[]): void {
	for (const id of suspects) {
		const peer = state.peers.get(id);
		if (peer === undefined || peer.dead || peer.suspect || silenceMs(state, peer) < limits.probeMs) continue;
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
		return;
	}
	// A record that arrived during the probe outweighs the probe's failure.
	if (peer.dead || lastSeenAt(peer) > peer.probedAt) return;
	peer.dead = true;
	logDecision(state, 'presume-dead', peer.suspect ? 'reset-and-silent' : 'silent', { peer: id });
	if (holdsLease(peer)) peer.expiries++;
	detectSplit(state);
}

/** How a tick at `now` would change the local health score. */
export function healthChange({ lastTickAt, health, healthAt }: FailureDetector, now: number): -1 | 0 | 1 {
	if (lastTickAt !== null && now - lastTickAt > limits.lateTickMs) return 1;
	return health > 0 && now - healthAt >= limits.healthRecoveryMs ? -1 : 0;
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

/** Probes suspects, and lease holders whose leases are about to expire. */
export function probeSilent(state: Uses<'peers' | 'liveness'>, peersHoldLeases: boolean): void {
	if (!peersHoldLeases && !state.liveness.suspicion) return;
	state.liveness.suspicion = false;
	for (const [id, peer] of state.peers) {
		state.liveness.suspicion ||= peer.suspect;
		if (peer.record === null || peer.dead || peer.probing) continue;
		const near = leaseTimeoutMs(state, peer) - limits.probeMs;
		if (peer.suspect || (holdsLease(peer) && isSilentFor(state, peer, near))) probe(state, id, peer);
	}
}

function probe(state: Uses<'peers'>, id: NodeId, peer: Peer): void {
	peer.probing = true;
	peer.probedAt = state.now;
	const others = connectedPeers(state).filter((other) => other !== id);
	const first = jitter(state.config.self, id, Math.floor(state.now / limits.tickMs), Math.max(1, others.length));
	const via = rotate(others, first).slice(0, limits.probeVia);
	emit(state, { type: 'probe', peer: id, via, timeoutMs: limits.probeMs });
}

/** True if the peer's leases have been valid without interruption since its last record. */
export function isClearlyAlive(state: Uses<'liveness'>, peer: Peer): boolean {
	const unconfirmed = peer.dead || peer.suspect || peer.splitOff || peer.probing;
	return !unconfirmed && silenceMs(state, peer) < leaseTimeoutMs(state, peer) - limits.probeMs;
}

/** Sets the probe timer for a lease holder whose record did not wake the rules. */
export function scheduleProbe(state: Uses<'liveness'>, peer: Peer): void {
	if (holdsLease(peer) && isSilentFor(state, peer, leaseTimeoutMs(state, peer) - limits.probeMs)) wakeAtNextTick(state);
}

function holdsLease(peer: Peer): boolean {
	return (peer.record?.envelope.body.leases.length ?? 0) > 0;
}

/** After a peer is presumed dead, probes a sample of other silent provers and checks for a network split. */
function detectSplit(state: Uses<'roster' | 'peers' | 'liveness'>): void {
	const recent = [...state.peers].filter(
		([id, peer]) => peer.record !== null && hasRole(state, id, 'prover') && state.now - peer.recordAt <= limits.rankMs,
	);
	if (state.now - state.liveness.sampledAt >= limits.samplePauseMs) {
		state.liveness.sampledAt = state.now;
		const silent = recent.filter(([, peer]) => !peer.dead && !peer.probing && silenceMs(state, peer) > limits.renewMs);
		for (const [id, peer] of silent.slice(0, limits.massProbes)) probe(state, id, peer);
	}
	// A connection reset means that the process died. Only silence can indicate a split.
	const lost = recent.filter(([, peer]) => peer.dead && !peer.suspect);
	if (lost.length < limits.massLossLeast || lost.length * 100 < recent.length * limits.massLossPercent) return;
	for (const [, peer] of lost) peer.splitOff = true;
}
