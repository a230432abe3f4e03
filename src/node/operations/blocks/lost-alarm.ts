/**
 * Turns the recorded WinningPoSt requests (row.ts) into `block-lost` alarms. start.ts uses `lostBlocks` on a chain
 * node, which knows the outcomes, and `failedRequests` for the miners that no chain node follows.
 */
import type { Facts } from '../../../domain/monitoring/alarms.ts';
import { adviceFor, causeOf, causeText, isOurFault } from './cause.ts';
import { type BlockRow, perChallenge } from './row.ts';

/** How long `block-lost` stays listed. */
const BLOCK_ALARM_MS = 1_800_000;

/**
 * The alarms by subject. A block that was lost through the mesh's fault always raises one. But every miner has an
 * orphan now and then, so any other loss raises a warning only if the miner's previous block was lost too.
 */
export function lostBlocks(rows: readonly BlockRow[], wallMs: number): ReadonlyMap<string, Facts<'block-lost'>> {
	const alarms = new Map<string, Facts<'block-lost'>>();
	const previous = new Map<string, BlockRow>();
	for (const row of perChallenge(rows).filter(({ epoch }) => epoch !== null)) {
		const { miner, outcome, checkedWallMs } = row;
		const isRepeat = previous.get(miner)?.outcome === 'lost';
		previous.set(miner, row);
		if (outcome !== 'lost' || wallMs - (checkedWallMs ?? 0) > BLOCK_ALARM_MS) continue;
		if (!isOurFault(row) && !isRepeat) continue;
		alarms.set(`${miner} epoch ${row.epoch}`, {
			miner,
			reason: causeText(row) + (isRepeat ? " The miner's previous block was lost too." : ''),
			advice: adviceFor(row),
			...(!isOurFault(row) && { severity: 'warning' as const }),
		});
	}
	return alarms;
}

/** Without a chain node no outcome is ever known. A request that failed or was too slow has then most likely cost a block. */
export function failedRequests(
	rows: readonly BlockRow[],
	wallMs: number,
	epochMs: number,
): ReadonlyMap<string, Facts<'block-lost'>> {
	const recent = perChallenge(rows).filter((row) => wallMs - row.wallMs <= BLOCK_ALARM_MS);
	const failed = recent.map((row) => ({ ...row, cause: causeOf(row, epochMs) })).filter(isOurFault);
	const alarms = new Map<string, Facts<'block-lost'>>();
	for (const row of failed) {
		const subject = `${row.miner} at ${new Date(row.wallMs).toISOString()}`;
		const reason = `${causeText(row)} Without a chain node, the mesh cannot tell whether the request was only a test.`;
		alarms.set(subject, { miner: row.miner, reason, advice: adviceFor(row) });
	}
	return alarms;
}
