/**
 * A pull is a request with a long response, such as the vanilla proofs of a partition. A node serves only a few at
 * once, and each of them holds a slot. These are unrelated to proving slots.
 *
 * A peer that stops reading loses its slot. While other peers wait, so does the slowest reader, since two slow readers
 * could block everyone's proofs. Only time spent waiting for the reader counts, not disk time.
 */
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { StreamSlots } from './stream-slots.ts';

/** Bulk streams served at once, and queued. Serving more does not raise throughput. */
export const BULK_STREAMS = 4;
export const BULK_QUEUE = 64;
/** A bulk stream is reset when its reader stalls for this long. */
export const BULK_STALL_MS = 60_000;
/**
 * While peers with fewer streams wait, the slowest reader is evicted if it has blocked the writer for `BULK_SLOW_MS`
 * and reads under `BULK_SLOW_BYTES` per second. A partition (58.6 MB) then holds a slot for at most a minute, half of
 * `limits.gatherSilenceMs`. The evicted peer keeps what it received and requests the rest.
 */
export const BULK_SLOW_MS = 30_000;
export const BULK_SLOW_BYTES = 1024 * 1024;
/** Interval between checks for a slow reader. */
const SLOW_CHECK_MS = 1_000;
const SECOND_MS = 1_000;

export class PullSlots {
	readonly #clock: Clock;
	readonly #slots = new StreamSlots({
		slots: BULK_STREAMS,
		slotsPerPeer: limits.bulkStreamsPerPeer,
		queue: BULK_QUEUE,
		queuePerPeer: limits.bulkQueuePerPeer,
	});
	readonly #running = new Set<ServedPull>();

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	/** Waits for a slot, which the pull holds until `end`. Rejects with `stream-busy` or the signal's reason. */
	async begin(peer: NodeId, abort: AbortController): Promise<ServedPull> {
		const release = await this.#acquire(peer, abort.signal);
		const pull = new ServedPull(this.#clock, peer, abort, () => {
			this.#running.delete(pull);
			release();
		});
		this.#running.add(pull);
		return pull;
	}

	async #acquire(peer: NodeId, signal: AbortSignal): Promise<() => void> {
		const check = (): void => {
			this.#evictSlowestReader();
			cancelCheck = this.#clock.after(SLOW_CHECK_MS, check);
		};
		let cancelCheck = this.#clock.after(SLOW_CHECK_MS, check);
		try {
			return await this.#slots.acquire(peer, signal);
		} finally {
			cancelCheck();
		}
	}

	#evictSlowestReader(): void {
		const slow = [...this.#running].filter((pull) => pull.isSlow && this.#slots.hasLighterWaiter(pull.peer));
		const [slowest] = slow.sort((a, b) => a.bytesPerSecond - b.bytesPerSecond);
		slowest?.giveUp('stream-slow', 'evicted the slowest reader because other peers are waiting');
	}
}

/** A pull that holds a slot. It measures how fast the peer reads, by timing the writes. */
export class ServedPull {
	readonly peer: NodeId;
	/** Releases the slot. */
	readonly end: () => void;
	readonly #clock: Clock;
	readonly #abort: AbortController;
	#bytes = 0;
	#waitedMs = 0;
	/** Start time of the pending write. */
	#writeStartedAt: number | undefined;

	constructor(clock: Clock, peer: NodeId, abort: AbortController, end: () => void) {
		this.#clock = clock;
		this.peer = peer;
		this.#abort = abort;
		this.end = end;
	}

	/** Awaits and times one write. Calls must not overlap. */
	async taken(bytes: number, writing: Promise<void>): Promise<void> {
		this.#writeStartedAt = this.#clock.now();
		const giveUp = (): void => this.giveUp('stream-timeout', 'the reader stalled');
		const stop = this.#clock.after(BULK_STALL_MS, giveUp);
		try {
			await writing;
			this.#bytes += bytes;
		} finally {
			stop();
			this.#waitedMs = this.#totalWaitMs();
			this.#writeStartedAt = undefined;
		}
	}

	get isSlow(): boolean {
		return this.#totalWaitMs() >= BULK_SLOW_MS && this.bytesPerSecond < BULK_SLOW_BYTES;
	}

	get bytesPerSecond(): number {
		return (this.#bytes * SECOND_MS) / this.#totalWaitMs();
	}

	giveUp(code: string, why: string): void {
		this.#abort.abort(new PosterError(code, why));
	}

	#totalWaitMs(): number {
		return this.#waitedMs + (this.#writeStartedAt === undefined ? 0 : this.#clock.now() - this.#writeStartedAt);
	}
}
