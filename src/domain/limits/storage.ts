/** Limits of reads from storage paths. */
export const storageLimits = {
	/** The storage paths of one node. They must fit a worker's command line and one `inventory` response. */
	storagePaths: 4096,
	/** How long a first listing may keep replaced paths in service, and delay the alarm for sectors that nobody has listed. */
	pathListingMs: 600_000,
	pathListingPollMs: 1_000,
} as const;
