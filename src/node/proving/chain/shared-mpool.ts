/** MpoolPending returns the messages of the whole network, many megabytes on mainnet, so all miners share one reading. */
import type { TipSet } from '../../../domain/chain.ts';
import type { Chain } from '../../../ports/chain.ts';
import { type Queue, readQueue } from './view-reader.ts';

/** While no sender has work, a reading only finds foreign messages that wait. */
const IDLE_EPOCHS = 8;

export interface QueueQuery {
	/** The senders and their miners. */
	readonly addresses: readonly string[];
	/** The senders that have work. Their next nonce is read too. */
	readonly busy: readonly string[];
	readonly head: TipSet;
}

export class SharedMpool {
	readonly #chain: Chain;
	#last: { readonly query: QueueQuery; readonly queue: Promise<Queue> } | undefined;

	constructor(chain: Chain) {
		this.#chain = chain;
	}

	/** After a failure, call `forget`. */
	read(query: QueueQuery): Promise<Queue> {
		if (this.#last === undefined || !answers(this.#last.query, query))
			this.#last = { query, queue: readQueue(this.#chain, query.addresses, query.busy) };
		return this.#last.queue;
	}

	forget(): void {
		this.#last = undefined;
	}
}

/** Each block of an epoch makes a new head with the same parents. */
function answers(last: QueueQuery, { addresses, busy, head }: QueueQuery): boolean {
	if (last.addresses.join() !== addresses.join()) return false;
	const age = Math.abs(head.height - last.head.height);
	if (busy.length === 0 && last.busy.length === 0) return age < IDLE_EPOCHS;
	return age === 0 && head.parents.join() === last.head.parents.join();
}
