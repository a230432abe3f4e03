/** Limits of reads from storage paths. */
export const storageLimits = {} as const;
