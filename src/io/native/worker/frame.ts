/**
 * Frames of the native worker's pipes (docs/development/worker-protocol.md): u32 LE total ‖ u32 LE header length ‖ JSON ‖ body.
 * The decoder copies a byte at most once and holds only bytes that arrived: a prefix alone allocates nothing.
 */
import { Uint8ArrayList } from 'uint8arraylist';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';

/** One frame of the native worker: a whole partition of vanilla proofs is 58.7 MB. */
export const NATIVE_FRAME_BYTES = 64 * 1024 * 1024;

export type FrameHeader = Readonly<Record<string, unknown>>;

export interface NativeFrame {
	readonly header: FrameHeader;
	/** May be a view of a larger chunk: copy what is kept for long. */
	readonly body: Uint8Array;
}

/** The encoding on a worker's stdin and stdout. */
export interface WireFormat {
	decoder(): { push(chunk: Buffer): Iterable<NativeFrame> };
	/** Returns the pieces to write, in order. */
	encode(header: FrameHeader, body: Uint8Array): readonly Uint8Array[];
}

const PREFIX_BYTES = 8;
export const NO_BODY = new Uint8Array(0);

/** Prefix and header as one buffer; the body follows as it is, so that bulk bytes are not copied. */
export function frameHead(header: FrameHeader, bodyBytes: number): Buffer {
	const json = Buffer.from(JSON.stringify(header));
	if (json.length > limits.nativeHeaderBytes) throw frameError(`a header of ${json.length} bytes`);
	const total = 4 + json.length + bodyBytes;
	if (total > NATIVE_FRAME_BYTES) throw frameError(`a frame of ${total} bytes`);
	const head = Buffer.allocUnsafe(PREFIX_BYTES + json.length);
	head.writeUInt32LE(total, 0);
	head.writeUInt32LE(json.length, 4);
	json.copy(head, PREFIX_BYTES);
	return head;
}

/** Cuts a byte stream into frames. Throws `native-protocol` at the first byte that cannot belong to one. */
export class FrameDecoder {
	readonly #held = new Uint8ArrayList();

	/** Frames completed by the chunk, in order. */
	*push(chunk: Buffer): Generator<NativeFrame> {
		this.#held.append(chunk);
		while (this.#held.length >= PREFIX_BYTES) {
			const { frameBytes, bodyStart } = readPrefix(this.#peek(PREFIX_BYTES));
			if (this.#held.length < frameBytes) return;
			const frame = this.#peek(frameBytes);
			this.#held.consume(frameBytes);
			const header = parseHeader(frame.toString('utf8', PREFIX_BYTES, bodyStart), 'a header');
			const body = frame.subarray(bodyStart);
			yield { header, body: body.length === 0 ? NO_BODY : body };
		}
	}

	/** Returns the first bytes. Copies them only if they span several chunks. */
	#peek(bytes: number): Buffer {
		const { buffer, byteOffset } = this.#held.subarray(0, bytes);
		return Buffer.from(buffer, byteOffset, bytes);
	}
}

/** Both results include the prefix. */
function readPrefix(prefix: Buffer): { frameBytes: number; bodyStart: number } {
	const total = prefix.readUInt32LE(0);
	const header = prefix.readUInt32LE(4);
	if (total > NATIVE_FRAME_BYTES) throw frameError(`a frame of ${total} bytes`);
	if (header > limits.nativeHeaderBytes || total < 4 + header) throw frameError(`a header of ${header} bytes`);
	return { frameBytes: 4 + total, bodyStart: PREFIX_BYTES + header };
}

/** The format of docs/development/worker-protocol.md. */
export const FRAMES: WireFormat = {
	decoder: () => new FrameDecoder(),
	encode: (header, body) => [frameHead(header, body.length), body],
};

/** `what` names the text in the error. */
export function parseHeader(text: string, what: string): FrameHeader {
	let value: unknown;
	try {
		value = JSON.parse(text);
	} catch (cause) {
		throw frameError(`${what} that is not JSON`, cause);
	}
	if (typeof value !== 'object' || value === null || Array.isArray(value))
		throw frameError(`${what} that is not an object`);
	return value as FrameHeader;
}

/** Advice for a protocol error of the built-in worker. */
export const FRAME_ADVICE = 'The binary is not a poster-native of this version: unset POSTER_NATIVE, or rebuild it.';

/** A frame or field that docs/development/worker-protocol.md does not allow. */
export function frameError(what: string, cause?: unknown): PosterError {
	return new PosterError('native-protocol', `worker protocol error: ${what}`, { cause, advice: FRAME_ADVICE });
}

/** Field of a header that must be a string. */
export function textField(header: FrameHeader, name: string): string {
	const value = header[name];
	if (typeof value !== 'string') throw frameError(`a ${String(header['type'])} frame without text "${name}"`);
	return value;
}

/** Field of a header that must be a finite number >= 0. */
export function numberField(header: FrameHeader, name: string): number {
	const value = header[name];
	if (typeof value !== 'number' || !(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) {
		throw frameError(`a ${String(header['type'])} frame without number "${name}"`);
	}
	return value;
}

/** Field of a header that must be true or false. */
export function booleanField(header: FrameHeader, name: string): boolean {
	const value = header[name];
	if (typeof value !== 'boolean') throw frameError(`a ${String(header['type'])} frame without boolean "${name}"`);
	return value;
}
