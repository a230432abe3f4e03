/**
 * Computes what some incidents put at stake for a miner: the power at risk, and the time left to act.
 *
 * Invariant: the power never exceeds that of the miner's live sectors. Different kinds of alarm often describe the
 * same sectors, so the largest estimate counts, and not their sum.
 *
 * Example: a dead disk makes 300 sectors of 32 GiB unreadable, and raises both `storage-unavailable` and
 * `sectors-at-risk`. Together they put 9,600 GiB at risk. A blocked sender puts every due sector at risk.
 */
import { minersOf, outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { dueSectors } from '../observations/sectors/due-sectors.ts';
import { sectorsLostWith } from '../observations/sectors/holders.ts';
import type { Verdict } from './api.ts';
import type { MinerPath } from './path/miner-path.ts';
import { epochsLeftFor, hidesSectors, holdersHitBy } from './time-left.ts';

/** The most power and the least time of any cause. `lostSectors` is Infinity if the causes stop all proofs. */
export function stakesOf(
	path: MinerPath,
	epoch: number,
	causes: readonly Incident[],
	lostSectors: number,
	hasRescue: boolean,
): Pick<Verdict, 'powerBytes' | 'epochsLeft' | 'leftMs'> {
	const { summary, situation } = path;
	const knowsDeadlines = summary !== undefined && epoch >= 0;
	const stopsAll = lostSectors === Infinity;
	const epochsLeft = knowsDeadlines ? epochsLeftFor(path, epoch, { causes, stopsAll, hasRescue }) : null;
	return {
		powerBytes: powerOf(path, causes, lostSectors) || null,
		epochsLeft,
		leftMs: epochsLeft === null ? null : epochsLeft * situation.epochMs,
	};
}

function powerOf(path: MinerPath, causes: readonly Incident[], lostSectors: number): number {
	const { summary } = path;
	// The figures of an incident that several miners share are not this miner's.
	const own = causes.filter((cause) => minersOf(cause)?.length === 1);
	const reportedBytes = Math.max(0, ...own.flatMap(({ powerBytes }) => powerBytes ?? []));
	if (summary === undefined) return reportedBytes;
	const { deadlines, sectorSize, atRisk, live } = summary;
	// An incident that names a deadline and no power costs the whole deadline.
	const namedDeadlines = own.flatMap(({ deadline, powerBytes }) => (powerBytes === undefined ? (deadline ?? []) : []));
	const inNamedDeadlines = deadlines.reduce(
		(sum, one) => sum + (namedDeadlines.includes(one.index) ? dueSectors(one) : 0),
		0,
	);
	const counts = own.flatMap(({ component, count = atRisk }) => (component === 'sectors' ? count : []));
	const unreadable = counts.reduce((sum, count) => sum + count, 0);
	let sectors = Math.max(reportedBytes / sectorSize, inNamedDeadlines, unreadable, lostSectors);
	if (sectors === 0 && namedDeadlines.length === 0) {
		// No cause gives a size. A storage fault then costs the sectors without another copy, and any other fault costs
		// all.
		const holders = [...new Set(causes.flatMap((cause) => holdersHitBy(path, cause)))];
		sectors = causes.every((one) => hidesSectors(path, one)) ? atRisk + sectorsLostWith(summary, holders) : Infinity;
	}
	// Only due sectors can still lose power. A past loss can be larger, because its sectors are no longer due.
	const alreadyLost =
		Math.max(0, ...own.filter(outlastsCause).flatMap(({ powerBytes }) => powerBytes ?? [])) / sectorSize;
	return Math.min(sectors, Math.max(dueSectors(summary), alreadyLost), live) * sectorSize;
}
