/**
 * Writes log lines in order without blocking the event loop. Lines that cannot be written are dropped, so a full disk
 * or a closed terminal never stalls the node or its exit.
 */
import { write, writeSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { hasCode } from '../../domain/errors.ts';
import type { Clock } from '../../ports/clock.ts';

/** Log buffer for a slow reader or disk: a few thousand lines. Further lines are dropped. */
export const LOG_WAITING_CHARS = 1024 * 1024;
/** If the log reader stalls for this long, buffered lines are dropped so that the node can exit. */
export const LOG_STALL_MS = 5_000;
/** Delay before retrying a write to a full pipe. */
const LOG_RETRY_MS = 50;

const writeSome = promisify(write);

export class LineWriter {
	readonly #clock: Clock;
	readonly #fd: number;
	readonly #onLost: (lines: number) => void;
	/** Whole lines. */
	#waiting = '';
	#lost = 0;
	/** When writing last made progress. */
	#takenAt = 0;
	#work: Promise<void> | undefined;

	/** `onLost` receives the number of dropped lines once writing works again. */
	constructor(clock: Clock, fd: number, onLost: (lines: number) => void) {
		this.#clock = clock;
		this.#fd = fd;
		this.#onLost = onLost;
	}

	write(line: string): void {
		if (this.#waiting.length + line.length > LOG_WAITING_CHARS) this.#lost++;
		else this.#waiting += line;
		this.#work ??= this.#writeAll();
	}

	/** Resolves when all lines are written or dropped. */
	async flush(): Promise<void> {
		await this.#work;
	}

	async #writeAll(): Promise<void> {
		process.once('exit', this.#writeLast);
		this.#takenAt = this.#clock.now();
		// Wait for the end of the turn. If the process exits in it, `#writeLast` cannot overtake a pending write.
		await setImmediate();
		while (this.#waiting !== '') {
			const lines = this.#waiting;
			this.#waiting = '';
			const lost = this.#lost;
			try {
				// After a loss, the previous line may be incomplete.
				await this.#writeOut(Buffer.from(lost > 0 ? `\n${lines}` : lines));
				this.#lost -= lost;
				if (lost > 0) this.#onLost(lost);
			} catch {
				this.#lost += lines.split('\n').length - 1;
			}
		}
		process.off('exit', this.#writeLast);
		this.#work = undefined;
	}

	/** Rejects on a write error, or when the reader stalls for `LOG_STALL_MS`. */
	async #writeOut(bytes: Buffer): Promise<void> {
		for (let rest = bytes; rest.length > 0;) {
			try {
				const { bytesWritten } = await writeSome(this.#fd, rest);
				rest = rest.subarray(bytesWritten);
				this.#takenAt = this.#clock.now();
			} catch (error) {
				if (!hasCode(error, 'EAGAIN') || this.#clock.now() - this.#takenAt >= LOG_STALL_MS) throw error;
				await this.#clock.sleep(LOG_RETRY_MS);
			}
		}
	}

	/** Writes the remaining lines at exit. It tries only once, so that it cannot delay the exit. */
	readonly #writeLast = (): void => {
		try {
			writeSync(this.#fd, this.#waiting);
		} catch {
			// The error cannot be reported anywhere.
		}
	};
}
