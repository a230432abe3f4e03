/**
 * Reads one file of the flight recorder, a segment, for a replay. `FrameFile` splits it into frames (format.ts), and
 * `SegmentReader` decodes them. A file is torn if it ends in an incomplete frame, as after a crash. The steps before
 * that frame can still be read.
 *
 * Memory is bounded by one frame plus the snapshot, even for a corrupt file.
 */
import { type FileHandle, open } from 'node:fs/promises';
import type { State } from '../../../core/poster.ts';
import { type RecordedStep, readSnapshot, readSteps, Unpacker } from '../../../core/recording/index.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { fileError } from '../home/files.ts';
import { decodeFrame, decodeHeader, FRAME_HEAD_BYTES, type Frame, MAGIC, type SegmentHeader } from './format.ts';

/** An open segment, to be read once and in this order: header, state, steps. */
export class SegmentReader {
	readonly header: SegmentHeader;
	readonly #path: string;
	readonly #file: FrameFile;
	readonly #unpacker = new Unpacker();
	/** The frame after the snapshot. */
	#nextFrame: Frame | undefined;

	private constructor(path: string, file: FrameFile, header: SegmentHeader) {
		this.#path = path;
		this.#file = file;
		this.header = header;
	}

	/** Rejects with `recording-bad` (not a recording), `recording-torn` (truncated) or `file-io`. */
	static async open(path: string): Promise<SegmentReader> {
		const file = await FrameFile.open(path);
		try {
			const frame = await file.next();
			if (frame === undefined) throw tornRecording(path);
			const header = decodeHeader(frame);
			if (header !== undefined) return new SegmentReader(path, file, header);
			throw badRecording(path, 'its header is invalid');
		} catch (error) {
			await file.close();
			throw error;
		}
	}

	/** Bytes after the last complete frame, left by a crash or by a node that is still writing. */
	get tornBytes(): number {
		return this.#file.tornBytes;
	}

	/** The core's state before the first step. Rejects `recording-torn`, `recording-bad`. */
	async state(): Promise<State> {
		const parts: Uint8Array[] = [];
		let bytes = 0;
		for (;;) {
			this.#nextFrame = await this.#file.next();
			if (this.#nextFrame?.kind !== 'snapshot') break;
			bytes += this.#nextFrame.content.length;
			if (bytes > limits.snapshotBytes + limits.recorderFrameBytes)
				throw badRecording(this.#path, 'its state is too large');
			parts.push(this.#nextFrame.content);
		}
		try {
			return this.#decoded(() => readSnapshot(this.#unpacker.read(Buffer.concat(parts))));
		} catch (error) {
			throw this.#nextFrame === undefined ? tornRecording(this.#path, error) : error;
		}
	}

	/** Rejects with `recording-bad` at the first invalid frame. */
	async *steps(): AsyncGenerator<RecordedStep> {
		let { now } = this.header;
		for (; this.#nextFrame !== undefined; this.#nextFrame = await this.#file.next()) {
			const { kind, content } = this.#nextFrame;
			if (kind !== 'steps') throw badRecording(this.#path, `a ${kind} where steps are expected`);
			const steps = readSteps(this.#unpacker.read(content), now);
			for (;;) {
				const { done, value } = this.#decoded(() => steps.next());
				if (done === true) break;
				now = value.now;
				yield value;
			}
		}
	}

	close(): Promise<void> {
		return this.#file.close();
	}

	#decoded<T>(decode: () => T): T {
		try {
			return decode();
		} catch (error) {
			if (!isPosterError(error)) throw error;
			throw badRecording(this.#path, error.message, error);
		}
	}
}

class FrameFile {
	readonly #path: string;
	readonly #file: FileHandle;
	readonly #size: number;
	#position = MAGIC.length;
	tornBytes = 0;

	private constructor(path: string, file: FileHandle, size: number) {
		this.#path = path;
		this.#file = file;
		this.#size = size;
	}

	static async open(path: string): Promise<FrameFile> {
		const file = await open(path, 'r').catch((error: unknown) => {
			throw fileError(path, error);
		});
		const { size } = await file.stat();
		const frames = new FrameFile(path, file, size);
		try {
			// The file was created but never written.
			if (size === 0) throw tornRecording(path);
			const magic = size < MAGIC.length ? undefined : await frames.#read(0, MAGIC.length);
			if (magic?.equals(MAGIC) === true) return frames;
			throw badRecording(path, `it does not begin with ${JSON.stringify(MAGIC.toString('latin1'))}`);
		} catch (error) {
			await file.close();
			throw error;
		}
	}

	/** Returns undefined at the end of the file, and from the first incomplete frame on. */
	async next(): Promise<Frame | undefined> {
		const left = this.#size - this.#position;
		if (left === 0 || this.tornBytes > 0) return undefined;
		const head = left < FRAME_HEAD_BYTES ? undefined : await this.#read(this.#position, FRAME_HEAD_BYTES);
		if (head === undefined) return this.#markTorn();
		const length = head.readUInt32BE(0);
		const checksum = head.readUInt32BE(4);
		if (length === 0 || length > limits.recorderFrameBytes || length > left - FRAME_HEAD_BYTES) return this.#markTorn();
		const payload = await this.#read(this.#position + FRAME_HEAD_BYTES, length);
		const frame = payload && decodeFrame(payload, checksum);
		if (frame === undefined) return this.#markTorn();
		this.#position += FRAME_HEAD_BYTES + length;
		return frame;
	}

	#markTorn(): undefined {
		this.tornBytes = this.#size - this.#position;
	}

	async close(): Promise<void> {
		await this.#file.close();
	}

	/** Returns undefined if the file has shrunk. */
	async #read(position: number, length: number): Promise<Buffer | undefined> {
		const bytes = Buffer.alloc(length);
		try {
			const { bytesRead } = await this.#file.read(bytes, 0, length, position);
			return bytesRead === length ? bytes : undefined;
		} catch (error) {
			throw fileError(this.#path, error);
		}
	}
}

export function badRecording(path: string, why: string, cause?: unknown): PosterError {
	return new PosterError('recording-bad', `${path} is not a valid recording: ${why}`, {
		cause,
		advice: "Pass the `recorder` directory in a node's home, or one of its files.",
		meta: { path },
	});
}

function tornRecording(path: string, cause?: unknown): PosterError {
	return new PosterError('recording-torn', `${path} is truncated before the end of its snapshot`, {
		cause,
		advice: 'The node was killed while starting this segment. Replay the previous segment.',
		meta: { path },
	});
}
