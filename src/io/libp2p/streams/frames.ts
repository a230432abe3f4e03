/**
 * Length-prefixed frames (u32, big-endian) with backpressure. The readers in @libp2p/utils have none: `for await`
 * buffers without bound, and `lpStream` aborts the stream when its buffer is full.
 */

import { addAbortListener } from 'node:events';
import type { Stream } from '@libp2p/interface';
import { Uint8ArrayList } from 'uint8arraylist';
import { assert, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';

const HEADER_BYTES = 4;
/** One write holds a full frame or several small ones. */
const PIECE_BYTES = HEADER_BYTES + limits.bulkFrameBytes;
/** High and low watermarks for unread bytes. Two buffered frames keep the connection busy. */
const PAUSE_ABOVE = 2 * limits.bulkFrameBytes;
const RESUME_BELOW = limits.bulkFrameBytes;

/** True for errors that are protocol violations by the peer. */
export function isViolation(error: unknown): error is PosterError {
	return error instanceof PosterError && GARBAGE.has(error.code);
}
const GARBAGE: ReadonlySet<string> = new Set(['stream-too-long', 'stream-truncated', 'stream-bad-request']);

/** Waits for one of the named events. Rejects with the signal's reason. */
async function eventOf(stream: Stream, names: readonly StreamEvent[], signal: AbortSignal): Promise<void> {
	signal.throwIfAborted();
	const { promise, resolve, reject } = Promise.withResolvers<void>();
	const onEvent = (): void => resolve();
	for (const name of names) stream.addEventListener(name, onEvent);
	using _ = addAbortListener(signal, () => reject(signal.reason));
	try {
		await promise;
	} finally {
		for (const name of names) stream.removeEventListener(name, onEvent);
	}
}
type StreamEvent = 'message' | 'drain' | 'close' | 'remoteCloseWrite' | 'end';

/** The stream's only reader. Between reads it buffers at most `PAUSE_ABOVE` plus one window. */
export class FrameReader {
	readonly #stream: Stream;
	readonly #unread = new Uint8ArrayList();
	#failure: Error | undefined;
	/** Bytes needed by the pending read, which may exceed `PAUSE_ABOVE`. */
	#wanted = 0;

	constructor(stream: Stream) {
		this.#stream = stream;
		stream.addEventListener('close', (event) => {
			this.#failure ??= event.error;
		});
		stream.addEventListener('message', (event) => {
			this.#unread.append(event.data);
			this.#pauseIfFull();
		});
	}

	/** Returns the next frame, or undefined if the sender closed at a frame boundary. */
	async read(maxBytes: number, signal: AbortSignal): Promise<Uint8Array | undefined> {
		if (!(await this.#has(HEADER_BYTES, signal))) {
			if (this.#unread.byteLength === 0) return undefined;
			throw new PosterError('stream-truncated', 'the stream ended inside a frame header');
		}
		const length = this.#unread.getUint32(0);
		if (length > maxBytes) {
			throw new PosterError('stream-too-long', 'a frame is longer than allowed', { meta: { length, maxBytes } });
		}
		if (!(await this.#has(HEADER_BYTES + length, signal))) {
			throw new PosterError('stream-truncated', 'the stream ended inside a frame', { meta: { length } });
		}
		const frame = this.#unread.subarray(HEADER_BYTES, HEADER_BYTES + length);
		this.#unread.consume(HEADER_BYTES + length);
		if (this.#unread.byteLength < RESUME_BELOW) this.#resume();
		return frame;
	}

	/** Reads a single frame and the end of the stream. Returns undefined if the stream had no frame. */
	async readOnly(maxBytes: number, signal: AbortSignal): Promise<Uint8Array | undefined> {
		const frame = await this.read(maxBytes, signal);
		if (frame !== undefined) await this.readEnd(signal);
		return frame;
	}

	/** Waits for the sender to close. An open stream would keep buffering data that nobody reads. */
	async readEnd(signal: AbortSignal): Promise<void> {
		if ((await this.read(0, signal)) === undefined) return;
		throw new PosterError('stream-too-long', 'unexpected frame at the end of the stream');
	}

	/** Waits until `count` bytes are buffered. Returns false if the sender closes first. */
	async #has(count: number, signal: AbortSignal): Promise<boolean> {
		this.#wanted = count;
		while (this.#unread.byteLength < count) {
			if (this.#resume()) continue;
			if (this.#failure !== undefined) throw this.#failure;
			if (this.#ended()) return false;
			await eventOf(this.#stream, ['message', 'close', 'remoteCloseWrite', 'end'], signal);
		}
		return true;
	}

	/** Returns true if the stream was paused. */
	#resume(): boolean {
		if (this.#stream.readStatus !== 'paused') return false;
		this.#stream.resume();
		return true;
	}

	#pauseIfFull(): void {
		const full = this.#unread.byteLength >= Math.max(PAUSE_ABOVE, this.#wanted);
		if (full && this.#stream.readStatus === 'readable') this.#stream.pause();
	}

	#ended(): boolean {
		const { remoteWriteStatus, readStatus, readBufferLength } = this.#stream;
		return readBufferLength === 0 && (remoteWriteStatus !== 'writable' || readStatus === 'closed');
	}
}

/** Resolves when the transport has accepted the frame. The caller must not modify the bytes afterwards. */
export async function writeFrame(stream: Stream, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
	await writeAll(stream, new Uint8ArrayList(headerOf(bytes), bytes), signal);
}

/**
 * Coalesces frames into writes of up to `PIECE_BYTES`, because each write costs an encryption, two socket writes and a
 * window update. At most one write, one window and the socket buffer are pending.
 */
export class FrameWriter {
	readonly #stream: Stream;
	readonly #signal: AbortSignal;
	#pending = new Uint8ArrayList();
	#flushing: NodeJS.Immediate | undefined;
	#writing = false;

	constructor(stream: Stream, signal: AbortSignal) {
		this.#stream = stream;
		this.#signal = signal;
	}

	/** Calls must not overlap. Also rejects if an earlier frame failed. */
	async write(bytes: Uint8Array): Promise<void> {
		assert(!this.#writing, 'writes do not overlap');
		this.#writing = true;
		try {
			await this.#write(bytes);
		} finally {
			this.#writing = false;
		}
	}

	async #write(bytes: Uint8Array): Promise<void> {
		this.#signal.throwIfAborted();
		if (this.#pending.byteLength + HEADER_BYTES + bytes.byteLength > PIECE_BYTES) await this.flush();
		this.#pending.append(headerOf(bytes), bytes);
		if (this.#pending.byteLength === PIECE_BYTES) await this.flush();
		// Flush a partial write if no further frame arrives in this event loop turn.
		else this.#flushing ??= setImmediate(() => this.#flushLate());
	}

	async flush(): Promise<void> {
		clearImmediate(this.#flushing);
		this.#flushing = undefined;
		if (this.#pending.byteLength === 0) return;
		const piece = this.#pending;
		this.#pending = new Uint8ArrayList();
		await writeAll(this.#stream, piece, this.#signal);
	}

	#flushLate(): void {
		this.flush().catch((error: unknown) => {
			this.#stream.abort(error instanceof Error ? error : new Error('write failed', { cause: error }));
		});
	}
}

function headerOf(bytes: Uint8Array): Uint8Array {
	assert(bytes.byteLength <= 0xffffffff, 'a frame has a 32-bit length');
	const header = new Uint8Array(HEADER_BYTES);
	new DataView(header.buffer).setUint32(0, bytes.byteLength);
	return header;
}

async function writeAll(stream: Stream, bytes: Uint8ArrayList, signal: AbortSignal): Promise<void> {
	signal.throwIfAborted();
	stream.send(bytes);
	// One drain event may not free enough space. `onDrain()` would reject with libp2p's errors instead of ours.
	while (stream.writableNeedsDrain) {
		if (stream.status !== 'open') throw new PosterError('stream-reset', 'the stream closed while writing');
		await eventOf(stream, ['drain', 'close'], signal);
	}
}
