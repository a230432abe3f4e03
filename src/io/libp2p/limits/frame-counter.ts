/**
 * Counts the varint-prefixed frames of libp2p's built-in protocols without buffering them. Those protocols accept any
 * declared length and buffer up to 4 MiB.
 */
import type { Uint8ArrayList } from 'uint8arraylist';
import { HeaderScanner, Varint } from './scanner.ts';
import type { FrameProgress } from './stream-watch.ts';

export class FrameCounter implements FrameProgress {
	readonly #maxBytes: number;
	readonly #length = new Varint();
	readonly #bytes = new HeaderScanner();
	#frames = 0;

	constructor(maxBytes: number) {
		this.#maxBytes = maxBytes;
	}

	get frames(): number {
		return this.#frames;
	}

	get inside(): boolean {
		return this.#bytes.inside || this.#length.begun;
	}

	/** Counts the frames that start in `data`. Returns undefined if one exceeds `maxBytes`. */
	count(data: Uint8Array | Uint8ArrayList): number | undefined {
		const before = this.#frames;
		return this.#bytes.walk(data, (byte) => this.#look(byte)) ? this.#frames - before : undefined;
	}

	#look(byte: number): number | undefined {
		const length = this.#length.push(byte);
		if (length === undefined) return 0;
		if (length > this.#maxBytes) return undefined;
		this.#frames += 1;
		return length;
	}
}
