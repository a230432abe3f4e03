/**
 * Says why a partition was missed, or why its proof skipped sectors, from the incidents of that time.
 *
 * Invariant: every loss gets a text. If no incident explains the loss, the text says what the mesh has seen of it.
 *
 * Example: both provers are down from the challenge to the close. `deadline-at-risk` has `member-down` as its cause, so
 * the text names each member that was down then.
 */
import { rowOf } from '../../../../domain/alarms.ts';
import { epochsToClose } from '../../../../domain/chain-timing.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Component } from '../../../../domain/path.ts';
import { NODE_STOPPED, type PastEvent } from './past-event.ts';
import type { HistoryRow } from './row.ts';

/** The miner software's skips are found this long after the close at the latest. */
const FINDING_EPOCHS = 10;

export interface Now {
	readonly wallMs: number;
	readonly epoch: number;
	readonly epochMs: number;
}

/** The row's deadline by the wall clock. */
export interface DeadlineTime {
	readonly closeMs: number;
	readonly epochMs: number;
}

/** A row is dated between its challenge and its close. That bounds the error if the epoch is old, or the row is. */
export function timeOf(row: HistoryRow, { wallMs, epoch, epochMs }: Now): DeadlineTime {
	const latestMs = row.wallMs + (row.prover === null && row.outcome === 'missed' ? 0 : epochsToClose(0) * epochMs);
	return { closeMs: Math.min(Math.max(wallMs - (epoch - row.close) * epochMs, row.wallMs), latestMs), epochMs };
}

/** The events from the row's challenge until just after its close, without those about another deadline's proofs. */
export function eventsAround(row: HistoryRow, time: DeadlineTime, events: readonly PastEvent[]): PastEvent[] {
	const { closeMs, epochMs } = time;
	const fromMs = closeMs - epochsToClose(0) * epochMs;
	return events
		.filter(({ miners }) => miners.length === 0 || miners.includes(row.miner))
		.filter(({ wallMs, endWallMs }) => wallMs <= closeMs + FINDING_EPOCHS * epochMs && endWallMs >= fromMs)
		.filter((event) => (namedDeadline(event) ?? row.deadline) === row.deadline)
		.sort((a, b) => a.wallMs - b.wallMs);
}

/** `all` are the ended and the open events. */
export function lossCause(row: HistoryRow, time: DeadlineTime, all: readonly PastEvent[]): string {
	const events = eventsAround(row, time, all);
	return row.outcome === 'missed' ? missCause(row, time, events) : skipCause(row, time, events);
}

function missCause(row: HistoryRow, time: DeadlineTime, events: readonly PastEvent[]): string {
	const own = events.filter((event) => event.kind === 'incident' && namedDeadline(event) !== undefined);
	const blamed = own.flatMap((effect) => causesOf(effect, events, time)).filter(({ code }) => !isAboutMiss(code));
	if (blamed.length > 0) return sentences(row, blamed);
	const spansClose = ({ wallMs, endWallMs }: PastEvent): boolean =>
		wallMs < time.closeMs - time.epochMs && endWallMs >= time.closeMs;
	const lastWarning = own.findLast((event) => event.code === 'deadline-at-risk' && spansClose(event));
	// Without that warning, no chain node saw the deadline close. What kept it from that counts, even as a warning.
	const isUnseen = lastWarning === undefined;
	const blinds = (event: PastEvent): boolean => isUnseen && ['full-node', 'head'].includes(brokenPart(event) ?? '');
	// An unavailable path can cause a miss too, but an alarm of that deadline has then blamed it.
	const faults = faultsIn(events, time, (event) => blinds(event) || (isSerious(event) && brokenPart(event) !== 'path'));
	if (isUnseen && faults.length > 0) return sentences(row, faults);
	const seen = lastWarning?.detail?.replace(/^(partition \d+|\d+ partitions): /, '') ?? progressText(row);
	if (faults.length > 0) return `${seen} At that time: ${sentences(row, faults)}`;
	return `${seen} The history has no other fault of that time.`;
}

