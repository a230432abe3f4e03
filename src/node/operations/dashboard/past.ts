/**
 * Presents the history by deadline. `poster-node history` has one row for each partition, and lists the events apart.
 *
 * Example: in deadline 7 of f01000, partition 0 landed with 3 skips and partition 1 was missed. The deadline's outcome
 * is `missed`, with `missed: 1` and `skipped: 3`.
 */
import { epochsToClose } from '../../../domain/chain-timing.ts';
import { limits } from '../../../domain/limits.ts';
import { deadlineText } from '../../monitoring/alarms/describe.ts';
import { headline, type Incident } from '../../monitoring/alarms/incident.ts';
import type { PastEvent } from '../../monitoring/observations/history/past-event.ts';
import { gatherMs, type HistoryRow, shownSkips, skipsOnChain } from '../../monitoring/observations/history/row.ts';

/** One occurrence of a deadline, which its close identifies. */
export type Window = Pick<HistoryRow, 'miner' | 'deadline' | 'close'>;

export interface PastDeadline extends Window {
	/** When its first partition was proven or missed. */
	readonly wallMs: number;
	readonly outcome: 'missed' | 'skips' | 'unsettled' | 'on-chain';
	/** Partitions. */
	readonly missed: number;
	/** Sectors. */
	readonly skipped: number;
}

/** An event of the history, or an incident that is still open and so has no end. */
export interface NearbyEvent extends Pick<PastEvent, 'wallMs' | 'summary' | 'code' | 'cause' | 'severity'> {
	readonly endWallMs: number | null;
}

export interface PastDetail {
	readonly rows: readonly (HistoryRow & { readonly skips: number | null; readonly readMs: number | null })[];
	/** What the alarms blamed for a miss or for skips. Null if they blamed nothing. */
	readonly cause: string | null;
	readonly events: readonly NearbyEvent[];
}

/** Keeps the order of the rows. Requests of the miner software belong to no deadline, and are left out. */
export function pastDeadlines(rows: readonly HistoryRow[], epoch: number): PastDeadline[] {
	const posts = rows.filter(({ kind }) => kind === 'post');
	return [...Map.groupBy(posts, ({ miner, close }) => `${miner}/${close}`).values()].map((group) => {
		const { miner, deadline, close, wallMs } = group[0] as HistoryRow;
		const missed = group.filter(({ outcome }) => outcome === 'missed').length;
		const skipped = group.reduce((sum, row) => sum + skipsOnChain(row), 0);
		// A partition without a proof gets its row only some epochs after the close.
		const mayLackRows = epoch >= 0 && epoch <= close + limits.confirmationEpochs;
		const usual = mayLackRows || group.some(({ outcome }) => outcome === 'proven') ? 'unsettled' : 'on-chain';
		const trouble = missed > 0 ? 'missed' : 'skips';
		return { miner, deadline, close, wallMs, missed, skipped, outcome: missed + skipped > 0 ? trouble : usual };
	});
}

/** `rows` are those of one window. `ended` are the events of its miner, and `open` all incidents that have not ended. */
export function pastDetailOf(
	rows: readonly HistoryRow[],
	ended: readonly PastEvent[],
	open: readonly Incident[],
	epochMs: number,
): PastDetail {
	const [first] = rows;
	if (first === undefined) return { rows: [], cause: null, events: [] };
	// A row's time is somewhere between the challenge and the close, and a miss is reported a little later.
	const spanMs = (epochsToClose(0) + limits.confirmationEpochs) * epochMs;
	const ownName = deadlineText(first);
	const nameIn = ({ summary }: NearbyEvent): string | undefined => /f0\d+ deadline \d+/.exec(summary)?.[0];
	const ofMiner = open.filter(({ miners }) => miners?.includes(first.miner) ?? true);
	const events = [...ended, ...ofMiner.map((incident) => eventOf(incident, open))]
		.filter(
			({ wallMs, endWallMs }) => wallMs <= first.wallMs + spanMs && (endWallMs ?? Infinity) >= first.wallMs - spanMs,
		)
		.filter((event) => (nameIn(event) ?? ownName) === ownName)
		.sort((a, b) => a.wallMs - b.wallMs);
	const effect = events.findLast((event) => nameIn(event) !== undefined && event.cause !== undefined);
	return {
		rows: rows
			.map((row) => ({ ...row, skips: shownSkips(row) ?? null, readMs: gatherMs(row) }))
			.sort((a, b) => a.partition - b.partition),
		cause: (effect && causeOf(effect, events, epochMs)) ?? null,
		events,
	};
}

/** An event has only the code of its cause. The events with that code that were open when it began name the culprit. */
function causeOf(effect: NearbyEvent, events: readonly NearbyEvent[], epochMs: number): string | undefined {
	// A cause can be noticed a little later than its effect.
	const latestMs = effect.wallMs + limits.confirmationEpochs * epochMs;
	const causes = events
		.filter(({ code, cause }) => code === effect.cause && cause === undefined)
		.filter(({ wallMs, endWallMs }) => wallMs <= latestMs && (endWallMs ?? Infinity) >= effect.wallMs);
	const critical = causes.filter(({ severity }) => severity === 'critical');
	return (
		[...new Set((critical.length > 0 ? critical : causes).map(({ summary }) => summary))].join('; ') || effect.cause
	);
}

function eventOf(incident: Incident, all: readonly Incident[]): NearbyEvent {
	const { code, severity, sinceWallMs, causedBy } = incident;
	const cause = all.find((one) => one.id === causedBy && one.code !== code)?.code;
	return { wallMs: sinceWallMs, endWallMs: null, summary: headline(incident), code, severity, cause };
}
