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
	/** Timeout of the start-up benchmark: the 80 epochs from challenge to close. A slower proof could never land. */
	measureMs: 40 * 60_000,
	/** One line of an external prover: 2,349 faults of eight digits take 21 KB, a proof as numbers 1 KB. */
	externalLineBytes: 256 * KIB,
	/** External provers per node, and concurrent proofs in each. */
	externalProvers: 16,
	externalConcurrency: 16,

	// Vanilla proofs between nodes.
	/** 2,349 entries of [u53, 32 bytes] take at most 45 bytes each. */
	vanillaRequestBytes: 112 * KIB,
	/** Those of them that only a path without reads may take, so that dozens of hung paths block no other. */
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
	/** Outside the worker, a storage path counts as hung after this long. A sleeping disk takes ten seconds to spin up. */
	pathProbeMs: 15_000,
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
	 * Idle timeout of a stream, which may be queued behind `BULK_STREAMS` others. The connection detects a dead peer much
	 * sooner.
	 */
	gatherSilenceMs: 120_000,

	// WinningPoSt.
	/** One request or response: a vanilla proof of at most 167,760 bytes and its statement. */
	winningBytes: 168 * KIB,
	/** Timeout of the whole request. A block must be ready within its 30 s epoch. */
	winningMs: 25_000,
	/** Hedging delay: the next peer is asked after this long without a response. */
	winningPatienceMs: 2_500,
	/** Concurrent requests through one node. */
	winningRequests: 8,

	// Engines.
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
	/** Disk space that must remain free after a download. */
	paramsSpareBytes: 256 * KIB * KIB,
} as const;
