/**
 * Watches one connection to a member, and aborts it if the peer hangs. Any received data is a sign of life, so only a
 * silent connection is pinged. Time is counted in ticks. A stall of this node's event loop counts as one tick, so it is
 * not blamed on the peer.
 *
 * In a large mesh, a reset connection makes every member send more heartbeats (a roll call, docs/development/adr/0025).
 * If the peer was only overloaded, that makes it worse. So there, a peer that has recently been slow gets a grace
 * period on top of the ping timeout.
 */
import type { Connection } from '@libp2p/interface';
import { PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { GOSSIP_PROTOCOLS } from '../gossip/gossip.ts';
import { type Goodbye, muxerOf } from '../limits/yamux-guard.ts';

export const TICK_MS = 500;
/** The ping interval of a connection without any stream. It keeps the state in firewalls alive. */
const UNUSED_PING_MS = 30_000;
/**
 * A connection may be closed as idle after this long without a request. That leaves time for the first request of a new
 * connection to arrive, and for the last response to leave the socket.
 */
const IDLE_MS = 2_000;
/**
 * The grace period is this multiple of a ping's round trip, up to `MAX_GRACE_MS`. Each tick multiplies it by
 * `GRACE_DECAY`, which halves it in 35 s.
 */
const GRACE_FACTOR = 4;
const MAX_GRACE_MS = 30_000;
const GRACE_DECAY = 0.99;

export class Link {
	readonly connection: Connection;
	readonly peer: NodeId;
	/** True once this node closes the connection on purpose. */
	isClosing = false;
	isIdentifying = false;
	/** False while the peer has sent nothing since the handshake. It may have refused or abandoned the connection. */
	wasHeard = false;
	/** The time since the peer last sent anything. */
	#silentMs = 0;
	/** The time since the connection last carried a request. Gossip does not count. */
	#idleMs = 0;
	/** Undefined unless the peer has been silent since a ping. */
	#unansweredMs: number | undefined;
	#graceMs = 0;
	#wasPinged = false;

	constructor(connection: Connection) {
		this.connection = connection;
		this.peer = nodeId(connection.remotePeer.toString());
		const muxer = muxerOf(connection);
		// No ping has been timed yet. The handshake took several round trips, so its duration is the first grace period.
		this.#raiseGrace(Date.now() - connection.timeline.open);
		muxer.maConn.addEventListener('message', () => {
			this.wasHeard = true;
			this.#silentMs = 0;
			this.#unansweredMs = undefined;
		});
		muxer.addEventListener('stream', () => {
			this.#idleMs = 0;
		});
	}

	get isGossiping(): boolean {
		return this.connection.streams.some(
			({ direction, protocol }) => direction === 'outbound' && GOSSIP_PROTOCOLS.includes(protocol),
		);
	}

	get isIdle(): boolean {
		return this.#idleMs >= IDLE_MS && !this.#hasRequest();
	}

	/** Call every `TICK_MS`. Aborts the connection if the peer hangs. */
	tick(isOnDemand: boolean, isMeshLarge: boolean): void {
		const { connection } = this;
		this.#idleMs = this.#hasRequest() ? 0 : this.#idleMs + TICK_MS;
		this.#silentMs += TICK_MS;
		this.#graceMs *= isMeshLarge ? GRACE_DECAY : 0;
		const intervalMs = isOnDemand && connection.streams.length === 0 ? UNUSED_PING_MS : limits.pingIntervalMs;
		if (this.#unansweredMs !== undefined) {
			this.#unansweredMs += TICK_MS;
			const graceTicks = Math.floor(this.#graceMs / TICK_MS);
			if (this.#unansweredMs >= limits.pingTimeoutMs + graceTicks * TICK_MS)
				connection.abort(new PosterError('stream-reset', 'the peer did not answer a ping'));
		} else if (this.#silentMs >= intervalMs) {
			this.#unansweredMs = 0;
			this.#ping();
		} else if (!this.#wasPinged && this.#hasRequest()) {
			// yamux widens a stream's window on a slow link only once it knows the round trip.
			this.#ping();
		}
	}

	/** Both ends report the cause `closed`, unless the peer stalls for longer than `goodbyeMs`. */
	async close(goodbyeMs: number = limits.slowPeerMs): Promise<void> {
		this.isClosing = true;
		await closeConnection(this.connection, goodbyeMs);
	}

	#ping(): void {
		this.#wasPinged = true;
		// A ping fails only on a connection that is closing.
		muxerOf(this.connection)
			.ping()
			.then((roundTripMs) => this.#raiseGrace(GRACE_FACTOR * roundTripMs))
			.catch(() => undefined);
	}

	#raiseGrace(graceMs: number): void {
		this.#graceMs = Math.min(MAX_GRACE_MS, Math.max(this.#graceMs, graceMs));
	}

	#hasRequest(): boolean {
		return this.connection.streams.some(({ protocol }) => !GOSSIP_PROTOCOLS.includes(protocol));
	}
}

export async function closeConnection(connection: Connection, goodbyeMs: number): Promise<void> {
	// Abort the streams first. `close` waits for them and skips GoAway if one of them fails.
	const goodbye = new PosterError('mesh-closed', 'this node is closing the connection');
	for (const stream of [...connection.streams]) stream.abort(goodbye);
	try {
		const options: Goodbye = { goodbyeMs, signal: AbortSignal.timeout(goodbyeMs + limits.closeMs) };
		await connection.close(options);
	} catch (error) {
		connection.abort(error instanceof Error ? error : new Error('close failed', { cause: error }));
	}
}
