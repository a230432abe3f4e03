/** A manually advanced clock, for testing timeouts independently of machine speed. */
import { setImmediate } from 'node:timers/promises';
import { monoMs } from '../../src/domain/ids.ts';
import type { Clock } from '../../src/ports/clock.ts';

export class ManualClock implements Clock {
	#nowMs = 0;
	readonly #timers = new Set<{ readonly at: number; readonly run: () => void }>();

	now() {
		return monoMs(this.#nowMs);
	}

	wallMs(): number {
		return this.#nowMs;
	}

	async sleep(ms: number, signal?: AbortSignal): Promise<void> {
		signal?.throwIfAborted();
		await new Promise<void>((resolve, reject) => {
			const cancel = this.after(ms, resolve);
			signal?.addEventListener('abort', () => {
				cancel();
				reject(signal.reason);
			});
		});
	}

	after(ms: number, run: () => void): () => void {
		const timer = { at: this.#nowMs + ms, run };
		this.#timers.add(timer);
		return () => this.#timers.delete(timer);
	}

	nextTurn(): Promise<void> {
		return setImmediate();
	}

	get timers(): number {
		return this.#timers.size;
	}

	/** Fires due timers in order. Timers that they set wait for the next call. */
	advance(ms: number): void {
		this.#nowMs += ms;
		for (const timer of [...this.#timers].sort((a, b) => a.at - b.at)) {
			// An earlier callback may have cancelled this timer.
			if (timer.at <= this.#nowMs && this.#timers.delete(timer)) timer.run();
		}
	}
}
