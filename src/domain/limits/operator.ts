/** The limits that an operator can meet. `npm run docs` makes docs/development/limits.md of the headings and comments. */
import { PROVING_PERIOD_EPOCHS } from '../chain/chain-timing.ts';
import { DAY_MS, KIB, RENEW_MS } from './units.ts';

export const operatorLimits = {
	// Size of a mesh.
	/** Members and miners per roster, and the length of a member's name. */
	rosterPeers: 4096,
	rosterMiners: 1024,
	rosterNameChars: 64,
	/** Operator keys at one time. A signature is tried against each of them. */
	operatorKeys: 8,
	/** Key additions and removals in the life of a mesh. Every roster carries them all, at about 250 bytes each. */
	operatorKeyChanges: 256,
	/** Proving slots of one node. */
	slots: 64,
	/** External provers per node, and concurrent proofs in each. */
	externalProvers: 16,
	externalConcurrency: 16,
	/** The storage paths of one node. They must fit a worker's command line and one `inventory` response. */
	storagePaths: 4096,
	/** Pages of the sector index of one node, over all its miners: 67 million sector numbers in at most 8 MiB. */
	holdingsPages: 1024,
	/**
	 * Partitions tracked at once: one day of a 1 EiB miner (14,285) plus the next deadlines. Beyond that, the oldest are
	 * evicted early.
	 */
	works: 16_384,
	/**
	 * Open partitions that one announcer may add per miner without local confirmation: two deadlines of a 7 EiB miner.
	 */
	announcerWorks: 4096,
	/** Challenges open at a time, dry runs included: 512 miners with two deadlines each. */
	openChallenges: 1024,

	// Invitations and keys.
	/**
	 * Default and longest lifetime of an invitation. Its record is deleted after it has been expired for the longest
	 * lifetime.
	 */
	invitationMs: 86_400_000,
	invitationMostMs: 30 * 86_400_000,
	/** Default and longest grace period of a replaced mesh key. A week covers a machine that is under repair. */
	keyGraceMs: 7 * 86_400_000,
	keyGraceMostMs: 30 * 86_400_000,
	/** Key files that are read from one directory. */
	walletFolderKeys: 1024,

	// Deadlines.
	/** Another prover may take over a partition after its prover has been silent for this long: four heartbeats. */
	leaseMs: 4 * RENEW_MS,
	/** Safety margin: proofs are planned to be ready this many epochs before the close. */
	marginEpochs: 8,
	/** Epochs from a deadline's open to its first message, confirmation depth, and epochs between submitters' turns. */
	submitDelayEpochs: 4,
	confirmationEpochs: 5,
	turnEpochs: 2,
	/** A result has many skips if they exceed this number, or this share of its sectors. */
	manySkips: 10,
	manySkipsPermille: 10,
	/**
	 * Results with unbacked or many skips are held until this many epochs before the close. That leaves two submitter
	 * turns before `marginEpochs`. Every release uses the same value.
	 */
	skipHoldEpochs: 12,
	/**
	 * A result that skips a few sectors whose files are still arriving is held until this many epochs before the close.
	 * If they arrive by then, it waits for the better proof until `skipHoldEpochs`.
	 */
	arrivingEpochs: 20,
	/** A sector is new if it was activated or updated less than this long before its deadline opens. */
	newSectorEpochs: PROVING_PERIOD_EPOCHS,
	/**
	 * A new sender waits for the old one's proof until this many epochs before the close, 8 before `deadline-at-risk`.
	 */
	oldSenderEpochs: 28,
	/** By default, standby sends this many epochs before the close. That leaves 12 before messages count as urgent. */
	standbyEpochs: 20,
	/** A proof that is not on chain this close to the close raises `deadline-at-risk`, unless the miner's history gives another time. */
	atRiskEpochs: 20,
	/** Lifetime of a dry run in challenge windows: two hours on mainnet. */
	dryRunWindows: 4,

	// Fees and recovery.
	/** A pending message is first replaced after this many epochs. Near the close, it is replaced after one. */
	stuckEpochs: 5,
	/** `submission-stuck` is raised when a nonce has waited this long. */
	stuckAlarmEpochs: 10,
	/** The total premium, 0.01 FIL, up to which a stuck message is raised although the last tipsets paid far less. */
	blindPremiumAttoFil: 10n ** 16n,
	/** `low-balance` is raised below this many proving periods of fees, and cleared at `fundedPeriods`. */
	lowBalancePeriods: 7,
	fundedPeriods: 10,
	/** Faulty sectors are checked from this many challenge windows before their fault cutoff: two hours on mainnet. */
	recoveryLeadWindows: 4,
	/** Sectors per declaration (builtin-actors `ADDRESSED_SECTORS_MAX`). */
	addressedSectors: 25_000,
	/** Sectors that one `recover` may name, so that they fit one request to the node. */
	recoverSectors: 1_500,

	// Full nodes.
	/** Timeout of one call. A loaded full node needs seconds to list the sectors of a full partition. */
	chainCallMs: 30_000,
	/** Concurrent and queued calls per full node. A chain node follows at most a few hundred miners. */
	chainCalls: 16,
	chainCallQueue: 4096,
	/** Maximum size of a bulk response: 2,349 sectors take 2.2 MB, and an mpool of 50,000 messages takes 60 MB. */
	chainBulkBytes: 128 * KIB * KIB,
	/** A full node that lags by more than this is syncing or stalled. Healthy heads differ by an epoch or two. */
	headBehindEpochs: 2,
	/** Interval at which the subscription returns to the preferred full node if it has recovered. */
	headCompareMs: 300_000,
	/**
	 * A full node is stalled after this many epochs without progress, or if it lags by as many. Null rounds are shorter.
	 */
	chainStallEpochs: 10,

	// Disks and provers.
	/** Outside the worker, a storage path counts as hung after this long. A sleeping disk takes 10 s to spin up. */
	pathProbeMs: 15_000,
	/**
	 * Timeout of one scan of the storage paths. 100,000 sectors on a busy share take minutes. The same worker generates
	 * vanilla proofs, so only a hung disk should get it killed.
	 */
	holdingsAnswerMs: 30 * 60_000,
	/** Below this much free space in the home, the store may fail at the next deadline. */
	homeFreeBytes: 32 * 1024 * KIB,
	/** Disk space that must remain free after a download. */
	paramsSpareBytes: 256 * KIB * KIB,
	/** A disk is slow if one proof needs longer to read its parameters: a third of a deadline. */
	paramsReadMs: 10 * 60_000,
	/** Timeout of the start-up benchmark: the 80 epochs from challenge to close. A slower proof could never land. */
	measureMs: 40 * 60_000,
	/** Consecutive unexplained faults after which a GPU rests for 45 s between attempts. */
	gpuFaults: 3,
	/** Timeout of a WinningPoSt request. A block must be ready within its 30 s epoch. */
	winningMs: 25_000,
	/** Concurrent WinningPoSt requests through one node. */
	winningRequests: 8,

	// Lotus, Curio and Damocles.
	/** Open WindowPoSt requests per node. Their list takes 11 KiB. */
	openRequests: 128,
	/** Vanilla proofs that a node holds for the miner software: 36 full partitions. */
	requestVanillaBytes: 2 * KIB * KIB * KIB,
	/** How long open requests delay a shutdown by signal. The service manager's stop timeout must be longer. */
	requestStopMs: 600_000,
	/**
	 * The WindowPoSt worker leaves for this long if it cannot reach the miner's storage, so that Lotus proves the
	 * deadline itself. A miner without its own prover then has as long again for a proof that skips the sectors.
	 */
	lotusYieldMs: 1_200_000,
	/** Maximum size of a `StorageList` response. A million sectors take 55 MB. A larger index needs storage nodes. */
	proxyListBytes: 256 * KIB * KIB,
	/**
	 * WindowPoSt calls from Curio that the mesh works on at once. That many full partitions fit in
	 * `requestVanillaBytes`.
	 */
	curioPartitions: 36,
	/** Running and waiting WindowPoSt calls from Curio. A connection has `winningRequests` more streams, for blocks. */
	curioWindowCalls: 72,
	/** Unanswered requests of one ext-prover. Each takes a connection to the control API. */
	extProverRequests: 32,

	// Alarms and history.
	/** Alarms of one code about past actions, such as `foreign-message`. The reports say that there are more. */
	alarms: 256,
	/** Incidents that a node shows and notifies. Beyond this, the codes take turns, and the reports count the rest. */
	incidents: 512,
	/** A verdict must be unknown for both of these to raise `verdict-unknown`: 20 minutes on mainnet. */
	unknownAlarmEpochs: 40,
	unknownAlarmMs: 120_000,
	/**
	 * A wall clock is wrong if it differs from the others by more than this. Proving does not use it, but invitations,
	 * history and stall detection do.
	 */
	clockToleranceMs: 5_000,
	/** Timeout of one request to a receiver. */
	alertRequestMs: 8_000,
	/** Nodes that try to reach one receiver. The others stand by until one of these is down. */
	alertSenders: 3,
	/** Consecutive failed requests that raise `alert-delivery`. */
	alertFailures: 3,
	/** Acks and mutes that the mesh keeps, including ended ones until their expiry. */
	silences: 100,
	/** The default durations of an ack and of a mute, the longest duration of either, and the length of its reason. */
	ackMs: 86_400_000,
	muteMs: 3_600_000,
	silenceMaxMs: 30 * 86_400_000,
	silenceReasonChars: 100,
	/** Age and number of history rows, which are also held in memory. 90 days of 150 PiB take 190,000 rows. */
	historyMs: 90 * DAY_MS,
	historyRows: 200_000,
	/** Retention of the flight recorder, by age and by size. An hour covers the events that led to a failure. */
	recorderMs: 3_600_000,
	recorderBytes: 64 * KIB * KIB,
	/** Maximum label sets per metric. Normal use creates a few hundred. The rest are counted as `other`. */
	metricSeries: 2000,

	// Commands.
	/** Maximum size of config.toml. */
	configFileBytes: 1024 * KIB,
	/** Maximum connections to the control API. */
	controlConnections: 64,
	/** How long the CLI waits for a response from its node. */
	controlAnswerMs: 10_000,
	/** A reload is reported as pending after this time. It allows for a scan that waits for a hung storage path. */
	reloadMs: 60_000,
	/** Partitions in one `claims reset` or `claims remove`, which must fit in a query. */
	commandWorks: 128,
	/** Sector numbers in one `sectors` list, and sectors looked up at once. Counts are always complete. */
	sectorsListed: 10_000,
	sectorsLocated: 256,
	/** The storage paths of a running node in which `doctor` opens files. It only looks for sealed/ in the others. */
	doctorOpenedPaths: 16,
	/**
	 * A backup leaves out a file of the home above this size, or a folder with one. A page of `p_aux` copies has 4 MiB.
	 */
	backupFileBytes: 8 * KIB * KIB,
	/** A backup leaves out a folder with more entries, which is not the node's own. */
	backupFolderEntries: 10_000,
	/** How long `demo --keep` leaves its mesh running. */
	demoKeepMs: 3_600_000,

	// Network.
	/**
	 * A silent connection is pinged, and dropped if it stays silent. A hung peer is detected within 8.5 s, and a 5 s
	 * stall is tolerated. In a large mesh, a slow peer gets up to 30 s more.
	 */
	pingIntervalMs: 2_500,
	pingTimeoutMs: 5_500,
	/** First and longest ban of a member. Each consecutive ban lasts twice as long. */
	banMs: 60_000,
	banMostMs: 3_600_000,
	/**
	 * Inbound rate limits per member, over all its connections. A member that exceeds one is banned. Each burst covers
	 * the backlog that builds up while this node stalls for a ping timeout.
	 */
	quotas: {
		/** A node that announces 200 pages at the challenge epoch sends 8 MiB within seconds. */
		'gossip-bytes': { perSecond: 4 * 1024 * KIB, burst: 32 * 1024 * KIB },
		/** Frames, messages and control entries. Heartbeats are paced to 100 per second for the whole mesh. */
		'gossip-entries': { perSecond: 1_500, burst: 12_000 },
		/** New connections. The dialer backs off to 15 s unless a connection lasts a second. */
		connections: { perSecond: 1, burst: 32 },
		/** New streams. Twice the pace of a sender, which leaves room for pings, probes and DHT requests. */
		streams: { perSecond: 100, burst: 500 },
		/** yamux frames under 1 KiB. Each full frame causes about one, or 3,000 per second at 190 MB/s. */
		'mux-frames': { perSecond: 5_000, burst: 20_000 },
		/** yamux pings. A silent connection gets one every `pingIntervalMs`. */
		'mux-pings': { perSecond: 10, burst: 100 },
		/** Data for closed streams. One window may be in flight for each stream that this node aborts. */
		'mux-stray-bytes': { perSecond: 1024 * KIB, burst: 32 * 1024 * KIB },
		/** Ping payload, 32 bytes per ping. */
		'ping-bytes': { perSecond: 16 * KIB, burst: 64 * KIB },
		/** DHT and identify messages. A lookup or a provide sends a peer one. */
		'service-frames': { perSecond: 50, burst: 500 },
		/** Call requests. A full digest and pull take 1.3 MiB every 10 s, and the burst allows three. */
		'request-bytes': { perSecond: 1024 * KIB, burst: 4 * 1024 * KIB },
		/**
		 * Bulk pull requests, at 43 bytes per sector. The burst allows ten full partitions of 58.6 MB, which take five
		 * seconds to serve. The rate allows one every two seconds. Senders stay below it.
		 */
		'pull-bytes': { perSecond: 48 * KIB, burst: 1024 * KIB },
		/**
		 * Calls that take milliseconds to serve. Sync and peer exchange run every 5 to 10 s, with a burst after an outage.
		 */
		costly: { perSecond: 5, burst: 100 },
	},
} as const;
