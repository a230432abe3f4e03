/** Limits for the native worker, vanilla proofs, WinningPoSt and parameter files. */
import { KIB } from './units.ts';

export const provingLimits = {
	// Native worker.
	/** A frame header. The longest holds 2,349 slot numbers. */
	nativeHeaderBytes: 64 * KIB,
	/** Timeout of a verification or check, after which the worker is killed. Loading a 32 GiB key takes 2 s. */
	nativeAnswerMs: 60_000,
	/** Initial restart backoff. It doubles with each failure. */
	nativeRestartMs: 100,
	/** One line of an external prover: 2,349 faults of eight digits take 21 KB, a proof as numbers 1 KB. */
	externalLineBytes: 256 * KIB,

	// Vanilla proofs between nodes.
	/** 2,349 entries of [u53, 32 bytes] take at most 45 bytes each. */
	vanillaRequestBytes: 112 * KIB,
	/**
	 * All storage paths share one pool of read jobs, and a hung path keeps those that it has. So this many are reserved
	 * for paths with no read in progress, and a healthy path can still read while dozens of others hang.
	 */
	vanillaFirstReads: 64,
	/**
	 * Sectors of one storage path that the worker gets at once. It decides how many of their reads to issue. The limit
	 * bounds what a stalled reader holds, and lets new priorities apply quickly.
	 */
	vanillaWindow: 32,
	/** Partitions tracked for prefetching. Each holds its manifest (325 KB) and a state per sector. */
	vanillaWorks: 256,
	/** Sectors of a partition that the log and an alarm name: enough to find the disk. */
	sectorsNamed: 10,
	/**
	 * Vanilla proof streams that start concurrently; more do not raise throughput. After `gatherPermitMs` a slow stream
	 * continues but no longer counts. `gatherPeers` per partition is the hard limit.
	 */
	gatherStreams: 4,
	gatherPermitMs: 10_000,
	/**
	 * Idle timeout of a stream, which may be queued behind `BULK_STREAMS` others. The connection detects a dead peer much
	 * sooner.
	 */
	gatherSilenceMs: 120_000,

	// WinningPoSt.
	/** One request or response: a vanilla proof of at most 167,760 bytes and its statement. */
	winningBytes: 168 * KIB,
	/** Hedging delay: the next peer is asked after this long without a response. */
	winningPatienceMs: 2_500,

	// Engines.
	/** The reason of an engine's failure, and the rows in a node's profile. Together they stay below `extensionBytes`. */
	engineReasonChars: 200,
	engineRows: 48,

	// Parameter files.
	/** The largest published file, the parameters of a 64 GiB window, has 62.6 GB. */
	paramsFileBytes: 128 * KIB * KIB * KIB,
	/** Bytes read and hashed at a time. */
	paramsChunkBytes: 1024 * KIB,
	/** Idle timeout of a download. */
	paramsSilenceMs: 30_000,

	// Storage paths.
	/**
	 * The first listing of a large path takes minutes, in which its sectors seem to be missing. For up to this long, a
	 * path that it replaces stays in service, and the alarm for sectors that were never seen waits.
	 */
	pathListingMs: 600_000,
	pathListingPollMs: 1_000,
} as const;
