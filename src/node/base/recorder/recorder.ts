/**
 * The flight recorder keeps the core's events of the last hour, so that every decision can be replayed. It writes in
 * the background. If the disk fails or is slow, recording pauses and later resumes from a new snapshot.
 *
 * A recording is a series of files, called segments. Each has a snapshot of the core's state and the steps after it
 * (format.ts). The loop calls `rest` before each batch of events, and runs every step through `watch`.
 */
import type { Event, Step } from '../../../core/api.ts';
import { nameOf } from '../../../core/membership/index.ts';
import type { State } from '../../../core/poster.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Telemetry } from '../../../ports/telemetry.ts';
import type { StartOptions } from '../config/reload/start-options.ts';
import { coreVersion } from './core-version.ts';
import type { SegmentHeader } from './format.ts';
import type { SegmentFile, SegmentFolder } from './segment-files.ts';
import { SegmentWriter } from './segment-writer.ts';

/** A segment rotates at this age or size. Segments are deleted and replayed independently. */
export const RECORDER_SEGMENT_MS = 600_000;
const RECORDER_SEGMENT_BYTES = 8 * 1024 * 1024;
/**
 * Steps are flushed at this size or age, which bounds what a crash loses. Ticks without output wait for the next step.
 */
const RECORDER_BATCH_BYTES = 64 * 1024;
const RECORDER_FLUSH_MS = 200;
/** Write buffer for a slow disk, large enough for a state snapshot. Recording pauses when it is full. */
export const RECORDER_QUEUE_BYTES = 48 * 1024 * 1024;
/** Delay before recording resumes after a disk error. */
export const RECORDER_RETRY_MS = 60_000;
/** Timeout of the final flush, so that a hung disk cannot block shutdown. */
const RECORDER_CLOSE_MS = 2_000;

export interface RecorderPorts extends Telemetry {
	readonly folder: SegmentFolder;
}

export function openRecorder({ version }: StartOptions, ports: RecorderPorts, state: State): Recorder {
	const { self, network } = state.config;
	const headerFields = { core: coreVersion(), program: version, node: self, name: nameOf(state, self), network };
	return new Recorder(ports, state, headerFields);
}

export type RecorderSubject = Pick<SegmentHeader, 'core' | 'program' | 'node' | 'name' | 'network'>;

interface Segment {
	readonly writer: SegmentWriter;
	readonly startedMs: number;
	readonly file: Promise<SegmentFile>;
	/** Queued writes of a failed segment are dropped. */
	failed: boolean;
}

export class Recorder {
	readonly #ports: RecorderPorts;
	readonly #state: State;
	readonly #headerFields: RecorderSubject;
	#segment: Segment | undefined;
	/** Number of the next step. */
	#step = 0;
	#resumeAt = Number.NEGATIVE_INFINITY;
	/** The tail of the write queue. */
	#tail: Promise<void> = Promise.resolve();
	#queuedOperations = 0;
	#queuedBytes = 0;
	/** Bytes on disk plus queued bytes. */
	#totalBytes = 0;
	#cancelFlush: (() => void) | undefined;
	#closed = false;

	constructor(ports: RecorderPorts, state: State, headerFields: RecorderSubject) {
		this.#ports = ports;
		this.#state = state;
		this.#headerFields = headerFields;
	}

	/** Starts a new segment if one is due. The core must not step until the promise settles. */
	rest(): Promise<void> | undefined {
		return this.#isNewSegmentDue() && !this.#closed ? this.#beginSegment() : undefined;
	}

