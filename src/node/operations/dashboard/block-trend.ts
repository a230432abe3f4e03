/** Reduces the WinningPoSt requests to the bars of the block plots. */
import type { BlocksReport } from '../blocks/report.ts';
import { perChallenge } from '../blocks/row.ts';

export interface BlockBar {
	/** The middle of the interval. */
	readonly wallMs: number;
	readonly included: number;
	readonly lost: number;
	readonly unknown: number;
	readonly expected: number | null;
	readonly slowestMs: number | null;
}

export interface BlockTrend extends Pick<BlocksReport, 'miners' | 'requests'> {
	readonly barMs: number;
	readonly bars: readonly BlockBar[];
}

const HOUR_MS = 3_600_000;

export function blockTrendOf({ sinceWallMs, untilWallMs, miners, requests, rows, blocks }: BlocksReport): BlockTrend {
	const periodMs = Math.max(1, untilWallMs - sinceWallMs);
	// The shortest of 5 minutes, 1 hour and 6 hours that divides the period into at most 48 bars, or else a day.
	const barMs = [HOUR_MS / 12, HOUR_MS, 6 * HOUR_MS].find((ms) => periodMs / ms <= 48) ?? 24 * HOUR_MS;
	const wins = perChallenge(rows).filter(({ outcome }) => outcome !== 'test');
	const byBar = Map.groupBy(wins, ({ wallMs }) => Math.floor(wallMs / barMs));
	const onChain = Map.groupBy(blocks, ({ wallMs }) => Math.floor(wallMs / barMs));
	// A block that the mesh proved is both a request and a block on chain, and must count once.
	const isCounted = new Set(blocks.map(({ miner, epoch }) => `${miner}/${epoch}`));
	const known = miners.flatMap(({ expected }) => expected ?? []);
	const perMs = known.length === 0 ? null : known.reduce((a, b) => a + b) / periodMs;
	const bars: BlockBar[] = [];
	for (let index = Math.floor(sinceWallMs / barMs); index * barMs <= untilWallMs; index++) {
		const group = byBar.get(index) ?? [];
		const totals = { included: onChain.get(index)?.length ?? 0, lost: 0, unknown: 0, test: 0 };
		for (const { miner, epoch, outcome } of group) if (!isCounted.has(`${miner}/${epoch}`)) totals[outcome]++;
		const coveredMs = Math.min(untilWallMs, (index + 1) * barMs) - Math.max(sinceWallMs, index * barMs);
		const slowestMs = group.length === 0 ? null : group.reduce((most, { totalMs }) => Math.max(most, totalMs), 0);
		bars.push({ ...totals, wallMs: (index + 0.5) * barMs, expected: perMs && perMs * coveredMs, slowestMs });
	}
	return { miners, requests, barMs, bars };
}