function skipCause(row: HistoryRow, time: DeadlineTime, events: readonly PastEvent[]): string {
	const risks = events.filter(({ code }) => code === 'sectors-at-risk');
	const ofDeadline = risks.filter(({ deadlines }) => deadlines?.includes(row.deadline) ?? false);
	// The alarm about the miner software's skips is raised afterwards, and so warns of the next deadline.
	const challengeMs = time.closeMs - epochsToClose(0) * time.epochMs;
	const effects = ofDeadline.length > 0 ? ofDeadline : risks.filter(({ wallMs }) => wallMs >= challengeMs);
	const blamed = effects.flatMap((effect) => {
		const causes = causesOf(effect, events, time);
		return causes.length > 0 ? causes : effect;
	});
	if (blamed.length > 0) return sentences(row, blamed);
	const seen =
		row.outcome === 'posted' ? 'A proof from outside the mesh skipped them.' : 'The mesh could not read them.';
	const faults = faultsIn(events, time, isSerious);
	if (faults.length > 0) return `${seen} At that time: ${sentences(row, faults)}`;
	return `${seen} The history has no fault of that time. \`poster-node check --miner ${row.miner} --deadline ${row.deadline} --faulty\` tests their files.`;
}

const isAboutMiss = (code: string | undefined): boolean => code === 'deadline-at-risk' || code === 'deadline-missed';

/** The deadline in the subject of an alarm about a partition, such as "f01000 deadline 7". */
function namedDeadline({ summary }: PastEvent): number | undefined {
	const index = /f0\d+ deadline (\d+)/.exec(summary)?.[1];
	return index === undefined ? undefined : Number(index);
}

/** An event has only the code of its cause. The events with that code that were open when it began name the culprit. */
function causesOf(effect: PastEvent, events: readonly PastEvent[], { closeMs, epochMs }: DeadlineTime): PastEvent[] {
	// A cause can be noticed a little later than its effect. A late deadline can get a further cause until its close.
	const latestMs = Math.max(
		effect.wallMs + limits.confirmationEpochs * epochMs,
		isAboutMiss(effect.code) ? closeMs : 0,
	);
	const causes = events
		.filter(({ code, cause }) => code !== undefined && code === effect.cause && cause === undefined)
		.filter(({ wallMs, endWallMs }) => wallMs <= latestMs && endWallMs >= effect.wallMs);
	const critical = causes.filter(({ severity }) => severity === 'critical');
	return critical.length > 0 ? critical : causes;
}

/** The component that the event has broken. A lack of capacity only predicts a miss, so it breaks none. */
function brokenPart({ code = '' }: PastEvent): Component | undefined {
	const { breaks, component } = rowOf({ code }) ?? {};
	return component && component !== 'capacity' && (breaks || component === 'message') ? component : undefined;
}

const isSerious = (event: PastEvent): boolean => event.severity === 'critical' && brokenPart(event) !== undefined;

/** The faults that began before the close, without their consequences, and the stops of chain nodes. */
function faultsIn(
	events: readonly PastEvent[],
	time: DeadlineTime,
	isFault: (event: PastEvent) => boolean,
): PastEvent[] {
	const inTime = events.filter(({ wallMs }) => wallMs < time.closeMs);
	const faults = inTime.filter(isFault);
	const roots = faults.filter(({ cause }) => !faults.some(({ code }) => code === cause));
	// If other members were running, their alarm has the stop already.
	const isReported = ({ nodes: [name] }: PastEvent): boolean =>
		roots.some(({ code, summary }) => code === 'member-down' && summary.endsWith(`: ${name}`));
	return [...inTime.filter((event) => event.kind === NODE_STOPPED && !isReported(event)), ...roots];
}

function progressText({ prover, message }: HistoryRow): string {
	if (prover === null) return 'No proof was on chain, and the mesh had made none.';
	return message === null
		? 'No proof was on chain. The mesh had one, but sent none.'
		: "The mesh's message did not land.";
}

/** An event keeps only its last detail, which may describe the sectors of a later deadline. */
function sentences(row: HistoryRow, events: readonly PastEvent[]): string {
	const textOf = ({ summary, detail, deadlines }: PastEvent): string =>
		detail !== undefined && deadlines?.at(-1) === row.deadline ? `${summary}. ${detail}` : `${summary}.`;
	return [...new Set(events.map(textOf))].join(' ');
}
