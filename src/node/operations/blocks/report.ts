/**
 * The report of `GET /blocks`. It joins two records. The rows (row.ts) are the WinningPoSt requests that the mesh got.
 * The gaps (gaps.ts) tell which blocks are on chain, whoever proved them, and how many were to be expected.
 */

import { limits } from '../../../domain/limits.ts';
import type { HistoryFilter } from '../../monitoring/observations/history/row.ts';
import { type Chance, expectedBlocks } from './chances.ts';
import { BILLION, type Gap, LANDING_SHARE } from './gaps.ts';
import { type BlockRow, perChallenge } from './row.ts';

/** A count is too low if bad luck explains it less often than this. */
const BAD_LUCK = 0.001;

/** The counts are by challenge, so a repeated request counts once. */
export interface MinerBlocks extends Readonly<Record<BlockRow['outcome'], number>> {
	readonly miner: string;
	/**
	 * The miner's blocks in the epochs that a chain node watched, plus its included requests from before the watch began.
	 * Null if no chain node has counted its blocks.
	 */
	readonly onChain: number | null;
	/** True if bad luck hardly explains so few blocks. Null if `onChain` is. */
	readonly tooFew: boolean | null;
	/** The blocks that its power led one to expect in those epochs. Null without a chain node. */
	readonly expected: number | null;
	readonly eligible: boolean | null;
	readonly ineligibleReason: string | null;
}

export interface BlocksReport {
	/** The period begins no earlier than the records do. */
	readonly sinceWallMs: number;
	readonly untilWallMs: number;
	readonly miners: readonly MinerBlocks[];
	/** The number of matching requests, regardless of the limit. */
	readonly requests: number;
	/** Oldest first. */
	readonly rows: readonly BlockRow[];
	/** The blocks on chain, oldest first. The limit applies to them too. */
	readonly blocks: readonly Pick<Gap, 'miner' | 'epoch' | 'wallMs'>[];
}

export interface BlocksFilter extends HistoryFilter {
	readonly untilWallMs?: number | undefined;
}

export interface BlockRecords {
	/** Oldest first. */
	readonly rows: readonly BlockRow[];
	readonly gaps: readonly Gap[];
	readonly miners: readonly string[];
	readonly chances: ReadonlyMap<string, Chance>;
	readonly startedWallMs: number;
	readonly wallMs: number;
}

export function blocksReport(records: BlockRecords, filter: BlocksFilter): BlocksReport {
	const { miner: wanted, limit = Infinity } = filter;
	const untilWallMs = Math.min(filter.untilWallMs ?? Infinity, records.wallMs);
	const watchedWallMs = records.gaps.reduce((first, gap) => Math.min(first, gap.sinceWallMs), records.startedWallMs);
	const firstWallMs = Math.min(
		records.rows[0]?.wallMs ?? Infinity,
		Math.max(watchedWallMs, records.wallMs - limits.historyMs),
	);
	const sinceWallMs = Math.min(Math.max(filter.sinceWallMs ?? 0, firstWallMs), untilWallMs);
	const rows = records.rows.filter(
		({ miner, wallMs }) => wallMs >= sinceWallMs && wallMs <= untilWallMs && (wanted ?? miner) === miner,
	);
	const gaps = records.gaps.filter(({ miner, wallMs }) => wallMs >= sinceWallMs && (wanted ?? miner) === miner);
	const isBlock = ({ hasBlock, wallMs }: Gap): boolean => hasBlock && wallMs <= untilWallMs;
	const gapsOf = Map.groupBy(gaps, ({ miner }) => miner);
	const byMiner = Map.groupBy(perChallenge(rows), ({ miner }) => miner);
	const countOf = (miner: string, chance?: Chance): Pick<MinerBlocks, 'onChain' | 'expected' | 'tooFew'> => {
		const own = gapsOf.get(miner) ?? [];
		// A chain node of release 0.6 shares only the chance.
		if (own.length === 0 && (chance === undefined || records.gaps.length === 0))
			return {
				onChain: null,
				tooFew: null,
				expected: chance ? expectedBlocks(chance, untilWallMs - sinceWallMs) : null,
			};
		const onChain = own.filter(isBlock).length;
		const expected = own.reduce((sum, gap) => sum + expectedBy(gap, untilWallMs) - expectedBy(gap, sinceWallMs), 0);
		// Requests from before the count began, as after an upgrade, need an expectation for their time too.
		const countedWallMs = own.reduce((first, gap) => Math.min(first, gap.sinceWallMs), untilWallMs);
		const earlier =
			byMiner.get(miner)?.filter(({ outcome, wallMs }) => outcome === 'included' && wallMs < countedWallMs) ?? [];
		const earlierMs = countedWallMs - (earlier[0]?.wallMs ?? countedWallMs);
		return {
			onChain: onChain + earlier.length,
			tooFew: isTooFew(onChain, expected * LANDING_SHARE),
			expected: expected + (chance ? expectedBlocks(chance, earlierMs) : 0),
		};
	};
	const miners = [...new Set([...records.miners, ...byMiner.keys()])].filter((miner) => (wanted ?? miner) === miner);
	const summaryOf = (miner: string): MinerBlocks => {
		const totals = { included: 0, lost: 0, unknown: 0, test: 0 };
		for (const { outcome } of byMiner.get(miner) ?? []) totals[outcome]++;
		const chance = records.chances.get(miner);
		const eligible = chance ? chance.ineligible === null : null;
		return { miner, ...totals, ...countOf(miner, chance), eligible, ineligibleReason: chance?.ineligible ?? null };
	};
	const newest = <T>(all: readonly T[]): T[] => all.slice(Math.max(0, all.length - limit));
	const blocks = newest(gaps.filter(isBlock)).map(({ miner, epoch, wallMs }) => ({ miner, epoch, wallMs }));
	return { sinceWallMs, untilWallMs, miners: miners.map(summaryOf), requests: rows.length, rows: newest(rows), blocks };
}

/** Spreads the gap's expected blocks evenly over its time. */
function expectedBy({ sinceWallMs, wallMs, expected }: Gap, byWallMs: number): number {
	const share = (byWallMs - sinceWallMs) / Math.max(1, wallMs - sinceWallMs);
	return (Math.min(1, Math.max(0, share)) * expected) / BILLION;
}

/**
 * The number of blocks follows a Poisson distribution. By the Chernoff bound, the chance of at most `count` is no more
 * than e^(count - mean) * (mean / count)^count. This compares its logarithm with that of `BAD_LUCK`.
 */
function isTooFew(count: number, mean: number): boolean {
	return count < mean && count - mean + count * Math.log(mean / Math.max(1, count)) < Math.log(BAD_LUCK);
}
