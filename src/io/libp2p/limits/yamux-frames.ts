/**
 * Counts the costly frames of a yamux connection without buffering: new streams, pings, small frames and data for
 * closed streams. A header has 12 bytes: version, type, flags (u16), stream (u32), length (u32).
 * yamux-guard.ts charges the counts to the peer's quotas before the muxer sees the bytes.
 */
import type { Uint8ArrayList } from 'uint8arraylist';
import { limits } from '../../../domain/limits.ts';
import { HeaderScanner } from './scanner.ts';

const HEADER_BYTES = 12;
const TYPE_OFFSET = 1;
const FLAGS_OFFSET = 3;
const STREAM_OFFSET = 4;
const LENGTH_OFFSET = 8;
const TYPE_DATA = 0;
const TYPE_PING = 2;
const FLAG_SYN = 1;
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
	readonly #scanner = new HeaderScanner();
	/** Header bytes read so far. */
	#offset = 0;
	#type = 0;
	#flags = 0;
	#stream = 0;
	#length = 0;
	/** Streams opened within the current chunk, which the muxer has not seen yet. */
	readonly #justOpened = new Set<number>();

	/** `isOpen` reflects the muxer's state before the current chunk. */
	constructor(isOpen: (stream: number) => boolean) {
		this.#isOpen = isOpen;
	}

	/** Counts the frames whose header ends in `data`. */
	count(data: Uint8Array | Uint8ArrayList): FrameCounts {
		const counts = { opened: 0, pings: 0, small: 0, stray: 0 };
		this.#justOpened.clear();
		this.#scanner.walk(data, (byte) => (this.#readHeaderByte(byte) ? this.#countFrame(counts) : 0));
		return counts;
	}

	/** True when the header is complete. */
	#readHeaderByte(byte: number): boolean {
		if (this.#offset === TYPE_OFFSET) this.#type = byte;
		// Only the low byte of the flags is used.
		else if (this.#offset === FLAGS_OFFSET) this.#flags = byte;
		else if (this.#offset >= LENGTH_OFFSET) this.#length = this.#length * 0x100 + byte;
		else if (this.#offset >= STREAM_OFFSET) this.#stream = this.#stream * 0x100 + byte;
		this.#offset += 1;
		return this.#offset === HEADER_BYTES;
	}

	/** Counts the frame and returns its payload length. */
	#countFrame(counts: { -readonly [Key in keyof FrameCounts]: number }): number {
		if (this.#type === TYPE_PING) counts.pings += 1;
		else if ((this.#flags & FLAG_SYN) !== 0) {
			counts.opened += 1;
			this.#justOpened.add(this.#stream);
		}
		const dataBytes = this.#type === TYPE_DATA ? this.#length : 0;
		if (dataBytes < SMALL_BYTES) counts.small += 1;
		// `YamuxGuard` aborts frames that are longer than the window.
		if (dataBytes > 0 && !this.#isStreamOpen()) counts.stray += Math.min(dataBytes, limits.streamWindowBytes);
		this.#offset = 0;
		this.#stream = 0;
		this.#length = 0;
		return dataBytes;
	}

	#isStreamOpen(): boolean {
		return this.#justOpened.has(this.#stream) || this.#isOpen(this.#stream);
	}
}
