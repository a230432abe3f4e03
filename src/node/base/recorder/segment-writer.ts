/**
 * Encodes one file of the flight recorder, a segment, in memory (format.ts). The recorder calls `begin` once for the
 * snapshot of the core's state, then `event` and `outcome` for each step, and `take` for the bytes to write.
 */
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
	#lastEventMs: number;
	/** Frames that `take` has not returned yet. */
	#frames: Uint8Array[];
	#framedBytes = 0;

	constructor(header: SegmentHeader) {
		this.#lastEventMs = header.now;
		this.#frames = [MAGIC, encodeHeader(header)];
	}

	/** The size of all steps so far. */
	get bytes(): number {
		return this.#framedBytes + this.#packer.length;
	}

	/** Bytes of steps that are not framed yet. */
	get waiting(): number {
		return this.#packer.length;
	}

	/** Writes the snapshot. The caller may yield to the event loop between iterations but must not step the core. */
	*begin(state: State): Generator<void> {
		for (const _ of putSnapshot(this.#packer, state)) {
			if (this.#packer.length >= limits.recorderSliceBytes) this.#finishFrame('snapshot');
			if (this.#framedBytes > limits.snapshotBytes) throw tooLarge(this.#framedBytes);
			yield;
		}
		this.#finishFrame('snapshot');
		this.#framedBytes = 0;
	}

	event(event: Event, now: number): void {
		putEvent(this.#packer, event, now - this.#lastEventMs);
		this.#lastEventMs = now;
	}

	outcome(step: Step): void {
		putOutcome(this.#packer, this.#digest.add(step), noticesOf(step));
	}

	/** Returns the bytes since the last call. Call only between steps or after a crash of the core. */
	take(): Uint8Array {
		if (this.#packer.length > 0) this.#finishFrame('steps');
		const bytes = Buffer.concat(this.#frames);
		this.#frames = [];
		return bytes;
	}

	#finishFrame(kind: 'snapshot' | 'steps'): void {
		const frame = encodeFrame(kind, this.#packer.take());
		this.#frames.push(frame);
		this.#framedBytes += frame.length;
	}
}

function tooLarge(bytes: number): PosterError {
	return new PosterError('recorder-snapshot', `the core's state is too large to record: over ${bytes} bytes`, {
		meta: { bytes },
	});
}
