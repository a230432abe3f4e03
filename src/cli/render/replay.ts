/**
 * The output of `poster-node replay`. A node records the events of its core in files, which are called segments. A
 * replay feeds one to the core again, one event per step, and compares the effects and decisions with the recorded
 * ones.
 */

import type { DescribedDecision, Difference, SegmentHeader } from '../../node/entry/replay.ts';

const HASH_CHARS = 12;

export interface ReplayLine extends DescribedDecision {
	readonly wallMs: number;
	readonly step: number;
	readonly node: string;
}

/** The result of replaying one segment. */
export interface SegmentReport {
	readonly file: string;
	readonly node: string;
	readonly program: string;
	readonly core: string;
	readonly firstStep: number;
	readonly steps: number;
	readonly decisions: number;
	/** True if all effects match the recording exactly. */
	readonly same: boolean;
	readonly difference: (Difference & { readonly step: number; readonly replayed: readonly DescribedDecision[] }) | null;
	/** The error, if the core crashes on the last recorded event. */
	readonly failure: string | null;
	/** The size of a truncated final frame. */
	readonly tornBytes: number;
}

export function renderHead(file: string, { name, network, program, core, wallMs, step }: SegmentHeader): string {
	const of = `${name} on ${network}, poster-node ${program}, core ${core.slice(0, HASH_CHARS)}`;
	return `${file}: ${of}, from ${timeText(wallMs)}, step ${step}`;
}

export function renderReplayed({ wallMs, step, node, ...described }: ReplayLine): string {
	return `${timeText(wallMs)} #${step} ${node} ${decisionText(described)}`;
}

export function renderSummary(report: SegmentReport): string {
	const { steps, decisions, same, difference, failure, tornBytes } = report;
	const lines = [
		`${steps} steps, ${decisions} decisions: ${same ? 'every effect is the same, bit for bit' : 'they differ'}`,
	];
	if (difference !== null) {
		const { since, sinceEvent, step, recorded, replayed, failedThen } = difference;
		lines.push(`  effects differ from step ${since} on (event ${sinceEvent})`);
		if (recorded === null) lines.push('  the decisions are the same');
		else {
			lines.push(`  first decision that differs: step ${step}`);
			const recordedTexts = recorded.map(decisionText);
			const replayedTexts = replayed.map(decisionText);
			const ifNoneRecorded = failedThen ? 'the core failed' : 'nothing';
			const ifNoneReplayed = failure === null ? 'nothing' : `the core fails: ${failure}`;
			lines.push(...differingLines('recorded', recordedTexts, replayedTexts, ifNoneRecorded));
			lines.push(...differingLines('replayed', replayedTexts, recordedTexts, ifNoneReplayed));
		}
	} else if (failure !== null) {
		lines.push(`  the core fails on the last event, as in the recording: ${failure}`);
	}
	if (tornBytes > 0) lines.push(`  ignored a truncated frame in the last ${tornBytes} bytes`);
	return lines.join('\n');
}

/** Lists the decisions that `other` lacks, or all of them if only the order differs. */
function differingLines(title: string, decisions: readonly string[], other: readonly string[], none: string): string[] {
	if (decisions.length === 0) return [`    ${title}: ${none}`];
	const unique = decisions.filter((text) => !other.includes(text));
	return (unique.length > 0 ? unique : decisions).map((text) => `    ${title}: ${text}`);
}

function decisionText({ decision, reason, work, item, peer, facts }: DescribedDecision): string {
	const about = item ?? work?.slice(0, HASH_CHARS);
	const details = Object.entries(facts)
		.sort(([a], [b]) => (a < b ? -1 : 1))
		.map(([key, value]) => `${key}=${value}`);
	return [decision, reason, about, peer, ...details].filter((part) => part !== null && part !== undefined).join(' ');
}

function timeText(wallMs: number): string {
	return new Date(wallMs).toISOString();
}
