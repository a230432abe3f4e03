/** The power that a miner stands to lose, and the time left to act. */
import { isAftermath, minersOf } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { sectorsLostWith } from '../observations/sectors/holders.ts';
import type { Verdict } from './api.ts';
import type { MinerPath } from './path/miner-path.ts';
import { dueSectors, hidesSectors, holdersHitBy, TimeLeft } from './time-left.ts';

/** A path is asked once for each of its incidents. */
const TIMES = new WeakMap<MinerPath, TimeLeft>();

/** The most power and the least time of any cause. `lostSectors` is Infinity if the causes stop all proofs. */
export function stakesOf(
	path: MinerPath,
	epoch: number,
	causes: readonly Incident[],
	lostSectors: number,
): Pick<Verdict, 'powerBytes' | 'epochsLeft' | 'leftMs'> {
	const { summary, situation } = path;
	if (summary !== undefined && epoch >= 0 && TIMES.get(path)?.epoch !== epoch)
		TIMES.set(path, new TimeLeft(path, summary, epoch));
	const epochsLeft = TIMES.get(path)?.epochsFor(causes, lostSectors === Infinity) ?? null;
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
	const reported = Math.max(0, ...own.flatMap(({ powerBytes }) => powerBytes ?? []));
	if (summary === undefined) return reported;
	const { deadlines, sectorSize, atRisk, live } = summary;
	// An incident that names a deadline and no power costs the whole deadline.
	const indexes = own.flatMap(({ deadline, powerBytes }) => (powerBytes === undefined ? (deadline ?? []) : []));
	const named = deadlines.reduce((sum, one) => sum + (indexes.includes(one.index) ? dueSectors(one) : 0), 0);
	const counts = own.flatMap(({ component, count = atRisk }) => (component === 'sectors' ? count : []));
	const unreadable = counts.reduce((sum, count) => sum + count, 0);
	let sectors = Math.max(reported / sectorSize, named, unreadable, lostSectors);
	if (sectors === 0 && indexes.length === 0) {
		const holders = [...new Set(causes.flatMap((cause) => holdersHitBy(path, cause)))];
		sectors = causes.every((one) => hidesSectors(path, one)) ? atRisk + sectorsLostWith(summary, holders) : Infinity;
	}
	const lost = Math.max(0, ...own.filter(isAftermath).flatMap(({ powerBytes }) => powerBytes ?? [])) / sectorSize;
	return Math.min(sectors, Math.max(dueSectors(summary), lost), live) * sectorSize;
}
