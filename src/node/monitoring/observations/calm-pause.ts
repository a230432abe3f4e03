/** The work of a monitoring task grows with the number of miners, so its pause does too while nothing is wrong. */
import { limits } from '../../../domain/limits.ts';

export function calmPauseMs(miners: number, epochMs: number): number {
	return Math.min(epochMs / 2, miners * limits.calmMsPerMiner);
}
