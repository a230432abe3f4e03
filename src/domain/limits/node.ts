/** Limits for the home, store, control API, event loop and recorder. */
import { KIB } from './units.ts';

export const nodeLimits = {
	// Identity and store.
	/** Length of an Ed25519 peer id: 38 bytes in base58. */
	peerIdChars: 52,
	/** Maximum store value size. A manifest of 2,349 sectors takes 94 KB. */
	storeValueBytes: 16 * 1024 * KIB,

	// Logs and metrics.
	/** Maximum label sets per metric. Normal use creates a few hundred. The rest are counted as `other`. */
	metricSeries: 2000,

	// Home, configuration, control API.
	/** Maximum size of a key or token file. A Lotus KeyInfo or a JWT takes a few hundred bytes. */
	keyFileBytes: 4 * KIB,
	/** Maximum size of config.toml. */
	configFileBytes: 1024 * KIB,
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
	/** How long the CLI waits for a response from its node. */
	controlAnswerMs: 10_000,
	/** A reload is reported as pending after this time. It allows for a scan that waits for a hung storage path. */
	reloadMs: 60_000,
	/** Refresh interval of `claims --watch` and `compute`. */
	watchMs: 500,

	// Core event loop.

	// Node services.
	/** Time allowed to start a dry run, which makes about six full node calls. `fetch` itself gives up at 300 s. */
	computeStartMs: 290_000,
	/** Lifetime of a dry run in challenge windows: two hours on mainnet. */
	dryRunWindows: 4,
	/** Maximum length of an error text sent over the wire. */
	errorChars: 1_000,
	/** Timeout of a DHT lookup. It is short because the DHT is never the only way to find holders. */
	directoryFindMs: 2_000,

	// Flight recorder.
	/** Retention by age and by size. An hour covers the events that led to a failure. */
	recorderMs: 3_600_000,
	recorderBytes: 64 * KIB * KIB,
	/** Maximum frame size. The largest event, a view of 3,000 partitions and 1,000 mpool messages, takes 2 MB. */
	recorderFrameBytes: 16 * KIB * KIB,
	/** Snapshots are written in slices of this duration and size, yielding to the event loop between them. */
	recorderSliceMs: 4,
	recorderSliceBytes: 256 * KIB,
	/** Below this much free space in the home, the store may fail at the next deadline. */
	homeFreeBytes: 32 * 1024 * KIB,
	/** A wall clock is wrong if it differs from the others by more than this. Proving does not use it, but invitations, history and stall detection do. */
	clockToleranceMs: 5_000,
	/** A backup leaves out a file of the home above this size, or a folder with one. A page of `p_aux` copies has 4 MiB. */
	backupFileBytes: 8 * KIB * KIB,
	/** It also leaves out a folder with more entries, which is not the node's own. */
	backupFolderEntries: 10_000,
} as const;
