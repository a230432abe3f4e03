/**
 * Counts the costly frames of a yamux connection without buffering: new streams, pings, small frames and data for
 * closed streams. A header has 12 bytes: version, type, flags (u16), stream (u32), length (u32).
 */
import type { Uint8ArrayList } from 'uint8arraylist';
import { limits } from '../../../domain/limits.ts';
import { HeaderScanner } from './scanner.ts';

const HEADER_BYTES = 12;
const TYPE = 1;
const FLAGS = 3;
const STREAM = 4;
const LENGTH = 8;
const DATA = 0;
const PING = 2;
const SYN = 1;
/** Below this size, per-frame overhead dominates the cost. */
const SMALL_BYTES = 1024;

export interface FrameCounts {
	readonly opened: number;
	readonly pings: number;
	readonly small: number;
	/** Bytes for streams that are not open. */
	readonly stray: number;
}

export class YamuxFrames {
	readonly #isOpen: (stream: number) => boolean;
	readonly #bytes = new HeaderScanner();
	/** Header bytes read so far. */
	#at = 0;
	#type = 0;
	#flags = 0;
	#stream = 0;
	#length = 0;
	/** Streams opened within the current chunk, which the muxer has not seen yet. */
	readonly #fresh = new Set<number>();

	/** `isOpen` reflects the muxer's state before the current chunk. */
	constructor(isOpen: (stream: number) => boolean) {
		this.#isOpen = isOpen;
	}

	/** Counts the frames whose header ends in `data`. */
	count(data: Uint8Array | Uint8ArrayList): FrameCounts {
		const counts = { opened: 0, pings: 0, small: 0, stray: 0 };
		this.#fresh.clear();
		this.#bytes.walk(data, (byte) => (this.#headerByte(byte) ? this.#add(counts) : 0));
		return counts;
	}

	/** True when the header is complete. */
	#headerByte(byte: number): boolean {
		if (this.#at === TYPE) this.#type = byte;
		// Only the low byte of the flags is used.
		else if (this.#at === FLAGS) this.#flags = byte;
		else if (this.#at >= LENGTH) this.#length = this.#length * 0x100 + byte;
		else if (this.#at >= STREAM) this.#stream = this.#stream * 0x100 + byte;
		this.#at += 1;
		return this.#at === HEADER_BYTES;
	}

	/** Counts the frame and returns its payload length. */
	#add(counts: { -readonly [Key in keyof FrameCounts]: number }): number {
		if (this.#type === PING) counts.pings += 1;
		else if ((this.#flags & SYN) !== 0) {
			counts.opened += 1;
			this.#fresh.add(this.#stream);
		}
		const dataBytes = this.#type === DATA ? this.#length : 0;
		if (dataBytes < SMALL_BYTES) counts.small += 1;
		// `YamuxGuard` aborts frames that are longer than the window.
		if (dataBytes > 0 && !this.#isRead()) counts.stray += Math.min(dataBytes, limits.streamWindowBytes);
		this.#at = 0;
		this.#stream = 0;
		this.#length = 0;
		return dataBytes;
	}

	#isRead(): boolean {
		return this.#fresh.has(this.#stream) || this.#isOpen(this.#stream);
	}
}
