/** Encodes the core's state and steps as the frames of one segment. Does no I/O. */
import type { Event, Step } from '../../../core/api.ts';
import type { State } from '../../../core/poster.ts';
import { noticesOf, Packer, putEvent, putOutcome, putSnapshot } from '../../../core/recording/index.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { RunningDigest } from './digest.ts';
import { encodeFrame, encodeHeader, MAGIC, type SegmentHeader } from './format.ts';

export class SegmentWriter {
	readonly #packer = new Packer();
	readonly #digest = new RunningDigest();
	/** The time of the previous event. Each event records only the time since then. */
	#before: number;
	/** Frames that `take` has not returned yet. */
	#frames: Uint8Array[];
	#framed = 0;

	constructor(header: SegmentHeader) {
		this.#before = header.now;
		this.#frames = [MAGIC, encodeHeader(header)];
	}

	/** The size of all steps so far. */
	get bytes(): number {
		return this.#framed + this.#packer.length;
	}

	/** Bytes of steps that are not framed yet. */
	get waiting(): number {
		return this.#packer.length;
	}

	/** Writes the snapshot. The caller may yield to the event loop between iterations but must not step the core. */
	*begin(state: State): Generator<void> {
		for (const _ of putSnapshot(this.#packer, state)) {
			if (this.#packer.length >= limits.recorderSliceBytes) this.#frame('snapshot');
			if (this.#framed > limits.snapshotBytes) throw tooLarge(this.#framed);
			yield;
		}
		this.#frame('snapshot');
		this.#framed = 0;
	}

	event(event: Event, now: number): void {
		putEvent(this.#packer, event, now - this.#before);
		this.#before = now;
	}

	outcome(step: Step): void {
		putOutcome(this.#packer, this.#digest.add(step), noticesOf(step));
	}

	/** Returns the bytes since the last call. Call only between steps or after a crash of the core. */
	take(): Uint8Array {
		if (this.#packer.length > 0) this.#frame('steps');
		const bytes = Buffer.concat(this.#frames);
		this.#frames = [];
		return bytes;
	}

	#frame(kind: 'snapshot' | 'steps'): void {
		const frame = encodeFrame(kind, this.#packer.take());
		this.#frames.push(frame);
		this.#framed += frame.length;
	}
}

function tooLarge(bytes: number): PosterError {
	return new PosterError('recorder-snapshot', `the core's state is too large to record: over ${bytes} bytes`, {
		meta: { bytes },
	});
}
