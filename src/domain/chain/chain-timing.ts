/**
 * The timing of WindowPoSt on mainnet and calibnet, from builtin-actors (`runtime/src/runtime/policy.rs`).
 *
 * The core reads each deadline's epochs from the chain. This table is for the rules that have no deadline at hand, such
 * as the range of a flag, or the time limit of a request that does not say when its deadline closes.
 *
 * Example: a deadline has its challenge at epoch 80, opens at 100 and closes at 160.
 */
export const CHAIN_TIMING = {
	epochMs: 30_000,
	/** `wpost_period_deadlines` */
	periodDeadlines: 48,
	/** `wpost_challenge_window`: a deadline is open for this many epochs. */
	challengeWindow: 60,
	/** `wpost_challenge_lookback`: its challenge is drawn this many epochs before it opens. */
	challengeLookback: 20,
} as const;

/** One day. */
export const PROVING_PERIOD_EPOCHS = CHAIN_TIMING.periodDeadlines * CHAIN_TIMING.challengeWindow;

/** The epochs until the close, for a prover that starts `startEpochs` after the challenge. */
export function epochsToClose(startEpochs: number): number {
	return CHAIN_TIMING.challengeLookback + CHAIN_TIMING.challengeWindow - startEpochs;
}

export function msToClose(startEpochs: number): number {
	return epochsToClose(startEpochs) * CHAIN_TIMING.epochMs;
}
