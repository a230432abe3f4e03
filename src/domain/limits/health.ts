/** Limits for watching miners and checking sectors. */
import { KIB } from './units.ts';

export const healthLimits = {
	/** Miners and storage nodes are polled once per epoch, within these bounds. */
	healthPollMinMs: 500,
	healthPollMaxMs: 15_000,
	/** Timeout of a poll. The previous answer applies meanwhile. */
	healthAskMs: 5_000,
	/** Every poll fetches the read speeds of a miner with at most `timedPaths` paths. Each further path adds `speedMsPerPath` between two fetches. */
	timedPaths: 32,
	speedMsPerPath: 1_000,
	/** Requests that a report has open at once, one for each miner or deadline. */
	reportRequests: 8,
	/** Deadlines and partitions that are read again per epoch, besides the open and just closed deadlines. */
	healthDeadlinesPerEpoch: 6,
	healthPartitionsPerEpoch: 24,
	/** An absent node or sector raises an alarm only after both have passed, so that a restart or a move raises none. */
	riskDelayEpochs: 3,
	riskDelayMs: 3_000,
	/** `sectors-at-risk` alarms per miner. The largest losses come first. */
	riskAlarms: 32,
	/** A full node is stalled after this many epochs without progress, or if it lags by as many. Null rounds are shorter. */
	chainStallEpochs: 10,
	/** Lower bound on that time, for chains with short epochs. */
	chainStallMinMs: 5_000,
	/** The lower bound until the head first advances, because a test chain may start paused. */
	chainStallStartMs: 60_000,
	/** Index pages in one inventory response. A node with 1.3 million scattered sectors has 7.8 MB. */
	inventoryBytes: 1024 * KIB,
	/** Inventory responses per storage node and poll. The next poll fetches the rest. */
	inventoryResponses: 64,
	/** Sectors per check request, at about 90 bytes each. */
	checkSectors: 128,
	/** A storage node then reports its unfinished reads, and is asked for them again. */
	checkAnswerMs: 15_000,
	/** Consecutive answers without a finished read, after which the sectors count as unavailable. */
	checkAttempts: 8,
	/** Queued checks per storage path (32 requests), and those that run at once while no proof is being read. */
	checkQueue: 4096,
	checksPerPath: 16,
	/** Unlisted sectors per batch that all storage nodes search for. Each search touches every disk. */
	checkSearches: 16,
	/** Failed sectors that a storage node remembers per miner, and checks again per path and poll. */
	failedSectors: 16 * KIB,
	/** Failed sectors per miner that survive a restart. They are stored as one value, at each poll after a change. */
	storedFailures: KIB,
	failedRechecks: 16,
	/** Each deadline is pre-checked within this many epochs before its challenge: six hours. */
	precheckLeadEpochs: 720,
	/** With spare rate, a deadline is pre-checked again after this many epochs per sector. */
	precheckEpochsPerSector: 5,
	/** The cursors are shared at most this often, which is the progress that a restart can lose. */
	precheckPublishEpochs: 2,
	/** Lifetime of the shared cursors: two days, so that they outlast a day without a chain node. */
	precheckCursorEpochs: 5760,
	/** Sector numbers in one `sectors` list, and sectors looked up at once. Counts are always complete. */
	sectorsListed: 10_000,
	sectorsLocated: 256,
} as const;
