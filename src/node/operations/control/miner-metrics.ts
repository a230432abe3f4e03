/** The gauges of each miner's sender and margin, computed on each scrape. Every member reports the whole mesh. */
import type { NodeMetrics } from '../../../io/observe/metrics.ts';
import type { SharedValues } from '../../base/messaging/shared-values.ts';
import type { HistoryRow } from '../../monitoring/observations/history/row.ts';
import { FUNDS, type Funds } from '../recovery/funds-watch.ts';

export type MinerFunds = Funds & { readonly miner: string };

const DAY_SECONDS = 86_400;

/** The latest figures of each miner's sender. */
export function latestFunds(values: SharedValues): MinerFunds[] {
	const oldestFirst = values.list(FUNDS).toSorted((a, b) => a.epoch - b.epoch);
	return [...new Map(oldestFirst.map(({ subject, value }) => [subject, { miner: subject, ...value }])).values()];
}

export function exportFunds(metrics: NodeMetrics, funds: readonly MinerFunds[]): void {
	metrics.clear('poster_miner_sender_balance_fil');
	metrics.clear('poster_miner_sender_left_seconds');
	for (const { miner, balanceFil, daysLeft } of funds) {
		metrics.gauge('poster_miner_sender_balance_fil', Number(balanceFil), { miner });
		if (daysLeft !== null) metrics.gauge('poster_miner_sender_left_seconds', daysLeft * DAY_SECONDS, { miner });
	}
}

/**
 * A margin is how long before the close a proof landed, or 0 after a miss. This exports the smallest one of each
 * miner's latest deadline. The history also has the rows of removed miners, which are not among `miners`.
 */
export function exportMargins(metrics: NodeMetrics, miners: readonly string[], rows: readonly HistoryRow[]): void {
	const latestByMiner = new Map(miners.map((miner) => [miner, { close: -Infinity, ms: 0 }]));
	for (const { kind, miner, close, outcome, marginMs } of rows) {
		const ms = outcome === 'missed' ? 0 : marginMs;
		const latest = latestByMiner.get(miner);
		if (kind !== 'post' || ms === null || latest === undefined || close < latest.close) continue;
		latest.ms = close > latest.close ? ms : Math.min(ms, latest.ms);
		latest.close = close;
	}
	metrics.clear('poster_miner_margin_seconds');
	for (const [miner, { close, ms }] of latestByMiner)
		if (close > -Infinity) metrics.gauge('poster_miner_margin_seconds', ms / 1000, { miner });
}
