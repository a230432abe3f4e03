/** Limits of sector repair. */
import { KIB } from './units.ts';

export const repairLimits = {
	/** A repair gives up on a file operation after this time. The largest one reads 8 MiB at the idle I/O priority. */
	repairOperationMs: 120_000,
	/** The same for reading a `p_aux` or a part of a directory listing. */
	repairLookupMs: 30_000,
	/** The node's time to list its replicas, or to check one batch of sectors. */
	repairPlanMs: 600_000,
	/** Sectors per request for their commitments. One check request holds as many. */
	repairPlanSectors: 128,
	/** Storage paths that are read at once for `p_aux` files or replica names. Each has one read in flight. */
	repairPathsAtOnce: 8,
	/** The processes that list replica names for one repair. Further paths share them. */
	repairListings: 64,
	/** A node with a prover leaves most cores to it, because a nice value does not count across cgroups. */
	repairCoreShare: 0.25,
	/** `p_aux` files per round. A new sector waits for at most one round, however many old ones lack a copy. */
	pAuxBatchSectors: 2 * KIB,
	/** A path's share of a round ends after this time, so that a slow path does not hold back the others. */
	pAuxRoundMs: 60_000,
	/** The least time between two looks for sectors without a copy. A look that finds none reads no file. */
	pAuxPollMs: 1_000,
	/** Pause between batches, each of which starts up to `repairPathsAtOnce` processes. */
	pAuxPauseMs: 1_000,
	/** A `p_aux` that could not be read is tried again after this many epochs. */
	pAuxRetryEpochs: 20,
	/** Copies from vanilla proofs that wait to be written, per miner. The sector's next proof replaces a dropped one. */
	pAuxPending: 32 * KIB,
} as const;
