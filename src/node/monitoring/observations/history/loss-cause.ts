/**
 * Says why a partition was missed, or why its proof skipped sectors. It repeats what the alarms of that deadline knew
 * while it was open, and never blames a fault only because it was open at the same time.
 *
 * Invariant: every loss gets a text. If no cause is known, the text says what the mesh has seen.
 *
 * Example: both provers are down from the challenge to the close. The journal has stored them as the causes of
 * `deadline-at-risk`, so the text names both, and not the spare storage node that was down too.
 */

import { epochsToClose } from '../../../../domain/chain/chain-timing.ts';
import { limits } from '../../../../domain/limits.ts';
import { rowOf } from '../../../../domain/monitoring/alarms.ts';
import { COMPONENTS } from '../../../../domain/monitoring/path.ts';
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

/** What the row's miner depends on to see a deadline. */
export interface Watchers {
	/** The names of its chain nodes. */
	readonly chainNodes: readonly string[];
	/** The mesh sends the proofs, and cannot do that without a chain node. */
	readonly isSending: boolean;
}

/** `all` are the ended and the open events. */
export function lossCause(row: HistoryRow, time: DeadlineTime, all: readonly PastEvent[], watchers: Watchers): string {
	const events = eventsAround(row, time, all);
	return row.outcome === 'missed' ? missCause(row, time, events, watchers) : skipCause(row, events);
}

function missCause(row: HistoryRow, time: DeadlineTime, events: readonly PastEvent[], watchers: Watchers): string {
	const own = events.filter(({ code }) => code === 'deadline-at-risk' || code === 'deadline-missed');
	const warning = own.findLast(
		({ wallMs, endWallMs }) => wallMs < time.closeMs - time.epochMs && endWallMs >= time.closeMs,
	);
	const known = warning
		? (warning.causeText ?? warning.detail?.replace(/^(partition \d+|\d+ partitions): /, ''))
		: own.findLast(({ causeText }) => causeText)?.causeText;
	if (known !== undefined) return known;
	// No warning lasted until the close, so the chain nodes may not have seen the epochs in which it was due.
	const dueMs = time.closeMs - limits.atRiskEpochs * time.epochMs;
	const late = events.filter(({ wallMs, endWallMs }) => wallMs < time.closeMs && endWallMs >= dueMs);
	const outages = watchers.chainNodes.flatMap((name) => {
		const faults = late.filter((one) => stopsChainNode(one, name));
		// A later alarm may be a consequence, as a stalled head is of a dead full node.
		return faults.find(({ code }) => code === 'member-down') ?? faults[0] ?? [];
	});
	if (outages.length === 0) return progressText(row);
	const text = outages.map(({ summary }) => `${summary}.`).join(' ');
	return watchers.isSending ? text : `No proof was on chain, and the mesh did not see why. ${text}`;
}

function stopsChainNode({ kind, code = '', summary, nodes }: PastEvent, name: string): boolean {
	const { breaks, component, blames } = rowOf({ code }) ?? {};
	const stopsRole = kind === NODE_STOPPED || (breaks && component && COMPONENTS[component].stops?.includes('chain'));
	return Boolean(stopsRole) && (blames ? summary.endsWith(`: ${name}`) : nodes.includes(name));
}

function skipCause({ miner, deadline, outcome }: HistoryRow, events: readonly PastEvent[]): string {
	const risks = events.filter(({ code }) => code === 'sectors-at-risk');
	// The alarm about the miner software's skips is raised afterwards, and so warns of the next deadline.
	const ofSoftware = risks.filter(({ summary }) => summary.endsWith('(miner software)'));
	const unreadable = risks.filter((one) => !ofSoftware.includes(one) && one.deadlines?.includes(deadline));
	// If only the prover could not fetch the sectors, the alarms about its proof know why.
	const unfetched = events.filter((one) => one.causeText && namedDeadline(one) !== undefined);
	const blamed = [unreadable, outcome === 'posted' ? ofSoftware : unfetched].find(({ length }) => length > 0);
	// An event keeps only its last detail, which may describe the sectors of a later deadline.
	const textOf = ({ summary, detail, deadlines, causeText }: PastEvent): string =>
		causeText ?? (detail !== undefined && deadlines?.at(-1) === deadline ? `${summary}. ${detail}` : `${summary}.`);
	if (blamed !== undefined) return [...new Set(blamed.map(textOf))].join(' ');
	const seen = outcome === 'posted' ? 'A proof from outside the mesh skipped them.' : 'The mesh could not read them.';
	return `${seen} No alarm says why. \`poster-node check --miner ${miner} --deadline ${deadline} --faulty\` tests their files.`;
}

/** The deadline in the subject of an alarm about a partition, such as "f01000 deadline 7". */
function namedDeadline({ summary }: PastEvent): number | undefined {
	const index = /f0\d+ deadline (\d+)/.exec(summary)?.[1];
	return index === undefined ? undefined : Number(index);
}

function progressText({ prover, message }: HistoryRow): string {
	if (prover === null) return 'No proof was on chain, and the mesh had made none.';
	return message === null
		? 'No proof was on chain. The mesh had one, but sent none.'
		: "The mesh's message did not land.";
}
