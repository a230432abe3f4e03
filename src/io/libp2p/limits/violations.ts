/**
 * Counts protocol violations and bans peers for repeated malformed input or for exceeding a quota. Bans expire, so a
 * peer with a bug rejoins without operator action.
 */
import type { NodeId } from '../../../domain/ids.ts';
import type { Log } from '../../../ports/log.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { Membership } from '../connections/membership.ts';
import type { PeerQuotas, Quota } from './peer-quotas.ts';

export interface ViolationsComponents {
	readonly membership: Membership;
	readonly quotas: PeerQuotas;
	readonly metrics: Metrics;
	readonly log: Log;
}

export class Violations {
	readonly #components: ViolationsComponents;
	readonly #drop: (peer: NodeId) => void;

	/** `drop` aborts all connections to a peer. */
	constructor(components: ViolationsComponents, drop: (peer: NodeId) => void) {
		this.#components = components;
		this.#drop = drop;
	}

	/** Records malformed input. A few cases are tolerated. */
	garbage(peer: NodeId, protocol: string, reason: string): void {
		this.#components.metrics.count('poster_mesh_garbage_total', { protocol, reason });
		if (this.#components.quotas.strike(peer)) this.#ban(peer, 'garbage');
	}

	/** Charges `cost` to a quota. If too little is left, bans the peer and returns false. */
	spend(peer: NodeId, protocol: string, quota: Quota, cost = 1): boolean {
		if (cost === 0 || this.#components.quotas.take(peer, quota, cost)) return true;
		this.flooded(peer, protocol, `flood-${quota}`);
		return false;
	}

	/** Bans the peer at once, for an exceeded quota or an oversized frame. */
	flooded(peer: NodeId, protocol: string, reason: string): void {
		// Data that was in flight when the peer was banned is not a new violation.
		if (this.#components.membership.refusal(peer) !== undefined) return;
		this.#components.metrics.count('poster_mesh_garbage_total', { protocol, reason });
		this.#ban(peer, reason);
	}

	#ban(peer: NodeId, reason: string): void {
		const { membership, metrics, log } = this.#components;
		if (membership.refusal(peer) !== undefined) return;
		const lastsMs = membership.ban(peer, reason);
		log.warn({ peer, reason, lastsMs }, 'this node banned a peer for a while');
		metrics.count('poster_mesh_bans_total', { reason });
		metrics.gauge('poster_mesh_banned', membership.bans().length);
		this.#drop(peer);
	}
}
