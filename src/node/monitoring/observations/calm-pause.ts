/** The work of a monitoring task grows with the number of miners, so its pause does too while nothing is wrong. */

/** While nothing is wrong, verdicts and the rehearsal pause this long per miner, up to half an epoch. */
const CALM_MS_PER_MINER = 400;

export function calmPauseMs(miners: number, epochMs: number): number {
	return Math.min(epochMs / 2, miners * CALM_MS_PER_MINER);
}
