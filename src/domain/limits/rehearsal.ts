/** Limits of the rehearsal, which keeps testing each step from the disks to the chain (docs/readiness.md). */
export const rehearsalLimits = {
	/**
	 * A step gets a few epochs to answer, and must fail for as long before it raises an alarm. This is the minimum of
	 * that time, because the short epochs of a test chain do not make a restart or a busy machine faster.
	 */
	rehearsalPatienceMs: 5_000,
	/** In `doctor`, a step waits this long for a peer, a disk or a worker, and all steps together may take this long. */
	checksStepMs: 15_000,
	checksWaitMs: 60_000,
	/** The sectors of a storage node from which a prover draws its samples, and how long it keeps them. */
	rehearsalPoolSectors: 16,
	rehearsalPoolEpochs: 240,
	/** The sectors of a miner without a chain node that a storage node samples or offers at once. Each costs it two reads. */
	rehearsalStoredSectors: 4,
	/**
	 * The speed test of the disk with the parameter files: the bytes that it reads, the time after which it stops early,
	 * and its interval of one hour.
	 */
	paramsSampleBytes: 2 ** 26,
	paramsSampleMs: 2_000,
	paramsSampleEpochs: 120,
} as const;
