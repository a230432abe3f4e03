/** Limits concurrent bulk streams. The others wait in a bounded queue that favours peers with few running streams. */

import { addAbortListener } from 'node:events';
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
	/** The peer of each running stream. */
	readonly #running: NodeId[] = [];
	readonly #waiting: Waiting[] = [];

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
		if (this.#running.length < this.#bounds.slots && this.#mayRun(peer)) this.#running.push(peer);
		else await this.#wait(peer, signal);
		return () => this.#release(peer);
	}

	async #wait(peer: NodeId, signal: AbortSignal): Promise<void> {
		const { promise, resolve, reject } = Promise.withResolvers<void>();
		const leave = (reason: unknown): void => {
			const index = this.#waiting.indexOf(entry);
			if (index !== -1) this.#waiting.splice(index, 1);
			reject(reason);
		};
		const entry: Waiting = { peer, enter: resolve, leave };
		this.#waiting.push(entry);
		using _ = addAbortListener(signal, () => leave(signal.reason));
		this.#boundQueue(entry);
		await promise;
	}

	#boundQueue(newcomer: Waiting): void {
		const { queue, queuePerPeer } = this.#bounds;
		const queuedByPeer = this.#waiting.filter(({ peer }) => peer === newcomer.peer).length;
		if (queuedByPeer <= queuePerPeer && this.#waiting.length <= queue) return;
		const loser = queuedByPeer > queuePerPeer ? newcomer : (entryToEvict(this.#waiting, newcomer.peer) ?? newcomer);
		loser.leave(new PosterError('stream-busy', 'the bulk stream queue is full'));
	}

	#release(peer: NodeId): void {
		this.#running.splice(this.#running.indexOf(peer), 1);
		this.#admit();
	}

	/** Admits the waiting peer with the fewest running streams. */
	#admit(): void {
		const allowed = this.#waiting.filter(({ peer }) => this.#mayRun(peer));
		const [best] = allowed.sort((a, b) => this.#runningOf(a.peer) - this.#runningOf(b.peer));
		if (best === undefined) return;
		this.#waiting.splice(this.#waiting.indexOf(best), 1);
		// Grant the slot before the waiter wakes, or a new request could take it too.
		this.#running.push(best.peer);
		best.enter();
	}

	#mayRun(peer: NodeId): boolean {
		return this.#runningOf(peer) < this.#bounds.slotsPerPeer;
	}

	#runningOf(peer: NodeId): number {
		return this.#running.filter((other) => other === peer).length;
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
