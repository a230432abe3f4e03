/**
 * Combines the miners' summaries into one list of storage paths.
 *
 * Invariant: a node's path has at most one row, which shows a problem if any miner's summary reports one.
 *
 * Example: a:/disk1 has 10 sectors of f01000 and 5 of f01001. Its row has 15 sectors and names both miners.
 */
import type { MinerSummary, PathSummary } from '../api.ts';

export interface FleetPath extends PathSummary {
	/** The miners that have sectors on the path. `sectors` is their sum. */
	readonly miners: readonly string[];
}

/** Paths with a problem come first. A readable path without sectors is left out. */
export function fleetPaths(summaries: readonly MinerSummary[]): FleetPath[] {
	const rows = new Map<string, PathSummary & { sectors: number; problem: string | null; miners: string[] }>();
	for (const { miner, paths } of summaries) {
		for (const path of paths) {
			if (path.sectors === 0 && path.problem === null) continue;
			const key = `${path.node}:${path.path}`;
			const row = rows.getOrInsert(key, { ...path, sectors: 0, miners: [] });
			row.sectors += path.sectors;
			row.problem ??= path.problem;
			if (path.sectors > 0) row.miners.push(miner);
		}
	}
	return [...rows.values()].sort((a, b) => Number(a.problem === null) - Number(b.problem === null));
}
