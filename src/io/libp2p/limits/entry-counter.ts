/**
 * Counts the frames, messages, subscriptions and control entries on a gossipsub stream before gossipsub parses them. A
 * byte quota is not enough, because a 1 MiB frame can hold 40,000 one-byte messages.
 *
 * RPC { subscriptions = 1, publish = 2, control = 3 }
 * ControlMessage { ihave = 1, iwant = 2, graft = 3, prune = 4, idontwant = 5 }
 */
import type { Uint8ArrayList } from 'uint8arraylist';
import { Varint } from './scanner.ts';
import type { FrameProgress } from './stream-watch.ts';

/** The counter descends into this field to count each control entry. A graft has the same number, but is small. */
const CONTROL = 3;

/** What the next byte belongs to. */
type Expected = 'frame-length' | 'tag' | 'value' | 'field-length';

export class EntryCounter implements FrameProgress {
	readonly #maxFrameBytes: number;
	readonly #number = new Varint();
	#expected: Expected = 'frame-length';
	#field = 0;
	/** Bytes left in the frame, and how many of them to skip. */
	#left = 0;
	#skip = 0;
	#frames = 0;
	#malformed = 0;

	constructor(maxFrameBytes: number) {
		this.#maxFrameBytes = maxFrameBytes;
	}

	get frames(): number {
		return this.#frames;
	}

	get inside(): boolean {
		return this.#expected !== 'frame-length' || this.#number.begun;
	}

	/** The number of frames that are not valid protobuf. */
	get malformed(): number {
		return this.#malformed;
	}

	/** Counts the frames and entries that start in `data`. Returns undefined if a frame exceeds `maxFrameBytes`. */
	count(data: Uint8Array | Uint8ArrayList): number | undefined {
		let entries = 0;
		for (const chunk of data instanceof Uint8Array ? [data] : data) {
			for (let at = 0; at < chunk.byteLength; ) {
				const step = Math.min(this.#skip, chunk.byteLength - at);
				if (step > 0) {
					this.#skip -= step;
					this.#left -= step;
					at += step;
				} else {
					const begun = this.#byte(chunk[at] ?? 0);
					if (begun === undefined) return undefined;
					entries += begun;
					at += 1;
				}
				if (this.#left === 0 && this.#expected !== 'frame-length') this.#endFrame();
			}
		}
		return entries;
	}

	/** Returns 1 if the byte completes a frame length or a field tag. */
	#byte(byte: number): number | undefined {
		const inFrame = this.#expected !== 'frame-length';
		if (inFrame) this.#left -= 1;
		const value = this.#number.push(byte);
		if (value === undefined) return 0;
		if (!inFrame) {
			if (value > this.#maxFrameBytes) return undefined;
			this.#left = value;
			this.#frames += 1;
			this.#expected = 'tag';
			return 1;
		}
		if (this.#expected === 'tag') {
			this.#tag(value);
			return 1;
		}
		if (this.#expected === 'field-length' && this.#field !== CONTROL) this.#skip = Math.min(value, this.#left);
		this.#expected = 'tag';
		return 0;
	}

	/** The wire type determines the field's length. After an unknown wire type, the rest of the frame is skipped. */
	#tag(tag: number): void {
		this.#field = Math.floor(tag / 8);
		const wireType = tag % 8;
		if (wireType === 2) this.#expected = 'field-length';
		else if (wireType === 0) this.#expected = 'value';
		else if (wireType === 1 || wireType === 5) this.#skip = Math.min(wireType === 1 ? 8 : 4, this.#left);
		else {
			this.#skip = this.#left;
			this.#malformed += 1;
		}
	}

	#endFrame(): void {
		this.#number.reset();
		this.#skip = 0;
		this.#expected = 'frame-length';
	}
}
