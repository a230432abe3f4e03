/** Limits for the native worker, vanilla proofs, WinningPoSt and parameter files. */
import { KIB } from './units.ts';

export const provingLimits = {
	// Native worker.
	/** One frame of the native worker: a whole partition of vanilla proofs is 58.7 MB. */
	nativeFrameBytes: 64 * KIB * KIB,
	/** A frame header. The longest holds 2,349 slot numbers. */
	nativeHeaderBytes: 64 * KIB,
	/** Open jobs per worker. The worker enforces the same limit. */
	nativeJobs: 256,
	/** Time from spawn to `ready`. The worker first reads verifying keys of 2.5 MB, possibly from a busy disk. */
	nativeStartMs: 60_000,
	/** How long start-up waits for a prover. A worker of the wrong version rejects its arguments at once. */
	nativeRefusalMs: 5_000,
	/** Delay from closing stdin to SIGTERM, and again to SIGKILL. */
	nativeStopMs: 2_000,
	/** Time after SIGKILL until a worker counts as unkillable. Freeing 100 GB takes the kernel 10 to 20 s. */
	nativeKillMs: 30_000,
	/**
	 * Unkillable vanilla, check or verify workers that may linger while a new one starts. A hung disk adds one every
	 * three minutes, so healthy disks are still served for hours.
	 */
	nativeLeft: 64,
	/** How long to drain an exited worker's pipes if another process holds them open. */
	nativeDrainMs: 500,
	/** Timeout of a verification or check, after which the worker is killed. Loading a 32 GiB key takes 2 s. */
	nativeAnswerMs: 60_000,
	/** Initial restart backoff. It doubles with each failure. */
	nativeRestartMs: 100,
	/** Longest restart backoff, so that a recovered driver is used again soon. */
	nativeRestartMaxMs: 30_000,
	/** Time for a worker to cancel a proof before it is killed. A cancel must complete within 1 s. */
	nativeCancelMs: 500,
	/** Shortest idle time that counts as a hang. Shorter waits can be normal thread synchronization. */
	hungLeastMs: 1_000,
	/** Timeout of the start-up benchmark: the 80 epochs from challenge to close. A slower proof could never land. */
	measureMs: 40 * 60_000,
	/** One line of an external prover: 2,349 faults of eight digits take 21 KB, a proof as numbers 1 KB. */
	externalLineBytes: 256 * KIB,
	/** External provers per node, and concurrent proofs in each. */
	externalProvers: 16,
	externalConcurrency: 16,
	/** Logged stderr lines of one worker per window: a panic with its backtrace fits, a loop of them does not. */
	nativeStderrLines: 200,
	nativeStderrWindowMs: 60_000,
	nativeStderrLineChars: 2_000,
	/** Sectors per job of the vanilla worker (800 KB of proofs). An urgent request waits for at most one such job. */
	vanillaChunkSectors: 32,
	/**
	 * A vanilla worker with pending sectors is killed after this long without any response. It answers a sector after 30 s
	 * without progress, and at least every 90 s.
	 */
	vanillaSilenceMs: 120_000,

	// Vanilla proofs between nodes.
	/** 2,349 entries of [u53, 32 bytes] take at most 45 bytes each. */
	vanillaRequestBytes: 112 * KIB,
	/** Concurrent read jobs. The rest of `nativeJobs` is left for WinningPoSt and scans. */
	vanillaReadJobs: 192,
	/** Those of them that only a path without reads may take, so that dozens of hung paths block no other. */
	vanillaFirstReads: 64,
	/**
	 * Sectors of one storage path that the worker gets at once. It decides how many of their reads to issue. The limit
	 * bounds what a stalled reader holds, and lets new priorities apply quickly.
	 */
	vanillaWindow: 32,
	/** Requested sectors that may queue for one storage path: the windows of 32 responses. */
	vanillaAsked: 1024,
	/** A response without a finished read for this long ends if it may block others. The prover then asks again. */
	vanillaStallMs: 10_000,
	/** Proxy storage also asks the next copy of a WindowPoSt sector after this long without an answer. */
	proxyPatienceMs: 5_000,
	/** Sectors remembered as being read during a worker crash. They are retried one at a time. */
	vanillaDeaths: 4096,
	/** Failed sectors remembered for the rest of the epoch; beyond that they are read again when asked for. */
	vanillaFailures: 4096,
	/** Partitions tracked for prefetching. Each holds its manifest (325 KB) and a state per sector. */
	vanillaWorks: 256,
	/** Sectors of a partition that the log and an alarm name: enough to find the disk. */
	sectorsNamed: 10,
	/** Timeout for fetching a manifest (at most 112 KiB) from one peer. */
	manifestAnswerMs: 5_000,
	/** Outside the worker, a storage path counts as hung after this long. A sleeping disk takes ten seconds to spin up. */
	pathProbeMs: 15_000,
	/** The same for listing a path's sectors for an external prover. */
	pathSearchMs: 60_000,
	/** Timeout of the process that makes those calls. */
	pathProbeProcessMs: 120_000,
	/** I/O threads of the helper process that reads parameters, spools and key files, and the most that one folder may take. */
	mountThreads: 64,
	mountFolderThreads: 4,
	/** Calls that may run or wait for one folder. Further ones fail, so that a hung mount cannot fill the memory. */
	mountFolderCalls: 256,
	/** Pause between incremental scans of the storage paths. A new sector must be findable within 60 s. */
	holdingsScanMs: 10_000,
	/**
	 * Timeout of one scan. 100,000 sectors on a busy share take minutes. The same worker generates vanilla proofs, so
	 * only a hung disk should get it killed.
	 */
	holdingsAnswerMs: 30 * 60_000,
	/**
	 * Vanilla proof streams that start concurrently; more do not raise throughput. After `gatherPermitMs` a slow stream
	 * continues but no longer counts. `gatherPeers` per partition is the hard limit.
	 */
	gatherStreams: 4,
	gatherPermitMs: 10_000,
	/**
	 * Idle timeout of a stream, which may be queued behind `bulkStreams` others. The connection detects a dead peer much
	 * sooner.
	 */
	gatherSilenceMs: 120_000,
	/** Pending checks per stream (0.8 MB) before reading pauses. */
	gatherChecks: 32,
	/** Invalid proofs per stream before the remaining sectors are requested elsewhere. A check costs 25 ms. */
	gatherForged: 16,
	/** Outcomes go to the core in batches of so many sectors or after this time: 24 events instead of 2,349. */
	sectorBatch: 64,
	sectorBatchMs: 100,

	// WinningPoSt.
	/** One request or response: a vanilla proof of at most 167,760 bytes and its statement. */
	winningBytes: 168 * KIB,
	/** Timeout of the whole request. A block must be ready within its 30 s epoch. */
	winningMs: 25_000,
	/** For a caller without a prover of its own, a request asks for offers this many times, a second apart. */
	winningOfferRounds: 15,
	/** Timeout for a peer's offer to prove, which needs no I/O. */
	winningOfferMs: 2_000,
	/** Peers asked for an offer. That is plenty for choosing two. */
	winningOffers: 16,
	/** Storage nodes asked in parallel. The first valid response wins. */
	winningHolders: 2,
	/** A free prover races for a proof after this long. The other wins of the epoch get the free provers first. */
	winningRaceMs: 250,
	/** Hedging delay: the next peer is asked after this long without a response. */
	winningPatienceMs: 2_500,
	/** Retry interval for an unavailable disk. A sleeping disk takes about ten seconds to spin up. */
	winningReopenMs: 1_000,
	/** Cap on a prover's hedging delay, which is otherwise twice its own estimate. */
	winningPatienceMaxMs: 10_000,
	/** Queued proofs per node. Fewer may queue if their turn would come after `winningMs`. */
	winningQueue: 7,
	/** Concurrent requests through one node. */
	winningRequests: 8,
	/** Longest pause of WindowPoSt. A worker paused by a frame resumes by itself after twice this time. */
	winningPauseMs: 30_000,
	/** Interval of progress reports for paused slots. The core's shortest hang timeout is 10 s. */
	pausedProgressMs: 3_000,
	/** A WinningPoSt is hung after this long without progress. The first one reads 200 MB. */
	winningProofMs: 120_000,
	/** Retry interval after a failed warm-up. */
	winningWarmMs: 60_000,
	/** A prover that is too slow for a block is measured again after this long. The interval doubles while it stays slow. */
	winningMeasureMs: 60_000,
	/** The longest such interval, and that of a fast prover. A measurement pauses WindowPoSt as a block does. */
	winningMeasureMaxMs: 3_600_000,
	/** The window of `per_epoch` while the epoch duration is unknown. Its default then stays within a peer's call quota. */
	winningUnknownEpochMs: 2_500,

	// Engines.
	/** Delay before a failed engine is tried again. It grows fourfold with each failure, because a trial is a whole proof. */
	engineRetryMs: 60_000,
	engineRetryMaxMs: 24 * 3_600_000,
	/** A set of kernels that lost its trial gets another after this long. */
	engineCompareMs: 7 * 24 * 3_600_000,
	/** The reason of an engine's failure, and the rows in a node's profile. Together they stay below `extensionBytes`. */
	engineReasonChars: 200,
	engineRows: 48,

	// GPUs.
	/** Consecutive faults until a GPU is out of service. A single fault may be caused by another program. */
	gpuFaults: 3,
	/** Time out of service: two deadlines, enough for a driver restart. */
	gpuDemotedMs: 3_600_000,

	// Parameter files.
	/** The largest published file, the parameters of a 64 GiB window, has 62.6 GB. */
	paramsFileBytes: 128 * KIB * KIB * KIB,
	/** Bytes read and hashed at a time. */
	paramsChunkBytes: 1024 * KIB,
	/** Idle timeout of a download. */
	paramsSilenceMs: 30_000,
	/** Attempts per source that may each deliver less than 1 MiB, with exponential backoff between them. */
	paramsTries: 5,
	paramsProgressBytes: 1024 * KIB,
	paramsRetryMs: 1_000,
	paramsRetryMaxMs: 30_000,
	/** Segment size for transfers between peers. At 100 Mbit/s, a segment delays vanilla proofs by about a second. */
	paramsSegmentBytes: 16 * KIB * KIB,
	/** Concurrent transfers from peers per node. */
	paramsTransfers: 4,
	/** Sources of one fetch. */
	paramsSources: 16,
	/** Disk space that must remain free after a download. */
	paramsSpareBytes: 256 * KIB * KIB,
} as const;
