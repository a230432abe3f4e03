/** The constants from which the other files in this folder derive their limits. */

export const KIB = 1024;
export const DAY_MS = 86_400_000;
/** The interval of the heartbeats that renew a lease. Both `renewMs` and `leaseMs` follow from it. */
export const RENEW_MS = 3_000;
