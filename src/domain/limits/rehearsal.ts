/** Limits of the continuous rehearsal. */
export const rehearsalLimits = {
	/** The least patience. Short epochs do not make a restart or a busy machine faster. */
	rehearsalPatienceMs: 5_000,
	/** In `doctor`, a step waits this long for a peer, a disk or a worker, and all steps together may take this long. */
	checksStepMs: 15_000,
	checksWaitMs: 60_000,
	/** The sectors of a storage node from which a prover draws its samples, and how long it keeps them. */
	rehearsalPoolSectors: 16,
	rehearsalPoolEpochs: 240,
	/** The sectors of a miner without a chain node that a storage node samples or offers at once. Each costs it two reads. */
	rehearsalStoredSectors: 4,
	/** A test of the parameter disk reads this much, unless that takes longer than this time. It runs once an hour. */
	paramsSampleBytes: 2 ** 26,
	paramsSampleMs: 2_000,
	paramsSampleEpochs: 120,
} as const;
