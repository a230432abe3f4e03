/** Reduces the history to the points of the margin and gas plots. */
import type { HistoryReport } from '../../monitoring/observations/history/row.ts';

/** Points per series in a dashboard plot. */
export const DASHBOARD_POINTS = 400;

export interface TrendPoint {
	readonly wallMs: number;
	/** The smallest margin of the interval, because an average would hide a close call. */
	readonly marginMs: number | null;
	/** The mean per message. */
	readonly gas: number | null;
	readonly missed: number;
}

export interface Trend {
	readonly totals: HistoryReport['totals'];
	readonly feeFil: number;
	readonly points: readonly TrendPoint[];
}

export function trendOf({ totals, rows }: HistoryReport): Trend {
	const fromMs = rows[0]?.wallMs ?? 0;
	const intervalMs = ((rows.at(-1)?.wallMs ?? 0) - fromMs + 1) / DASHBOARD_POINTS;
	const intervals = Map.groupBy(rows, ({ wallMs }) => Math.floor((wallMs - fromMs) / intervalMs));
	const points = [...intervals.values()].map((group): TrendPoint => {
		const margins = group.map(({ marginMs }) => marginMs).filter((ms) => ms !== null);
		const gas = group.map(({ gasUsed }) => gasUsed).filter((used) => used !== null);
		return {
			wallMs: group[0]?.wallMs ?? fromMs,
			marginMs: margins.length === 0 ? null : margins.reduce((a, b) => Math.min(a, b)),
			gas: gas.length === 0 ? null : Math.round(gas.reduce((a, b) => a + b) / gas.length),
			missed: group.filter(({ outcome }) => outcome === 'missed').length,
		};
	});
	return {
		totals,
		feeFil: rows.reduce((sum, { fee }) => sum + Number(fee), 0) / 1e18,
		points: points.filter(({ marginMs, gas, missed }) => marginMs !== null || gas !== null || missed > 0),
	};
}
