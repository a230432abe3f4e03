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
import { dueSectors } from '../observations/sectors/chain/due-sectors.ts';
import { sectorsLostWith } from '../observations/sectors/reports/holders.ts';
import type { Verdict } from './api.ts';
import { isCoveredOutage, makesSoftwareSkip } from './miner-software.ts';
import type { Check } from './path/checks.ts';
import type { MinerPath } from './path/miner-path.ts';
import { risksNoPower, stopsAll } from './threats.ts';
import { epochsLeftFor, hidesSectors, holdersHitByAny } from './time-left.ts';

export type Stakes = Pick<Verdict, 'powerBytes' | 'epochsLeft' | 'leftMs'>;

/** The most power and the least time of any of the faults. `pathCheck` is the check of the miner's whole path. */
export function stakesOf(
	path: MinerPath,
	pathCheck: Check,
	epoch: number,
	faults: readonly Incident[],
	hasRescue: boolean,
): Stakes {
	// An adapter for WinningPoSt costs only blocks.
	const costly = faults.filter((fault) => !risksNoPower(fault) && fault.component !== 'winning-adapter');
	const causes = costly.filter((fault) => !isCoveredOutage(path, fault));
	if (causes.length === 0) return { powerBytes: null, epochsLeft: null, leftMs: null };
	const lostSectors = sectorsBehindBrokenParts(path, pathCheck, causes);
	const impact = { causes, stopsAll: lostSectors === Infinity, hasRescue };
	const knowsDeadlines = path.summary !== undefined && epoch >= 0;
	const epochsLeft = knowsDeadlines ? epochsLeftFor(path, epoch, impact) : null;
	return {
		powerBytes: powerOf(path, causes, lostSectors) || null,
		epochsLeft,
		leftMs: epochsLeft === null ? null : epochsLeft * path.situation.epochMs,
	};
}

/**
 * Infinity if the causes stop all proofs, as the loss of the sender or of the miner software does. But if the software
 * has lost only a machine that serves 300 sectors, it still proves, and the answer is 300.
 */
function sectorsBehindBrokenParts(path: MinerPath, pathCheck: Check, causes: readonly Incident[]): number {
	const irreplaceable = causes.filter((one) => stopsAll(path, one));
	if (!irreplaceable.every(makesSoftwareSkip)) return Infinity;
	const skipped = irreplaceable.length > 0 ? path.situation.skippedSectors(path.miner) : 0;
	const breaksPath = pathCheck.state === 'failed' && causes.some((one) => pathCheck.incidents.includes(one));
	return Math.max(skipped, breaksPath ? pathCheck.sectors : 0);
}

/**
 * In bytes. It takes the largest of four estimates: the power that an alarm reports, the deadlines that the alarms
 * name, the sectors that they count as unreadable, and `lostSectors`.
 */
function powerOf(path: MinerPath, causes: readonly Incident[], lostSectors: number): number {
	const { summary } = path;
	// The figures of an incident that several miners share are not this miner's.
	const exclusive = causes.filter((cause) => minersOf(cause)?.length === 1);
	const reportedBytes = Math.max(0, ...exclusive.flatMap(({ powerBytes }) => powerBytes ?? []));
	if (summary === undefined) return reportedBytes;
	const { deadlines, sectorSize, atRisk, live } = summary;

	// The alarms of one deadline describe the same partitions. One that gives no power costs the whole deadline,
	// unless it is about skipped sectors.
	const aboutDeadlines = exclusive.filter(({ component, powerBytes }) =>
		component === 'proof' ? powerBytes !== undefined : component !== 'sectors' && component !== 'power',
	);
	const named = deadlines.flatMap((deadline) => {
		const own = aboutDeadlines.filter((one) => one.deadline === deadline.index);
		const sizes = own.map(({ powerBytes }) =>
			powerBytes === undefined ? dueSectors(deadline) : powerBytes / sectorSize,
		);
		return sizes.length === 0 ? [] : Math.max(...sizes);
	});
	const inNamedDeadlines = named.reduce((sum, count) => sum + count, 0);
	const sectorAlarms = exclusive.filter(({ component }) => component === 'sectors');
	const unreadable = sectorAlarms.reduce((sum, { count = atRisk }) => sum + count, 0);

	let sectors = Math.max(reportedBytes / sectorSize, inNamedDeadlines, unreadable, lostSectors);
	if (sectors === 0 && named.length === 0) {
		// No cause gives a size. A storage fault then costs the sectors without another copy, and any other fault costs
		// all.
		const areStorageFaults = causes.every((one) => hidesSectors(path, one));
		sectors = areStorageFaults ? atRisk + sectorsLostWith(summary, holdersHitByAny(path, causes)) : Infinity;
	}
	// Only due sectors can still lose power. A past loss can be larger, because its sectors are no longer due.
	const pastLossBytes = Math.max(0, ...exclusive.filter(outlastsCause).flatMap(({ powerBytes }) => powerBytes ?? []));
	const mostSectors = Math.max(dueSectors(summary), pastLossBytes / sectorSize);
	return Math.min(sectors, mostSectors, live) * sectorSize;
}
