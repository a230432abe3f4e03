/** Incremental parsers for the frame counters, which see a stream in arbitrary chunks. */
import type { Uint8ArrayList } from 'uint8arraylist';

/** Visits the header bytes of a stream and skips the payloads, in constant time per chunk and without buffering. */
export class HeaderScanner {
	#payloadLeft = 0;

	/** True in the middle of a payload. */
	get inside(): boolean {
		return this.#payloadLeft > 0;
	}

	/** `onHeaderByte` returns how many bytes to skip after this one, or undefined to stop. Returns false if it stopped. */
	walk(data: Uint8Array | Uint8ArrayList, onHeaderByte: (byte: number) => number | undefined): boolean {
		for (const chunk of data instanceof Uint8Array ? [data] : data) {
			for (let at = this.#skipPayload(chunk.byteLength); at < chunk.byteLength;) {
				const skip = onHeaderByte(chunk[at] ?? 0);
				if (skip === undefined) return false;
				this.#payloadLeft = skip;
				at += 1;
				at += this.#skipPayload(chunk.byteLength - at);
			}
		}
		return true;
	}

	#skipPayload(available: number): number {
		const skipped = Math.min(this.#payloadLeft, available);
		this.#payloadLeft -= skipped;
		return skipped;
	}
}

/** A varint of five bytes holds 35 bits; no legal length or tag needs more. */
const MAX_BITS = 35;

/**
 * Decodes an unsigned varint one byte at a time. `uint8-varint` needs all bytes at once, but a varint may span chunks.
 */
export class Varint {
	#value = 0;
	#shift = 0;

	/** Returns the value after its last byte and undefined before. Returns Infinity for an overlong varint. */
	push(byte: number): number | undefined {
		const value = this.#value + (byte & 0x7f) * 2 ** this.#shift;
		const bits = this.#shift + 7;
		const more = (byte & 0x80) !== 0;
		if (more && bits < MAX_BITS) {
			this.#value = value;
			this.#shift = bits;
			return undefined;
		}
		this.reset();
		return more ? Number.POSITIVE_INFINITY : value;
	}

	/** True in the middle of a varint. */
	get begun(): boolean {
		return this.#shift > 0;
	}

	reset(): void {
		this.#value = 0;
		this.#shift = 0;
	}
}
