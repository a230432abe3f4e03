/**
 * Divides the report on blocks into equal intervals, the bars of the dashboard's block plots. A bar counts the blocks
 * on chain and the outcomes of the WinningPoSt requests, and has the number of blocks that was to be expected.
 */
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
	const winsByBar = Map.groupBy(wins, ({ wallMs }) => Math.floor(wallMs / barMs));
	const blocksByBar = Map.groupBy(blocks, ({ wallMs }) => Math.floor(wallMs / barMs));
	// A block that the mesh proved is both a request and a block on chain, and must count once.
	const blockKeys = new Set(blocks.map(({ miner, epoch }) => `${miner}/${epoch}`));
	const expectations = miners.flatMap(({ expected }) => expected ?? []);
	const expectedPerMs = expectations.length === 0 ? null : expectations.reduce((a, b) => a + b) / periodMs;
	const bars: BlockBar[] = [];
	for (let index = Math.floor(sinceWallMs / barMs); index * barMs <= untilWallMs; index++) {
		const barWins = winsByBar.get(index) ?? [];
		const totals = { included: blocksByBar.get(index)?.length ?? 0, lost: 0, unknown: 0, test: 0 };
		for (const { miner, epoch, outcome } of barWins) if (!blockKeys.has(`${miner}/${epoch}`)) totals[outcome]++;
		const coveredMs = Math.min(untilWallMs, (index + 1) * barMs) - Math.max(sinceWallMs, index * barMs);
		const slowestMs = barWins.length === 0 ? null : barWins.reduce((most, { totalMs }) => Math.max(most, totalMs), 0);
		const expected = expectedPerMs && expectedPerMs * coveredMs;
		bars.push({ ...totals, wallMs: (index + 0.5) * barMs, expected, slowestMs });
	}
	return { miners, requests, barMs, bars };
}
