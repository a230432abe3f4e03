/** Bounds of fault recovery and of the sender's funds. */

export const recoveryLimits = {
	/** Sectors per declaration (builtin-actors `ADDRESSED_SECTORS_MAX`). */
	addressedSectors: 25_000,
	/** Faulty sectors are checked from this many challenge windows before their fault cutoff: two hours on mainnet. */
	recoveryLeadWindows: 4,
	/** Sectors that one `recover` may name, so that the request fits `controlBodyBytes`. */
	recoverSectors: 1_500,
	/** Failed sector copies that `recover` lists. */
	recoverProblems: 100,
	/** Assumed gas limit and premium (attoFIL) of a plain proof that has no estimate yet. The limit covers consecutive sector numbers. */
	postGas: 26_000_000,
	postPremium: 100_000n,
	/** The mesh declares a recovery, or holds a proof through rising prices, only while the fee limit and the balance pay this many times for the proof. */
	feeRoom: 2n,
	/** `low-balance` is raised below this many proving periods of fees, and cleared at `fundedPeriods`. */
	lowBalancePeriods: 7,
	fundedPeriods: 10,
} as const;
