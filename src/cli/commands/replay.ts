/** `replay` feeds recorded events to the core, prints its decisions and compares them with the recording. */

import { isPosterError } from '../../domain/errors.ts';
import { findRecordings, openReplay, type ReplayedStep } from '../../node/entry/replay.ts';
import { EXIT } from '../process/exit.ts';
import { renderHead, renderReplayed, renderSummary, type SegmentReport } from '../render/replay.ts';
import { exitWithStdout, printJson, printRemark, printResult, printText } from '../terminal/output.ts';

export interface ReplayOptions {
	readonly from?: number;
	readonly compare?: boolean;
	readonly json?: boolean;
}

export async function replay(path: string, options: ReplayOptions): Promise<void> {
	exitWithStdout();
	const reports: SegmentReport[] = [];
	const files = await findRecordings(path);
	for (const file of files) {
		const report = await replayFile(file, options).catch((error: unknown) => {
			// A node killed while starting a segment leaves it without a snapshot. The other segments are still valid.
			if (!isPosterError(error, 'recording-torn') || files.length === 1) throw error;
			printRemark(error.message);
			return undefined;
		});
		if (report !== undefined) reports.push(report);
	}
	if (options.json) printJson({ segments: reports, same: reports.every(({ same }) => same) });
	if (reports.some(({ same }) => !same)) process.exitCode = EXIT.failed;
}

async function replayFile(file: string, options: ReplayOptions): Promise<SegmentReport> {
	const segment = await openReplay(file, { compare: options.compare === true });
	const { header } = segment;
	const node = header.name;
	try {
		if (!options.json) printText(renderHead(file, header));
		let steps = 0;
		let decisions = 0;
		let last: ReplayedStep | undefined;
		for await (const replayed of segment.steps()) {
			steps++;
			decisions += replayed.decisions.length;
			last = replayed;
			if (replayed.step >= (options.from ?? 0)) printStep(node, replayed, options);
		}
		const difference = last?.difference ? { ...last.difference, step: last.step, replayed: last.decisions } : null;
		const report = {
			file,
			node,
			program: header.program,
			core: header.core,
			firstStep: header.step,
			steps,
			decisions,
			same: difference === null,
			difference,
			failure: last?.failure ?? null,
			tornBytes: segment.tornBytes(),
		};
		if (!options.json) printText(renderSummary(report));
		return report;
	} finally {
		await segment.close();
	}
}

function printStep(node: string, replayed: ReplayedStep, { json }: ReplayOptions): void {
	for (const { work, ...described } of replayed.decisions) {
		const decision = { wallMs: replayed.wallMs, step: replayed.step, node, ...described, work };
		printResult(json, decision, () => renderReplayed(decision));
	}
}
