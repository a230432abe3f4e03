/** The report of `GET /blocks`. */
import type { HistoryFilter } from '../../monitoring/observations/history/row.ts';
import { type Chance, MILLION } from './chances.ts';
import { type BlockRow, perChallenge } from './row.ts';

const DAY_MS = 86_400_000;

/** The counts are by challenge, so a repeated request counts once. */
export interface MinerBlocks extends Readonly<Record<BlockRow['outcome'], number>> {
	readonly miner: string;
	/** The blocks that the miner's present power leads one to expect in the period. Null without a chain node. */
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
}

export interface BlocksFilter extends HistoryFilter {
	readonly untilWallMs?: number | undefined;
}

export interface BlockRecords {
	/** Oldest first. */
	readonly rows: readonly BlockRow[];
	readonly miners: readonly string[];
	readonly chances: ReadonlyMap<string, Chance>;
	readonly startedWallMs: number;
	readonly wallMs: number;
}

export function blocksReport(records: BlockRecords, filter: BlocksFilter): BlocksReport {
	const { miner: wanted, limit = Infinity } = filter;
	const untilWallMs = Math.min(filter.untilWallMs ?? Infinity, records.wallMs);
	const firstWallMs = Math.min(records.rows[0]?.wallMs ?? Infinity, records.startedWallMs);
	const sinceWallMs = Math.min(Math.max(filter.sinceWallMs ?? 0, firstWallMs), untilWallMs);
	const rows = records.rows.filter(
		({ miner, wallMs }) => wallMs >= sinceWallMs && wallMs <= untilWallMs && (wanted ?? miner) === miner,
	);
	const byMiner = Map.groupBy(perChallenge(rows), ({ miner }) => miner);
	const miners = [...new Set([...records.miners, ...byMiner.keys()])].filter((miner) => (wanted ?? miner) === miner);
	const summaryOf = (miner: string): MinerBlocks => {
		const totals = { included: 0, lost: 0, unknown: 0, test: 0 };
		for (const { outcome } of byMiner.get(miner) ?? []) totals[outcome]++;
		const chance = records.chances.get(miner);
		if (chance === undefined) return { miner, ...totals, expected: null, eligible: null, ineligibleReason: null };
		const expected = ((chance.microBlocksPerDay / MILLION) * (untilWallMs - sinceWallMs)) / DAY_MS;
		return { miner, ...totals, expected, eligible: chance.ineligible === null, ineligibleReason: chance.ineligible };
	};
	const shown = rows.slice(Math.max(0, rows.length - limit));
	return { sinceWallMs, untilWallMs, miners: miners.map(summaryOf), requests: rows.length, rows: shown };
}
