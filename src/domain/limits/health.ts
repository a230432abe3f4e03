/** Limits for watching miners and checking sectors. */
import { KIB } from './units.ts';

export const healthLimits = {
	/** Miners and storage nodes are polled once per epoch, within these bounds. */
	healthPollMinMs: 500,
	healthPollMaxMs: 15_000,
	/** Timeout of a poll. The previous answer applies meanwhile. */
	healthAskMs: 5_000,
	/** Requests that a report has open at once, one for each miner or deadline. */
	reportRequests: 8,
	/**
	 * Unreadable sectors are reported by place, such as a storage path. At most this many places per miner get a
	 * `sectors-at-risk` alarm of their own, and the others share some. It also bounds other lists of paths and hosts in
	 * reports.
	 */
	riskAlarms: 32,
	/** Runs of sector numbers that the miner software's index lacks. This many fit in its shared setup. */
	unindexedRuns: 5_000,
	/** Index pages in one inventory response. A node with 1.3 million scattered sectors has 7.8 MB. */
	inventoryBytes: 1024 * KIB,
	/** Sectors per check request, at about 90 bytes each. */
	checkSectors: 128,
	/** Queued checks per storage path (32 requests), and those that run at once while no proof is being read. */
	checkQueue: 4096,
	checksPerPath: 16,
	/**
	 * Failed sectors that a storage node remembers per miner, also across a restart. That is 512 TiB of damage. At this
	 * number, `sectors-at-risk` says that there may be more.
	 */
	failedSectors: 16 * KIB,
	/** Failed sectors of one path that are read again in one batch. The next batch follows only if one is readable. */
	failedRechecks: 16,
	/** Each deadline is pre-checked within this many epochs before its challenge: six hours. */
	precheckLeadEpochs: 720,
} as const;
