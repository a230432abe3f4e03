/**
 * Keeps outgoing requests below each peer's quota. Otherwise fetching 3,000 manifests, or partitions for eight GPUs,
 * from one peer would get this node banned.
 */
import type { NodeId } from '../../../domain/ids.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Membership } from '../connections/membership.ts';
import { type Rate, TokenBucket } from './token-bucket.ts';

export class RequestPacer {
	readonly #clock: Clock;
	readonly #membership: Membership;
	readonly #rate: Rate;
	/** Keyed by members only, so the map is bounded by the roster. */
	readonly #buckets = new Map<NodeId, TokenBucket>();

	constructor(clock: Clock, membership: Membership, rate: Rate) {
		this.#clock = clock;
		this.#membership = membership;
		this.#rate = rate;
	}

	/** Waits until `cost` may be sent to the peer. `cost` must not exceed the burst. Rejects with the signal's reason. */
	async turn(peer: NodeId, cost: number, signal: AbortSignal): Promise<void> {
		const bucket = this.#bucket(peer);
		while (!bucket.take(cost)) {
			await this.#clock.sleep(bucket.msUntil(cost), signal);
		}
	}

	#bucket(peer: NodeId): TokenBucket {
		const known = this.#buckets.get(peer);
		if (known !== undefined) return known;
		const fresh = new TokenBucket(this.#clock, this.#rate);
		if (!this.#membership.has(peer)) return fresh;
		for (const id of this.#buckets.keys()) if (!this.#membership.has(id)) this.#buckets.delete(id);
		this.#buckets.set(peer, fresh);
		return fresh;
	}
}
