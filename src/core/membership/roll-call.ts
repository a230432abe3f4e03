/**
 * Liveness in a large mesh. If every member sent a heartbeat every 30 s, each node's traffic would grow with the mesh.
 * So a member that only stores sectors sends them rarely, and counts as present in between. Its neighbours watch it.
 *
 * A node that loses a connection names the peer in its heartbeat. That starts a roll call, because the fault may also
 * have taken the watchers of other members. The named peer must answer at once. All other members return to the usual
 * interval for a minute. The failure detector probes whoever is overdue, and only the probe decides.
 */
import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isLargeMesh, mayBeQuiet, neighboursOf, stretchedMs } from '../../domain/neighbours.ts';
import { jitter, markRecordChanged, wakeAtNextTick, wakeSync } from '../runtime/index.ts';
import type { Peer, Uses } from './state.ts';

/** A named peer has this long to answer. */
const REFUTE_MS = 2_000;
/** The time for all others. It includes a whole interval, so that the next heartbeat makes up for a lost answer. */
const ANSWER_MS = limits.beaconMs + 10_000;
/** The first answers are spread over this time, so that they do not delay a takeover. */
const SPREAD_MS = 5_000;
const ROLL_CALL_MS = 2 * limits.beaconMs;
/**
 * A quiet member is one that sends rare heartbeats. It waits this long between two records, so that the loss of a whole
 * rack goes into one record instead of one for each machine.
 */
const QUIET_PAUSE_MS = 1_000;

export function isLarge(state: Uses<'roster'>): boolean {
	return isLargeMesh(state.roster.roster.peers);
}

export function isNeighbour(state: Uses<'roster'>, id: NodeId): boolean {
	return !isLarge(state) || neighboursOf(state.config.self, state.roster.roster.peers).has(id);
}

export function hasQuietRoles({ roster }: Uses<'roster'>, id: NodeId): boolean {
	return mayBeQuiet(roster.byId.get(id), roster.roster.peers);
}

/**
 * The least time between two records. Every member verifies and relays each record, so reports and refutations would
 * feed the overload that causes them. An overloaded quiet member therefore slows down to the usual heartbeat interval.
 */
export function recordPauseMs(state: Uses<'roster' | 'liveness'>): number {
	if (!hasQuietRoles(state, state.config.self)) return limits.recordPauseMs;
	return Math.max(QUIET_PAUSE_MS, slowPauseMs(state.liveness.health));
}

/** Grows with the overload score, from 0 for a member that keeps up to a whole heartbeat interval. */
export function slowPauseMs(health: number): number {
	return Math.floor((limits.beaconMs * health) / limits.healthMost);
}

/**
 * This node has stored a result or a message, and confirms that in a new record. The author needs only a few
 * confirmations, so a quiet member waits for its next heartbeat unless it is the author's neighbour.
 */
export function acknowledge(state: Uses<'roster'>, author: NodeId): void {
	if (!hasQuietRoles(state, state.config.self) || isNeighbour(state, author)) markRecordChanged(state);
}

/** Returns to the usual heartbeat interval for a while. A member that has just arrived also needs these heartbeats. */
export function answerRollCall(state: Uses<'roster' | 'liveness'>): void {
	if (!isLarge(state)) return;
	const { liveness, now } = state;
	if (now >= liveness.answersUntil) liveness.answersFrom = now + jitter(state.config.self, 'roll-call', now, SPREAD_MS);
	liveness.answersUntil = now + ROLL_CALL_MS;
	wakeSync(state);
}

/** This node or another one has lost its connection to the suspects. */
export function startRollCall(state: Uses<'roster' | 'peers' | 'liveness'>, suspects: readonly NodeId[]): void {
	if (!isLarge(state)) return;
	answerRollCall(state);
	if (suspects.includes(state.config.self)) markRecordChanged(state);
	state.liveness.rollCallAt = state.now;
	for (const [id, peer] of state.peers) expectHeartbeat(state, peer, suspects.includes(id) ? REFUTE_MS : ANSWER_MS);
}

/** A heartbeat or a probe has shown that the peer was alive `ageMs` ago. */
export function noteSignOfLife(state: Uses<'roster' | 'liveness'>, id: NodeId, peer: Peer, ageMs: number): void {
	const isFresh = ageMs <= limits.lastHeartbeatMs;
	if (isFresh) peer.dueAt = null;
	if (!hasQuietRoles(state, id)) return;
	if (isFresh) peer.trustedUntil = state.now + stretchedMs(limits.rankMs, state.roster.roster.peers);
	// An old heartbeat does not show that the member still runs. Nor does one that arrives just after a roll call began,
	// because the report of a death can overtake the last heartbeat. In both cases we expect another.
	if (!isFresh || state.now < state.liveness.rollCallAt + SPREAD_MS) expectHeartbeat(state, peer, ANSWER_MS);
}

function expectHeartbeat(state: Uses<'liveness'>, peer: Peer, withinMs: number): void {
	const dueAt = state.now + withinMs;
	if (peer.dead || peer.record === null || (peer.dueAt !== null && peer.dueAt <= dueAt)) return;
	peer.dueAt = dueAt;
	state.liveness.suspicion = true;
	wakeAtNextTick(state);
}
