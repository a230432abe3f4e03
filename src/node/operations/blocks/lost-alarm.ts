/** The `block-lost` alarms. */
import { limits } from '../../../domain/limits.ts';
import type { AlarmFacts } from '../../base/runtime/alarms.ts';
import { adviceFor, causeText, isOurFault } from './cause.ts';
import { type BlockRow, perChallenge } from './row.ts';

/** By subject. Every miner has an orphan now and then, so a block that the mesh served in time counts only after another loss. */
export function lostBlocks(rows: readonly BlockRow[], wallMs: number): ReadonlyMap<string, AlarmFacts> {
	const alarms = new Map<string, AlarmFacts>();
	const previous = new Map<string, BlockRow>();
	for (const row of perChallenge(rows).filter(({ epoch }) => epoch !== null)) {
		const { miner, outcome, checkedWallMs } = row;
		const isRepeat = previous.get(miner)?.outcome === 'lost';
		previous.set(miner, row);
		if (outcome !== 'lost' || wallMs - (checkedWallMs ?? 0) > limits.blockAlarmMs) continue;
		if (!isOurFault(row) && !isRepeat) continue;
		alarms.set(`${miner} epoch ${row.epoch}`, {
			miner,
			reason: causeText(row) + (isRepeat ? " The miner's previous block was lost too." : ''),
			advice: adviceFor(row),
			...(!isOurFault(row) && { severity: 'warning' }),
		});
	}
	return alarms;
}
