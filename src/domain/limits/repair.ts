/** Limits of sector repair. */

export const repairLimits = {
	/** The same for reading a `p_aux` or a part of a directory listing. */
	repairLookupMs: 30_000,
	/** Sectors per request for their commitments. One check request holds as many. */
	repairPlanSectors: 128,
	/** Storage paths that are read at once for `p_aux` files or replica names. Each has one read in flight. */
	repairPathsAtOnce: 8,
} as const;
