/** Limits concurrent bulk streams. The others wait in a bounded queue that favours peers with few running streams. */
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';

interface Waiting {
	readonly peer: NodeId;
	readonly enter: () => void;
	readonly leave: (reason: unknown) => void;
}

export interface SlotBounds {
	/** Running streams, in total and per peer. */
	readonly slots: number;
	readonly slotsPerPeer: number;
	/** Queued streams, in total and per peer. */
	readonly queue: number;
	readonly queuePerPeer: number;
}

export class StreamSlots {
	readonly #bounds: SlotBounds;
	readonly #running = new Map<NodeId, number>();
	readonly #waiting: Waiting[] = [];
	#taken = 0;

	constructor(bounds: SlotBounds) {
		this.#bounds = bounds;
	}

	get waiting(): number {
		return this.#waiting.length;
	}

	/** True if a waiting peer has fewer running streams than `peer`. */
	hasLighterWaiter(peer: NodeId): boolean {
		return this.#waiting.some((entry) => this.#runningOf(entry.peer) < this.#runningOf(peer));
	}

	/** Returns a function that releases the slot. Rejects with `stream-busy` or the signal's reason. */
	async acquire(peer: NodeId, signal: AbortSignal): Promise<() => void> {
		signal.throwIfAborted();
		if (this.#taken < this.#bounds.slots && this.#mayRun(peer)) this.#grant(peer);
		else await this.#wait(peer, signal);
		return () => this.#release(peer);
	}

	#grant(peer: NodeId): void {
		this.#taken += 1;
		this.#running.set(peer, (this.#running.get(peer) ?? 0) + 1);
	}

	async #wait(peer: NodeId, signal: AbortSignal): Promise<void> {
		const { promise, resolve, reject } = Promise.withResolvers<void>();
		const leave = (reason: unknown): void => {
			const index = this.#waiting.indexOf(entry);
			if (index !== -1) this.#waiting.splice(index, 1);
			reject(reason);
		};
		const entry: Waiting = { peer, enter: resolve, leave };
		const abort = (): void => leave(signal.reason);
		this.#waiting.push(entry);
		signal.addEventListener('abort', abort);
		this.#boundQueue(entry);
		try {
			await promise;
		} finally {
			signal.removeEventListener('abort', abort);
		}
	}

	#boundQueue(newcomer: Waiting): void {
		const { queue, queuePerPeer } = this.#bounds;
		const queuedByPeer = this.#waiting.filter(({ peer }) => peer === newcomer.peer).length;
		if (queuedByPeer <= queuePerPeer && this.#waiting.length <= queue) return;
		const loser = queuedByPeer > queuePerPeer ? newcomer : (entryToEvict(this.#waiting, newcomer.peer) ?? newcomer);
		loser.leave(new PosterError('stream-busy', 'the bulk stream queue is full'));
	}

	#release(peer: NodeId): void {
		this.#taken -= 1;
		const left = (this.#running.get(peer) ?? 1) - 1;
		if (left === 0) this.#running.delete(peer);
		else this.#running.set(peer, left);
		this.#admit();
	}

	/** Admits the waiting peer with the fewest running streams. */
	#admit(): void {
		let best: Waiting | undefined;
		for (const entry of this.#waiting) {
			if (!this.#mayRun(entry.peer)) continue;
			if (best === undefined || this.#runningOf(entry.peer) < this.#runningOf(best.peer)) best = entry;
		}
		if (best === undefined) return;
		this.#waiting.splice(this.#waiting.indexOf(best), 1);
		// Grant the slot before the waiter wakes, or a new request could take it too.
		this.#grant(best.peer);
		best.enter();
	}

	#mayRun(peer: NodeId): boolean {
		return this.#runningOf(peer) < this.#bounds.slotsPerPeer;
	}

	#runningOf(peer: NodeId): number {
		return this.#running.get(peer) ?? 0;
	}
}

/**
 * Keeps a few busy peers from filling a queue.
 * Returns the newest entry of the peer with the most entries, or undefined if `newcomer` has as many. `entries`
 * includes the newcomer's.
 */
export function entryToEvict<T extends { readonly peer: NodeId }>(
	entries: readonly T[],
	newcomer: NodeId,
): T | undefined {
	const counts = new Map<NodeId, number>();
	for (const { peer } of entries) counts.set(peer, (counts.get(peer) ?? 0) + 1);
	const most = Math.max(...counts.values());
	return most > (counts.get(newcomer) ?? 0) ? entries.findLast(({ peer }) => counts.get(peer) === most) : undefined;
}
