/**
 * Keeps outgoing requests below each peer's quota. Otherwise fetching 3,000 manifests, or partitions for eight GPUs,
 * from one peer would get this node banned.
 */
import type { NodeId } from '../../../domain/ids.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Membership } from '../connections/membership.ts';
import { PeerQuotas } from './peer-quotas.ts';
import type { Rate } from './token-bucket.ts';

export class RequestPacer {
	readonly #clock: Clock;
	readonly #rate: Rate;
	/** This node's own count of what it has sent to each peer. */
	readonly #spent: PeerQuotas;

	constructor(clock: Clock, membership: Membership, rate: Rate) {
		this.#clock = clock;
		this.#spent = new PeerQuotas(clock, membership);
		this.#rate = rate;
	}

	/** Waits until `cost` may be sent to the peer. `cost` must not exceed the burst. Rejects with the signal's reason. */
	async turn(peer: NodeId, cost: number, signal: AbortSignal): Promise<void> {
		const bucket = this.#spent.bucket(peer, 'sent', this.#rate);
		while (!bucket.take(cost)) {
			await this.#clock.sleep(bucket.msUntil(cost), signal);
		}
	}
}
