/** Rate limits per member. They are not per connection, so reconnecting or opening more connections gains nothing. */
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Membership } from '../connections/membership.ts';
import { type Rate, TokenBucket } from './token-bucket.ts';

/** Protocol violations tolerated per peer before a ban. One is forgiven every `STRIKE_FORGIVE_MS`. */
export const MAX_STRIKES = 8;
export const STRIKE_FORGIVE_MS = 10_000;

export type Quota = keyof typeof limits.quotas;

/** Protocol violations are counted in a token bucket too. */
const STRIKES = 'strikes';
const STRIKE_RATE: Rate = { perSecond: 1000 / STRIKE_FORGIVE_MS, burst: MAX_STRIKES };

export class PeerQuotas {
	readonly #clock: Clock;
	readonly #membership: Membership;
	/** Keyed by members only, so the map is bounded by the roster. */
	readonly #peers = new Map<NodeId, Map<string, TokenBucket>>();

	constructor(clock: Clock, membership: Membership) {
		this.#clock = clock;
		this.#membership = membership;
	}

	/** Charges `cost` to the quota. Returns false if too little is left. */
	take(peer: NodeId, quota: Quota, cost: number): boolean {
		return this.bucket(peer, quota, limits.quotas[quota]).take(cost);
	}

	/** Counts one protocol violation. Returns true if the peer should be banned. */
	strike(peer: NodeId): boolean {
		return !this.bucket(peer, STRIKES, STRIKE_RATE).take(1);
	}

	bucket(peer: NodeId, name: string, rate: Rate): TokenBucket {
		return this.#of(peer).getOrInsertComputed(name, () => new TokenBucket(this.#clock, rate));
	}

	#of(peer: NodeId): Map<string, TokenBucket> {
		const known = this.#peers.get(peer);
		if (known !== undefined) return known;
		const fresh = new Map<string, TokenBucket>();
		// A removed member may still send while its connection closes. Keep no state for it.
		if (!this.#membership.has(peer)) return fresh;
		for (const id of this.#peers.keys()) if (!this.#membership.has(id)) this.#peers.delete(id);
		this.#peers.set(peer, fresh);
		return fresh;
	}
}
