/** The power that a miner stands to lose, and the time left to act. */
import { minersOf } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import type { MinerPath } from './path/miner-path.ts';

/** The most power and the least time that any cause reports. A broken path loses the next deadline that is due. */
export function stakesOf(
	{ situation: { epochMs }, summary }: MinerPath,
	epoch: number,
	causes: readonly Incident[],
	lostSectors: number,
): Pick<Verdict, 'powerBytes' | 'epochsLeft' | 'leftMs'> {
	// The figures of an incident that several miners share are not this miner's.
	const own = causes.filter((cause) => minersOf(cause)?.length === 1);
	const powers = own.flatMap(({ powerBytes }) => powerBytes ?? []);
	const times = own.flatMap(({ epochsLeft }) => epochsLeft ?? []);
	if (summary !== undefined && epoch >= 0) {
		const { deadlines, sectorSize, provingPeriod, atRisk } = summary;
		// Each lost disk has an incident of its own, and the summary has their total.
		if (own.some(({ component }) => component === 'sectors')) powers.push(atRisk * sectorSize);
		// An incident that names a deadline and no power costs the whole deadline.
		const indexes = own.flatMap(({ deadline, powerBytes }) => (powerBytes === undefined ? (deadline ?? []) : []));
		const named = deadlines.filter(({ index }) => indexes.includes(index));
		const isWhole = lostSectors === Infinity || (powers.length === 0 && named.length === 0 && lostSectors === 0);
		const affected = isWhole ? deadlines : named;
		const due = affected.reduce((sum, { live, faulty, recovering }) => sum + live - faulty + recovering, 0);
		powers.push(Math.max(due, isWhole ? 0 : lostSectors) * sectorSize);
		const open = times.length === 0 && affected.length === 0 ? deadlines : affected;
		for (const { close, duePartitions, provenPartitions } of open.filter((one) => one.duePartitions > 0)) {
			const isPast = close <= epoch || provenPartitions >= duePartitions;
			times.push(close + (isPast ? provingPeriod : 0) - epoch);
		}
	}
	const epochsLeft = times.length === 0 ? null : Math.max(0, Math.min(...times));
	return {
		powerBytes: Math.max(0, ...powers) || null,
		epochsLeft,
		leftMs: epochsLeft === null ? null : epochsLeft * epochMs,
	};
}
