/** Reduces the history to the points of the margin and gas plots, and to the deadlines that lost sectors. */
import {
	type HistoryReport,
	type HistoryRow,
	lossText,
	skipsOnChain,
} from '../../monitoring/observations/history/row.ts';
import { type PastDeadline, pastDeadlines, type Window } from './past.ts';

/** Points per series in a dashboard plot. */
export const DASHBOARD_POINTS = 400;
/** Listed deadlines with a miss or skips. The page says if there are more. */
const DASHBOARD_TROUBLES = 200;

export interface TrendPoint {
	readonly wallMs: number;
	/** The smallest margin of the interval, because an average would hide a close call. */
	readonly marginMs: number | null;
	/** The mean per message. */
	readonly gas: number | null;
	/** Partitions. */
	readonly missed: number;
	/** Sectors. */
	readonly skipped: number;
	/** The deadline that a click opens: one with a miss, or else with skips, or else with the smallest margin. */
	readonly worst: Window;
}

export interface Trend extends Pick<HistoryReport, 'totals' | 'skippedSectors' | 'disputed'> {
	readonly feeFil: number;
	readonly points: readonly TrendPoint[];
	/** The newest of the `troubleCount` deadlines with a miss or skips, newest first. */
	readonly troubles: readonly PastDeadline[];
	readonly troubleCount: number;
}

export function trendOf({ rows, ...totals }: HistoryReport, epoch: number): Trend {
	const posts = rows.filter(({ kind }) => kind === 'post');
	const fromMs = posts[0]?.wallMs ?? 0;
	const intervalMs = ((posts.at(-1)?.wallMs ?? 0) - fromMs + 1) / DASHBOARD_POINTS;
	const intervals = Map.groupBy(posts, ({ wallMs }) => Math.floor((wallMs - fromMs) / intervalMs));
	const points = [...intervals.values()].map(pointOf);
	const troubles = pastDeadlines(posts.filter(lossText), epoch);
	return {
		...totals,
		feeFil: rows.reduce((sum, { fee }) => sum + Number(fee), 0) / 1e18,
		points: points.filter(({ marginMs, gas, missed, skipped }) => (marginMs ?? gas) !== null || missed + skipped > 0),
		troubles: troubles.slice(-DASHBOARD_TROUBLES).reverse(),
		troubleCount: troubles.length,
	};
}

const isMissed = ({ outcome }: HistoryRow): boolean => outcome === 'missed';

function pointOf(rows: readonly HistoryRow[]): TrendPoint {
	const closest = rows.reduce((a, b) => ((b.marginMs ?? Infinity) < (a.marginMs ?? Infinity) ? b : a));
	const { miner, deadline, close, wallMs } = rows.find(isMissed) ?? rows.find(skipsOnChain) ?? closest;
	const gas = rows.map(({ gasUsed }) => gasUsed).filter((used) => used !== null);
	return {
		wallMs,
		marginMs: closest.marginMs,
		gas: gas.length === 0 ? null : Math.round(gas.reduce((a, b) => a + b) / gas.length),
		missed: rows.filter(isMissed).length,
		skipped: rows.reduce((sum, row) => sum + skipsOnChain(row), 0),
		worst: { miner, deadline, close },
	};
}
