/**
 * Replays a recording on this program's core and compares the decisions with the recorded ones.
 *
 * The core is deterministic, so the same state and events must give the same output. `replaySteps` restores a segment's
 * snapshot, feeds it the recorded events, and yields each step for the `replay` command to print.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Event } from '../../../core/api.ts';
import { type State, step } from '../../../core/poster.ts';
import { noticesOf, type RecordedStep } from '../../../core/recording/index.ts';
import { hasCode, PosterError } from '../../../domain/errors.ts';
import { fileError } from '../home/files.ts';
import { coreVersion } from './core-version.ts';
import { type DescribedDecision, describeNotice } from './describe.ts';
import { RunningDigest } from './digest.ts';
import { SEGMENT_SUFFIX, type SegmentHeader } from './format.ts';
import { SegmentReader } from './segment-reader.ts';

export interface ReplayedStep {
	/** Counted from the start of the recorded process. */
	readonly step: number;
	readonly wallMs: number;
	readonly event: Event['type'];
	readonly decisions: readonly DescribedDecision[];
	/** The error message if the core crashes on this event. */
	readonly failure: string | null;
	/** Null as long as every effect matches the recording. */
	readonly difference: Difference | null;
}

export interface Difference {
	/** The first step whose effects differed. */
	readonly since: number;
	readonly sinceEvent: Event['type'];
	/** The recorded decisions of this step, or null if they match. */
	readonly recorded: readonly DescribedDecision[] | null;
	/** The recorded core crashed on this event. */
	readonly failedThen: boolean;
}

export interface SegmentReplay {
	readonly header: SegmentHeader;
	/**
	 * Ends after the last step, or after the first one whose decisions differ. Rejects with `recording-torn`,
	 * `recording-bad`, or `recording-core` if another core version laid out its state differently.
	 */
	steps(): AsyncGenerator<ReplayedStep>;
	/** Unreadable bytes at the end of the file. Valid once `steps` has ended. */
	readonly tornBytes: () => number;
	close(): Promise<void>;
}

/** Lists the segments in a file or directory, oldest first. Rejects with `recording-missing` or `file-io`. */
export async function findRecordings(path: string): Promise<readonly string[]> {
	try {
		if (!(await stat(path)).isDirectory()) return [path];
		const names = (await readdir(path)).filter((name) => name.endsWith(SEGMENT_SUFFIX)).sort();
		if (names.length > 0) return names.map((name) => join(path, name));
	} catch (error) {
		if (!hasCode(error, 'ENOENT')) throw fileError(path, error);
	}
	throw new PosterError('recording-missing', `${path} holds no recording`, {
		advice: 'A node records its last hour in the `recorder` directory of its home.',
		meta: { path },
	});
}

/** Rejects with `recording-bad`, or with `recording-core` for another core version unless `compare` is set. */
export async function openReplay(path: string, { compare }: { readonly compare: boolean }): Promise<SegmentReplay> {
	const reader = await SegmentReader.open(path);
	const { header } = reader;
	const current = coreVersion();
	if (header.core !== current && !compare) {
		await reader.close();
		throw new PosterError('recording-core', `core ${header.core} recorded ${path}, this program runs core ${current}`, {
			advice: `Run the build of poster-node ${header.program} that recorded it, or add --compare to see where the decisions differ.`,
			meta: { path, recorded: header.core, current },
		});
	}
	return {
		header,
		steps: () => replaySteps(reader),
		tornBytes: () => reader.tornBytes,
		close: () => reader.close(),
	};
}

async function* replaySteps(reader: SegmentReader): AsyncGenerator<ReplayedStep> {
	const { header } = reader;
	const state = await reader.state();
	const digest = new RunningDigest();
	let stepNumber = header.step;
	let divergence: Pick<Difference, 'since' | 'sinceEvent'> | null = null;
	for await (const recorded of reader.steps()) {
		const { event, now, outcome } = recorded;
		const replayed = runStep(state, recorded, digest);
		// If the very first step crashes now but did not then, the other core version has laid out its state differently.
		const isNewCrash = replayed.failure !== null && outcome !== null;
		if (stepNumber === header.step && isNewCrash && header.core !== coreVersion()) {
			throw new PosterError('recording-core', `this program cannot read the state that core ${header.core} recorded`, {
				advice: `Run the build of poster-node ${header.program} that recorded it.`,
			});
		}
		// `mark` is a checksum of all writes and effects so far, and `said` lists the step's decisions and alarms. A
		// checksum cannot show what differs, so the replay goes on until the decisions differ too.
		if (!isDeepStrictEqual(replayed.outcome?.mark, outcome?.mark))
			divergence ??= { since: stepNumber, sinceEvent: event.type };
		const decisionsDiffer = divergence !== null && !isDeepStrictEqual(replayed.outcome?.said, outcome?.said);
		yield {
			step: stepNumber,
			wallMs: header.wallMs + now - header.now,
			event: event.type,
			decisions: replayed.decisions,
			failure: replayed.failure,
			difference: divergence && {
				...divergence,
				recorded: decisionsDiffer ? (outcome?.said ?? []).map((said) => describeNotice(state, said)) : null,
				failedThen: outcome === null,
			},
		};
		if (decisionsDiffer || replayed.failure !== null) return;
		stepNumber++;
	}
}

interface StepResult {
	readonly outcome: RecordedStep['outcome'];
	readonly decisions: readonly DescribedDecision[];
	readonly failure: string | null;
}

/** Treats a crash as an outcome. It may reproduce a recorded crash, or result from another core's state format. */
function runStep(state: State, { event, now }: RecordedStep, digest: RunningDigest): StepResult {
	try {
		const replayed = step(state, event, now);
		const said = noticesOf(replayed);
		return {
			outcome: { mark: digest.add(replayed), said },
			decisions: said.map((one) => describeNotice(state, one)),
			failure: null,
		};
	} catch (error) {
		return { outcome: null, decisions: [], failure: error instanceof Error ? error.message : String(error) };
	}
}
