/** Limits of the continuous rehearsal. */
export const rehearsalLimits = {
	/** The shortest and longest pause between two looks for due steps. Within these, it is a quarter of an epoch. */
	rehearsalTickMinMs: 100,
	rehearsalTickMaxMs: 2_000,
	/** One look starts at most one in this many steps, so that a round causes no burst. */
	rehearsalSpread: 8,
	/** Trial messages that a submitter signs per epoch. With many miners, each one's turn comes less often than a round. */
	rehearsalSendersPerEpoch: 2,
	/**
	 * An attempt may take this long, and a step must fail for this long before it raises an alarm. With the default
	 * interval of 6 epochs, a hang is confirmed within about 12 epochs.
	 */
	rehearsalPatienceEpochs: 3,
	/** The least patience. Short epochs do not make a restart or a busy machine faster. */
	rehearsalPatienceMs: 5_000,
	/** After an alarm, the pause before a retry grows up to this many times the duration of the failed attempt. */
	rehearsalBackoff: 4,
	/** In `doctor`, a step waits this long for a peer, a disk or a worker, and all steps together may take this long. */
	checksStepMs: 15_000,
	checksWaitMs: 60_000,
	/** How long `doctor` waits for a running node to check its full nodes and storage paths, which may hang. */
	doctorAnswerMs: 180_000,
	/** The miners that `doctor` reads from the full node at once. */
	doctorMiners: 8,
	/** The storage paths of a running node in which `doctor` opens files. It only looks for sealed/ in the others. */
	doctorOpenedPaths: 16,
	/** `doctor --report` holds this many decisions from the last segments of the flight recorder, and rows of the history. */
	reportDecisions: 500,
	reportSegments: 3,
	reportHistoryRows: 100,
	/** Outcomes in the evidence for one miner, so that it fits one statement. */
	rehearsalOutcomes: 400,
	/** The sectors that all provers together fetch from one storage node in a round, unless that is under one each. */
	rehearsalSectorsPerNode: 48,
	/** The sectors of a storage node from which a prover draws its samples, and how long it keeps them. */
	rehearsalPoolSectors: 16,
	rehearsalPoolEpochs: 240,
	/** The sectors of a miner without a chain node that a storage node samples or offers at once. Each costs it two reads. */
	rehearsalStoredSectors: 4,
	/** Without a chain node, this many sectors of a miner that leave one path within this many epochs raise an alarm. */
	vanishedSectors: 16,
	vanishedEpochs: 120,
	/** A sample proof waits this long for a time without real work on its node. Then it needs only its own device. */
	rehearsalQuietEpochs: 120,
	/** A sample proof is hung after this many times the slot's p95, which covers a cold start with the slower engine. */
	rehearsalHungProofs: 64,
	/** A disk is slow if one proof needs longer to read its parameters: a third of a deadline. */
	paramsReadMs: 10 * 60_000,
	/** A test of the parameter disk reads this much, unless that takes longer than this time. It runs once an hour. */
	paramsSampleBytes: 2 ** 26,
	paramsSampleMs: 2_000,
	paramsSampleEpochs: 120,
} as const;
