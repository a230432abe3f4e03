/**
 * Reduces a miner's state and coverage to the counts that every member gets.
 *
 * Invariant: each of the miner's counts of sectors by state or by copies is the sum of that count over its deadlines.
 *
 * Example: a deadline has two partitions of 10 live sectors. One is wholly faulty, with no recovery declared. The
 * deadline has `live` 20, `faulty` 10, `partitions` 2 and `duePartitions` 1.
 */

import { minerAddress } from '../../../../../codec/chain/address.ts';
import { hasSectorsToProve, SECTOR_SETS } from '../../../../../domain/chain/chain.ts';
import { ownValue } from '../../../../../domain/collections/own-value.ts';
import type { Coverage, DeadlineSummary, MinerState, MinerSummary } from '../api.ts';
import type { CoverageReport } from '../copies/coverage.ts';

export function summarize(
	{ miner, head, info, current, deadlines: all }: MinerState,
	coverage: CoverageReport,
	extras: Pick<MinerSummary, 'precheck' | 'qualityAdjustedBytes'>,
): MinerSummary {
	const deadlines = all.map(
		({ partitions, proven, disputed: _disputed, ...times }): DeadlineSummary => ({
			...times,
			partitions: partitions.length,
			duePartitions: partitions.filter(hasSectorsToProve).length,
			provenPartitions: proven.size,
			...totals(SECTOR_SETS, partitions, (partition, set) => partition[set].size),
			...(coverage.deadlines[times.index] as Coverage),
		}),
	);
	const alsoLost = deadlines.map((one) => one.alsoLostWithMachine).filter((one) => one !== undefined);
	const arriving = deadlines.reduce((sum, deadline) => sum + (deadline.arriving ?? 0), 0);
	const onlyProxied = deadlines.reduce((sum, deadline) => sum + (deadline.onlyProxied ?? 0), 0);
	return {
		miner: minerAddress(miner),
		minerId: miner,
		epoch: head.height,
		sectorSize: info.sectorSize,
		proofType: info.windowPoStProofType,
		partitionSectors: info.partitionSectors,
		periodStart: current.periodStart,
		provingPeriod: current.provingPeriod,
		currentDeadline: current.index,
		...totals([...SECTOR_SETS, 'noHolder', 'oneHolder', 'atRisk'], deadlines, (deadline, key) => deadline[key]),
		...(arriving > 0 && { arriving }),
		...(onlyProxied > 0 && { onlyProxied }),
		lostWith: totalsByNode(deadlines.map(({ lostWith }) => lostWith)),
		...(alsoLost.length > 0 && { alsoLostWithMachine: totalsByNode(alsoLost) }),
		deadlines,
		paths: coverage.paths,
		...extras,
	};
}

function totalsByNode(rows: readonly Coverage['lostWith'][]): Coverage['lostWith'] {
	const nodes = new Set(rows.flatMap((row) => Object.keys(row)));
	return totals([...nodes], rows, (row, node) => ownValue(row, node) ?? 0);
}

function totals<Key extends string, Row>(
	keys: readonly Key[],
	rows: readonly Row[],
	read: (row: Row, key: Key) => number,
): Record<Key, number> {
	const sums = keys.map((key) => [key, rows.reduce((sum, row) => sum + read(row, key), 0)]);
	return Object.fromEntries(sums) as Record<Key, number>;
}