	#isNewSegmentDue(): boolean {
		const now = this.#ports.clock.now();
		const segment = this.#segment;
		// There is no segment at the start, and after a failure.
		if (segment === undefined) return now >= this.#resumeAt && this.#queuedOperations === 0;
		return now - segment.startedMs >= RECORDER_SEGMENT_MS || segment.writer.bytes >= RECORDER_SEGMENT_BYTES;
	}

	/** Runs and records a step. The event is recorded first, because the core may crash on it. */
	watch(event: Event, now: number, run: () => Step): Step {
		this.#step++;
		this.#withSegment(({ writer }) => writer.event(event, now));
		const step = run();
		this.#withSegment((segment) => {
			segment.writer.outcome(step);
			const isIdle = event.type === 'tick' && step.persist.length + step.after.length === 0;
			if (segment.writer.waiting >= RECORDER_BATCH_BYTES) this.#flush(segment);
			else if (!isIdle)
				this.#cancelFlush ??= this.#ports.clock.after(RECORDER_FLUSH_MS, () => this.#withSegment(this.#flush));
		});
		return step;
	}

	/** Waits a bounded time for the queued writes. */
	async close(): Promise<void> {
		this.#closed = true;
		this.#endSegment();
		await Promise.race([this.#tail, this.#ports.clock.sleep(RECORDER_CLOSE_MS)]);
	}

	async #beginSegment(): Promise<void> {
		this.#endSegment();
		const { clock, folder } = this.#ports;
		const startedMs = clock.now();
		const wallMs = clock.wallMs();
		const header = { ...this.#headerFields, wallMs, now: startedMs, step: this.#step };
		const file = folder.create(wallMs);
		const segment: Segment = { writer: new SegmentWriter(header), startedMs, file, failed: false };
		this.#segment = segment;
		// No write awaits the file yet, so handle its rejection here.
		file.catch((error: unknown) => this.#fail(segment, error));
		try {
			// A snapshot can be large, so other work gets a turn between its slices.
			let sliceStartMs = startedMs;
			for (const _ of segment.writer.begin(this.#state)) {
				if (clock.now() - sliceStartMs < limits.recorderSliceMs) continue;
				await clock.nextTurn();
				sliceStartMs = clock.now();
			}
		} catch (error) {
			this.#fail(segment, error);
		}
		this.#withSegment(this.#flush);
		this.#prune();
	}

	/** Runs `record` on the open segment, if there is one. An error pauses the recording, and does not reach the node. */
	#withSegment(record: (segment: Segment) => void): void {
		const segment = this.#segment;
		if (segment === undefined) return;
		try {
			record(segment);
		} catch (error) {
			this.#fail(segment, error);
		}
	}

	readonly #flush = (segment: Segment): void => {
		this.#cancelFlush?.();
		this.#cancelFlush = undefined;
		const bytes = segment.writer.take();
		this.#totalBytes += bytes.length;
		this.#queueWrite(segment, bytes.length, (file) => file.append(bytes));
		if (this.#queuedBytes > RECORDER_QUEUE_BYTES) throw slowDisk(this.#queuedBytes);
		if (this.#totalBytes > limits.recorderBytes) this.#prune();
	};

	#endSegment(): void {
		this.#withSegment(this.#flush);
		const segment = this.#segment;
		if (segment === undefined) return;
		this.#segment = undefined;
		this.#queueWrite(segment, 0, (file) => file.close());
	}

	#queueWrite(segment: Segment, bytes: number, write: (file: SegmentFile) => Promise<void>): void {
		this.#queueOperation(segment, bytes, async () => {
			if (!segment.failed) await write(await segment.file);
		});
	}

	#prune(): void {
		if (this.#segment === undefined) return;
		this.#queueOperation(this.#segment, 0, async () => {
			this.#totalBytes = await this.#ports.folder.prune();
			this.#ports.metrics.gauge('poster_recorder_bytes', this.#totalBytes);
		});
	}

	/** Runs file operations in order. An error ends the segment. */
	#queueOperation(segment: Segment, bytes: number, run: () => Promise<void>): void {
		this.#queuedOperations++;
		this.#queuedBytes += bytes;
		this.#tail = this.#tail
			.then(run)
			.catch((error: unknown) => this.#fail(segment, error))
			.finally(() => {
				this.#queuedOperations--;
				this.#queuedBytes -= bytes;
			});
	}

	#fail(segment: Segment, error: unknown): void {
		if (segment.failed) return;
		segment.failed = true;
		this.#cancelFlush?.();
		this.#cancelFlush = undefined;
		if (this.#segment === segment) this.#segment = undefined;
		this.#resumeAt = this.#ports.clock.now() + RECORDER_RETRY_MS;
		const code = error instanceof Error && 'code' in error ? String(error.code) : 'internal';
		this.#ports.metrics.count('poster_recorder_failed_total', { code });
		this.#ports.log.warn(
			{ error, code, pauseMs: RECORDER_RETRY_MS },
			'the flight recorder cannot write and has paused',
		);
		// The segment has already failed, so a close error adds nothing.
		segment.file.then((file) => file.close()).catch(() => undefined);
	}
}

function slowDisk(bytes: number): PosterError {
	return new PosterError('recorder-slow', `the disk is too slow: ${bytes} recorded bytes are queued`, {
		meta: { bytes },
	});
}
