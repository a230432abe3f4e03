/** Limits of the continuous rehearsal. */
export const rehearsalLimits = {
	/** The shortest and longest pause between two looks for due steps. Within these, it is a quarter of an epoch. */
	rehearsalTickMinMs: 100,
	rehearsalTickMaxMs: 2_000,
	/** One look starts at most one in this many steps, so that a round causes no burst. */
	rehearsalSpread: 8,
	/**
	 * An attempt may take this long, and a step must fail for this long before it raises an alarm. With the default
	 * interval of 6 epochs, a hang is confirmed within 13 epochs.
	 */
	rehearsalPatienceEpochs: 3,
	/** The least patience. Short epochs do not make a restart or a busy machine faster. */
	rehearsalPatienceMs: 5_000,
	/** After an alarm, the pause before a retry grows up to this many times the duration of the failed attempt. */
	rehearsalBackoff: 4,
	/** Outcomes in the evidence for one miner, so that it fits one statement. */
	rehearsalOutcomes: 400,
} as const;
