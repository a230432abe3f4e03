/** The recorder's directory. Old segments are deleted to keep about an hour within the size limit. */
import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { limits } from '../../../domain/limits.ts';
import { unlessMissing } from '../home/files.ts';
import { SEGMENT_SUFFIX } from './format.ts';

/** Maximum segment files. Each start creates one, so this bounds a crash loop. */
const RECORDER_SEGMENTS = 128;

/** One file that is being written. */
export interface SegmentFile {
	append(bytes: Uint8Array): Promise<void>;
	close(): Promise<void>;
}

/** All methods reject with file system errors. */
export interface SegmentFolder {
	/** `startMs` is wall-clock time. */
	create(startMs: number): Promise<SegmentFile>;
	/** Deletes segments beyond the age, count and size limits. Returns the remaining bytes. */
	prune(): Promise<number>;
}

interface StoredSegment {
	readonly path: string;
	readonly startMs: number;
	readonly endMs: number;
	readonly bytes: number;
}

const NAME = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3}Z)-\d+\.rec$/;

/** `serial` distinguishes segments that start in the same millisecond. */
function nameOf(startMs: number, serial: number): string {
	return `${new Date(startMs).toISOString().replaceAll(':', '-')}-${serial}${SEGMENT_SUFFIX}`;
}

function startOf(name: string): number | undefined {
	const match = NAME.exec(name);
	return match === null ? undefined : Date.parse(`${match[1]}T${match[2]}:${match[3]}:${match[4]}`);
}

export class SegmentFiles implements SegmentFolder {
	readonly #folder: string;
	/** The start of the segment that is being written. */
	#currentMs = Number.POSITIVE_INFINITY;

	constructor(folder: string) {
		this.#folder = folder;
	}

	async create(startMs: number): Promise<SegmentFile> {
		this.#currentMs = startMs;
		await mkdir(this.#folder, { recursive: true, mode: 0o700 });
		const taken = new Set(await readdir(this.#folder));
		let serial = 0;
		while (taken.has(nameOf(startMs, serial))) serial++;
		const file = await open(join(this.#folder, nameOf(startMs, serial)), 'ax', 0o600);
		return { append: (bytes) => file.appendFile(bytes), close: () => file.close() };
	}

	async prune(): Promise<number> {
		// A segment dated after the current one predates a backward clock change, so it counts as oldest.
		const futureLast = ({ startMs }: StoredSegment): number => Number(startMs > this.#currentMs);
		const segments = await this.#listSegments();
		const newestFirst = segments.sort((a, b) => futureLast(a) - futureLast(b) || b.startMs - a.startMs);
		let bytes = 0;
		let coveredMs = 0;
		for (const [i, segment] of newestFirst.entries()) {
			bytes += segment.bytes;
			const tooMany = i >= RECORDER_SEGMENTS || bytes > limits.recorderBytes;
			// Only recorded time counts, so the events before a crash survive a long downtime.
			if (i > 0 && (tooMany || coveredMs >= limits.recorderMs)) {
				await rm(segment.path, { force: true });
				bytes -= segment.bytes;
			}
			coveredMs += Math.max(0, segment.endMs - segment.startMs);
		}
		return bytes;
	}

	async #listSegments(): Promise<StoredSegment[]> {
		const names = (await unlessMissing(readdir(this.#folder), this.#folder)) ?? [];
		const found: StoredSegment[] = [];
		for (const name of names) {
			const startMs = startOf(name);
			if (startMs === undefined) continue;
			const path = join(this.#folder, name);
			const info = await unlessMissing(stat(path), path);
			if (info !== undefined) found.push({ path, startMs, endMs: info.mtimeMs, bytes: info.size });
		}
		return found;
	}
}
