/** The constants from which the other files in this folder derive their limits. */

export const KIB = 1024;
export const DAY_MS = 86_400_000;
/** One day: 48 deadlines of 60 epochs. */
export const PROVING_PERIOD_EPOCHS = 2_880;
/** The interval of the heartbeats that renew a lease. Both `renewMs` and `leaseMs` follow from it. */
export const RENEW_MS = 3_000;
