/** MpoolPending returns the messages of the whole network, many megabytes on mainnet, so all miners share one reading. */
import type { TipSet } from '../../../domain/chain/chain.ts';
import type { Chain } from '../../../ports/chain.ts';
import { type Queue, readQueue } from './view-reader.ts';

/** While no sender has work, a reading only serves to find stuck external messages, so it is reused for this long. */
const IDLE_EPOCHS = 8;

export interface QueueQuery {
	/** The senders and their miners. */
	readonly addresses: readonly string[];
	/** The senders that have work. Their next nonce is read too. */
	readonly busy: readonly string[];
	readonly head: TipSet;
	readonly isDegraded: boolean;
}

export class SharedMpool {
	readonly #chain: Chain;
	#last: { readonly query: QueueQuery; readonly queue: Promise<Queue> } | undefined;

	constructor(chain: Chain) {
		this.#chain = chain;
	}

	/** After a failure, call `forget`. */
	read(query: QueueQuery): Promise<Queue> {
		if (this.#last !== undefined && isReusable(this.#last.query, query)) return this.#last.queue;
		// The nonces take one call for each sender, and only show a landed message one epoch sooner. A degraded full node
		// has no time for that.
		this.#last = { query, queue: readQueue(this.#chain, query.addresses, query.isDegraded ? [] : query.busy) };
		return this.#last.queue;
	}

	forget(): void {
		this.#last = undefined;
	}
}

/**
 * Whether the last reading can be reused. With a busy sender, it must be of the same epoch and fork. The head changes
 * with each block that arrives in an epoch, so we compare the heads' parents instead of their keys.
 */
function isReusable(last: QueueQuery, { addresses, busy, head }: QueueQuery): boolean {
	if (last.addresses.join() !== addresses.join()) return false;
	const age = Math.abs(head.height - last.head.height);
	if (busy.length === 0 && last.busy.length === 0) return age < IDLE_EPOCHS;
	return age === 0 && head.parents.join() === last.head.parents.join();
}
