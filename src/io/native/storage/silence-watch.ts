/**
 * Detects a worker that has pending jobs but responds to none, as when a hung disk blocks all its threads. A per-job
 * timeout would not work, because jobs queue behind each other.
 */
import type { MonoMs } from '../../../domain/ids.ts';
import type { Clock } from '../../../ports/clock.ts';

export class SilenceWatch {
	readonly #clock: Clock;
	readonly #silenceMs: number;
	/** Timeout callbacks of the pending jobs. */
	readonly #waiting = new Set<() => void>();
	#heardAt: MonoMs;
	#cancel: () => void = () => undefined;

	constructor(clock: Clock, silenceMs: number) {
		this.#clock = clock;
		this.#silenceMs = silenceMs;
		this.#heardAt = clock.now();
	}

	/** Call on every response, for any job. */
	recordActivity(): void {
		this.#heardAt = this.#clock.now();
	}

	/** Registers a pending job until the returned function is called. `silent` is called at most once. */
	wait(silent: () => void): () => void {
		if (this.#waiting.size === 0) {
			this.recordActivity();
			this.#look(this.#silenceMs);
		}
		this.#waiting.add(silent);
		return () => {
			this.#waiting.delete(silent);
			if (this.#waiting.size === 0) this.#cancel();
		};
	}

	#look(afterMs: number): void {
		this.#cancel();
		this.#cancel = this.#clock.after(afterMs, () => {
			const leftMs = this.#heardAt + this.#silenceMs - this.#clock.now();
			if (leftMs > 0) {
				this.#look(leftMs);
				return;
			}
			const silent = [...this.#waiting];
			this.#waiting.clear();
			for (const report of silent) report();
		});
	}
}
