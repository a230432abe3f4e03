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
	readonly #scanner = new HeaderScanner();
	frames = 0;

	constructor(maxBytes: number) {
		this.#maxBytes = maxBytes;
	}

	get inside(): boolean {
		return this.#scanner.inside || this.#length.begun;
	}

	/** Counts the frames that start in `data`. Returns undefined if one exceeds `maxBytes`. */
	count(data: Uint8Array | Uint8ArrayList): number | undefined {
		const before = this.frames;
		return this.#scanner.walk(data, (byte) => this.#readLengthByte(byte)) ? this.frames - before : undefined;
	}

	/** Returns how many bytes the scanner skips next: the whole payload, once its length is complete. */
	#readLengthByte(byte: number): number | undefined {
		const length = this.#length.push(byte);
		if (length === undefined) return 0;
		if (length > this.#maxBytes) return undefined;
		this.frames += 1;
		return length;
	}
}
