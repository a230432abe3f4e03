/**
 * Presents the history by deadline. `poster-node history` has one row for each partition, and lists the events apart.
 *
 * Example: in deadline 7 of f01000, partition 0 landed with 3 skips and partition 1 was missed. The deadline's outcome
 * is `missed`, with `missed: 1` and `skipped: 3`.
 */
import { limits } from '../../../domain/limits.ts';
import type { EventLog } from '../../monitoring/observations/history/events.ts';
import { eventsAround, type Now, timeOf } from '../../monitoring/observations/history/loss-cause.ts';
import type { PastEvent } from '../../monitoring/observations/history/past-event.ts';
import {
	gatherMs,
	type HistoryRow,
	lossText,
	shownSkips,
	skipsOnChain,
} from '../../monitoring/observations/history/row.ts';

/** One occurrence of a deadline, which its close identifies. */
export type Window = Pick<HistoryRow, 'miner' | 'deadline' | 'close'>;

export interface PastDeadline extends Window {
	/** When its first partition was proven or missed. */
	readonly wallMs: number;
	readonly outcome: 'missed' | 'disputed' | 'skips' | 'unsettled' | 'on-chain';
	/** Partitions. */
	readonly missed: number;
	readonly disputed: number;
	/** Sectors. */
	readonly skipped: number;
}

/** An event of the history, or an incident that is still open and so has no end. */
export interface NearbyEvent extends Pick<PastEvent, 'wallMs' | 'summary' | 'code' | 'cause' | 'severity'> {
	readonly endWallMs: number | null;
}

export interface PastDetail {
	readonly rows: readonly (HistoryRow & { readonly skips: number | null; readonly readMs: number | null })[];
	/** Why its partitions have lost sectors. Each different cause comes once. */
	readonly causes: readonly string[];
	readonly events: readonly NearbyEvent[];
}

/** Keeps the order of the rows. Requests of the miner software belong to no deadline, and are left out. */
export function pastDeadlines(rows: readonly HistoryRow[], epoch: number): PastDeadline[] {
	const posts = rows.filter(({ kind }) => kind === 'post');
	return [...Map.groupBy(posts, ({ miner, close }) => `${miner}/${close}`).values()].map((group) => {
		const { miner, deadline, close, wallMs } = group[0] as HistoryRow;
		const missed = group.filter(({ outcome }) => outcome === 'missed').length;
		const disputed = group.filter(({ isDisputed }) => isDisputed).length;
		const skipped = group.reduce((sum, row) => sum + skipsOnChain(row), 0);
		// A partition without a proof gets its row only some epochs after the close.
		const mayLackRows = epoch >= 0 && epoch <= close + limits.confirmationEpochs;
		const usual = mayLackRows || group.some(({ outcome }) => outcome === 'proven') ? 'unsettled' : 'on-chain';
		const loss = (missed > 0 && 'missed') || (disputed > 0 && 'disputed') || (skipped > 0 && 'skips');
		return { miner, deadline, close, wallMs, missed, disputed, skipped, outcome: loss || usual };
	});
}

/** `rows` are those of one window. */
export function pastDetailOf(rows: readonly HistoryRow[], events: EventLog, now: Now): PastDetail {
	const [first] = rows;
	if (first === undefined) return { rows: [], causes: [], events: [] };
	return {
		rows: rows
			.map((row) => ({ ...row, skips: shownSkips(row) ?? null, readMs: gatherMs(row) }))
			.sort((a, b) => a.partition - b.partition),
		causes: [...new Set(rows.flatMap((row) => lossText(row) ?? []))],
		events: eventsAround(first, timeOf(first, now), events.all()).map((event) =>
			event.endWallMs === Infinity ? { ...event, endWallMs: null } : event,
		),
	};
}
