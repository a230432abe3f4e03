/** Limits for the home, store, control API, event loop and recorder. */
import { KIB } from './units.ts';

export const nodeLimits = {
	// Identity and store.
	/** Length of an Ed25519 peer id: 38 bytes in base58. */
	peerIdChars: 52,
	/** Size of the parsed public key cache. It fits the largest roster. */
	knownKeys: 4096,
	/** Maximum store key size. The longest key (prefix, address and nonce) is under 120 characters. */
	storeKeyBytes: 256,
	/** Maximum store value size. A manifest of 2,349 sectors takes 94 KB. */
	storeValueBytes: 16 * 1024 * KIB,
	/** Free space needed to reopen a failed store. LevelDB rewrites its 4 MiB log into tables, at worst twice. */
	storeRecoveryBytes: 16 * 1024 * KIB,

	// Logs and metrics.
	/** Maximum label sets per metric. Normal use creates a few hundred. The rest are counted as `other`. */
	metricSeries: 2000,
	/** Log buffer for a slow reader or disk: a few thousand lines. Further lines are dropped. */
	logWaitingChars: 1024 * KIB,
	/** If the log reader stalls for this long, buffered lines are dropped so that the node can exit. */
	logStallMs: 5_000,
	/** Delay before retrying a write to a full pipe. */
	logRetryMs: 50,
	/** Sampling interval for event loop delay, fine enough to resolve a p99 of 20 ms. */
	loopResolutionMs: 10,
	/** Interval between reports of event loop delay. */
	loopReportMs: 10_000,
	/** Blocking the event loop for longer than this delays pings and lease renewals. */
	loopBlockMs: 100,

	// Home, configuration, control API.
	/** Maximum size of a key or token file. A Lotus KeyInfo or a JWT takes a few hundred bytes. */
	keyFileBytes: 4 * KIB,
	/** Maximum size of config.toml. */
	configFileBytes: 1024 * KIB,
	/** Config errors to print. The rest are only counted. */
	configIssues: 10,
	/** Maximum roster size: 4,096 peers of about 200 bytes each. */
	rosterBytes: 1024 * KIB,
	/** Maximum invitation size: a base64 roster plus addresses. */
	inviteBytes: 2 * 1024 * KIB,
	/** Maximum addresses in an invitation. One reachable address is enough. */
	inviteAddresses: 64,
	/** Maximum body size of a control request other than a roster. */
	controlBodyBytes: 16 * KIB,
	/** Maximum connections to the control API. */
	controlConnections: 64,
	/** Time allowed to receive a whole control request. */
	controlRequestMs: 10_000,
	/**
	 * Idle timeout of a control connection. It exceeds client keep-alive times, so the server does not close a connection
	 * as a request arrives.
	 */
	controlIdleMs: 600_000,
	/** How long the CLI waits for a response from its node. */
	controlAnswerMs: 10_000,
	/** A reload is reported as pending after this time. It allows for a scan that waits for a hung storage path. */
	reloadMs: 60_000,
	/** How long `claims` shows a closed deadline. By then its last message is confirmed or lost. */
	claimsShownEpochs: 20,
	/** Refresh interval of `claims --watch` and `compute`. */
	watchMs: 500,
	/** Maximum open `/events` streams. Each has its own buffer. */
	controlStreams: 32,
	/** Interval between keep-alive comments on `/events`. Node's `fetch` ends a response that is idle for 300 s. */
	controlKeepAliveMs: 15_000,
	/** Events buffered for a slow `/events` client before it is disconnected. */
	controlQueuedEvents: 1024,

	// Core event loop.
	/** Events processed per fsync. A batch of 64 takes a few milliseconds. */
	loopBatchEvents: 64,
	/** Maximum queued events from peers. Excess events are dropped and later recovered by sync. */
	loopOutsideEvents: 16 * KIB,
	/** Initial and maximum delay before retrying a failed store write. The delay doubles each time. */
	storeRetryFirstMs: 100,
	storeRetryLastMs: 5_000,
	/** A slower synced write counts as a stalled store. A busy disk needs tens of milliseconds. */
	storeSlowMs: 1_000,
	/** Size of the decoded manifest cache. A full manifest takes 325 KB, so the cache takes at most 21 MB. */
	manifestsDecoded: 64,

	// Node services.
	/**
	 * Rate limit per statement author. It allows a record every 3 s, repeated claims, and bursts of announcements and
	 * refusals.
	 */
	authorStatements: { perSecond: 100, burst: 4 * KIB },
	/** This many bitfield runs count as one more statement in the rate limit, because they take as long to decode. */
	statementRuns: 256,
	/**
	 * Rate limit per relaying member: twice `relayedMessages`, with a burst for the backlog that builds while this node
	 * is paused. More traffic is a replay, and each statement costs a signature check.
	 */
	relayStatements: { perSecond: 600, burst: 4_500 },
	/** Maximum quarantined inputs, which are inputs that crashed the core. */
	quarantined: 64,
	/** Maximum size of the quarantine file, at 80 characters per input. */
	quarantineFileBytes: 8 * KIB,
	/** Maximum store entries to set aside individually at startup. More indicate a different kind of bug. */
	setAside: 64,
	/** Maximum own results and messages to keep among the entries that were set aside: one per known job. */
	ownAside: 16_384,
	/**
	 * After a crash, the restored core is test-run for this much simulated time, so that every rule runs several times.
	 */
	trialMs: 5_000,
	/** After this much uptime, an earlier core crash counts as resolved. */
	carefulMs: 600_000,
	/** Maximum sync requests that wait for the core, and their timeout. */
	syncQuestions: 256,
	syncAnswerMs: 10_000,
	/** Partitions whose sectors are loaded in one batch. */
	chainPartitionsPerCall: 8,
	/** Miners whose state is read concurrently. */
	chainMinersAtOnce: 8,
	/**
	 * Poll ChainHead after this long without contact with the full node, and the delay before a failed read is retried.
	 */
	chainSilenceMs: 5_000,
	chainRetryMs: 1_000,
	/** Jobs whose step timings are kept: two active deadlines of a large miner. */
	stepTimes: 8 * KIB,
	timesAnswerMs: 2_000,
	/** Maximum running or finished `compute` runs that a node keeps. */
	computeRuns: 16,
	/** Time allowed to start a dry run, which makes about six full node calls. `fetch` itself gives up at 300 s. */
	computeStartMs: 290_000,
	/** Maximum deadlines between challenge and close at one time. Every real network has at most two. */
	deadlinesInPlay: 16,
	/** Lifetime of a dry run in challenge windows: two hours on mainnet. */
	dryRunWindows: 4,
	/** Dry runs requested by peers that a chain node remembers so that it can cancel them. */
	dryRunsAsked: 64,
	/** Dry runs that a chain node prepares concurrently for peers, at most one per peer. This protects the full node. */
	dryRunsMade: 4,
	/** Time allowed for an announced dry run to reach this node by gossip or sync. */
	computeSeenMs: 60_000,
	/** A run fails after this long without any proving slot in the mesh. A restarted prover is back by then. */
	computeOfferedMs: 90_000,
	/** Timeout of a dry run request. The chain node first reads the deadline's partitions and sectors. */
	dryRunAnswerMs: 30_000,
	/** Maximum length of an error text sent over the wire. */
	errorChars: 1_000,
	/** Refresh interval of a `compute` run's state. */
	computePollMs: 250,
	/** Sector numbers per DHT key. */
	directoryBlockSectors: 1024,
	/** Timeout of a DHT lookup. It is short because the DHT is never the only way to find holders. */
	directoryFindMs: 2_000,
	/** A node that meets its own identity this soon after starting assumes that it is the clone and exits. */
	cloneYieldMs: 60_000,

	// Flight recorder.
	/** Retention by age and by size. An hour covers the events that led to a failure. */
	recorderMs: 3_600_000,
	recorderBytes: 64 * KIB * KIB,
	/** Maximum segment files. Each start creates one, so this bounds a crash loop. */
	recorderSegments: 128,
	/** A segment rotates at this age or size. Segments are deleted and replayed independently. */
	recorderSegmentMs: 600_000,
	recorderSegmentBytes: 8 * KIB * KIB,
	/** Maximum frame size. The largest event, a view of 3,000 partitions and 1,000 mpool messages, takes 2 MB. */
	recorderFrameBytes: 16 * KIB * KIB,
	/** Steps are flushed at this size or age, which bounds what a crash loses. Ticks without output wait for the next step. */
	recorderBatchBytes: 64 * KIB,
	recorderFlushMs: 200,
	/** Write buffer for a slow disk, large enough for a state snapshot. Recording pauses when it is full. */
	recorderQueueBytes: 48 * KIB * KIB,
	/** Delay before recording resumes after a disk error. */
	recorderRetryMs: 60_000,
	/** Timeout of the final flush, so that a hung disk cannot block shutdown. */
	recorderCloseMs: 2_000,
	/** Snapshots are written in slices of this duration and size, yielding to the event loop between them. */
	recorderSliceMs: 4,
	recorderSliceBytes: 256 * KIB,
	/** The epoch duration of public networks, used as the initial estimate. */
	epochSecondsGuess: 30,
	/** Below this much free space in the home, the store may fail at the next deadline. */
	homeFreeBytes: 32 * 1024 * KIB,
	/** A wall clock is wrong if it differs from the others by more than this. Proving does not use it, but invitations, history and stall detection do. */
	clockToleranceMs: 5_000,
	/** The longest time for a streamed response of the control API, such as the history for a backup. */
	controlStreamMs: 600_000,
	/** A backup leaves out a file of the home above this size, or a folder with one. A page of `p_aux` copies has 4 MiB. */
	backupFileBytes: 8 * KIB * KIB,
	/** It also leaves out a folder with more entries, which is not the node's own. */
	backupFolderEntries: 10_000,
	/** Store entries per write of a restore. */
	backupBatchEntries: 1_000,
	/** Each node compares its wall clock with this many random members, at this interval. */
	clockPeers: 3,
	clockCheckEpochs: 4,
} as const;
