/**
 * Counts the frames, messages, subscriptions and control entries on a gossipsub stream before gossipsub parses them. A
 * byte quota is not enough, because a 1 MiB frame can hold 40,000 one-byte messages.
 *
 * A frame is a varint length and a protobuf `RPC`. Each entry is one protobuf field, so we count the tags of the fields
 * and skip their contents. Nothing is buffered: a chunk may end anywhere, and the next one goes on from there.
 *
 * RPC { subscriptions = 1, publish = 2, control = 3 }
 * ControlMessage { ihave = 1, iwant = 2, graft = 3, prune = 4, idontwant = 5 }
 */
import type { Uint8ArrayList } from 'uint8arraylist';
import { Varint } from './scanner.ts';
import type { FrameProgress } from './stream-watch.ts';

/** The counter descends into this field to count each control entry. A graft has the same number, but is small. */
const CONTROL = 3;
/** The low three bits of a protobuf tag. The other bits are the field number. */
const WIRE_TYPE = { varint: 0, fixed64: 1, lengthPrefixed: 2, fixed32: 5 } as const;

/** What the next byte belongs to. */
type Expected = 'frame-length' | 'tag' | 'value' | 'field-length';

export class EntryCounter implements FrameProgress {
	readonly #maxFrameBytes: number;
	readonly #varint = new Varint();
	#expected: Expected = 'frame-length';
	#field = 0;
	#frameBytesLeft = 0;
	#bytesToSkip = 0;
	frames = 0;
	/** The number of frames that are not valid protobuf. */
	malformed = 0;

	constructor(maxFrameBytes: number) {
		this.#maxFrameBytes = maxFrameBytes;
	}

	get inside(): boolean {
		return this.#expected !== 'frame-length' || this.#varint.begun;
	}

	/** Counts the frames and entries that start in `data`. Returns undefined if a frame exceeds `maxFrameBytes`. */
	count(data: Uint8Array | Uint8ArrayList): number | undefined {
		let entries = 0;
		for (const chunk of data instanceof Uint8Array ? [data] : data) {
			for (let at = 0; at < chunk.byteLength;) {
				const skipped = Math.min(this.#bytesToSkip, chunk.byteLength - at);
				if (skipped > 0) {
					this.#bytesToSkip -= skipped;
					this.#frameBytesLeft -= skipped;
					at += skipped;
				} else {
					const newEntries = this.#readByte(chunk[at] ?? 0);
					if (newEntries === undefined) return undefined;
					entries += newEntries;
					at += 1;
				}
				if (this.#frameBytesLeft === 0 && this.#expected !== 'frame-length') this.#endFrame();
			}
		}
		return entries;
	}

	/** Returns 1 if the byte completes a frame length or a field tag, and otherwise 0. Undefined if the frame is too long. */
	#readByte(byte: number): number | undefined {
		const inFrame = this.#expected !== 'frame-length';
		if (inFrame) this.#frameBytesLeft -= 1;
		const value = this.#varint.push(byte);
		if (value === undefined) return 0;
		if (!inFrame) {
			if (value > this.#maxFrameBytes) return undefined;
			this.#frameBytesLeft = value;
			this.frames += 1;
			this.#expected = 'tag';
			return 1;
		}
		if (this.#expected === 'tag') {
			this.#readTag(value);
			return 1;
		}
		if (this.#expected === 'field-length' && this.#field !== CONTROL)
			this.#bytesToSkip = Math.min(value, this.#frameBytesLeft);
		this.#expected = 'tag';
		return 0;
	}

	/** The wire type determines the field's length. After an unknown wire type, the rest of the frame is skipped. */
	#readTag(tag: number): void {
		this.#field = Math.floor(tag / 8);
		const wireType = tag % 8;
		if (wireType === WIRE_TYPE.lengthPrefixed) this.#expected = 'field-length';
		else if (wireType === WIRE_TYPE.varint) this.#expected = 'value';
		else if (wireType === WIRE_TYPE.fixed64) this.#bytesToSkip = Math.min(8, this.#frameBytesLeft);
		else if (wireType === WIRE_TYPE.fixed32) this.#bytesToSkip = Math.min(4, this.#frameBytesLeft);
		else {
			this.#bytesToSkip = this.#frameBytesLeft;
			this.malformed += 1;
		}
	}

	#endFrame(): void {
		this.#varint.reset();
		this.#bytesToSkip = 0;
		this.#expected = 'frame-length';
	}
}
