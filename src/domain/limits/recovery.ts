/** Bounds of fault recovery and of the sender's funds. */
import { KIB } from './units.ts';

export const recoveryLimits = {
	/** Sectors per declaration (builtin-actors `ADDRESSED_SECTORS_MAX`). */
	addressedSectors: 25_000,
	/** Parameters of a recovery message. With its other fields it fits `submissionBytes`. */
	recoveryBytes: 30 * KIB,
	/** A recovery that needs more gas is halved: a quarter of a block, which leaves room for the proofs behind it. */
	recoveryGas: 2_500_000_000,
	/** Faulty sectors are checked from this many challenge windows before their fault cutoff: two hours on mainnet. */
	recoveryLeadWindows: 4,
	/** How long a recovery waits for the sender's pending messages before it queues behind them. */
	recoveryWaitEpochs: 10,
	/** The least time between two checks of a submitter for a new head, at which it plans recoveries and checks funds. */
	recoveryPollMs: 250,
	/** `recover` commands that a submitter remembers, and how long it works on one that is no longer polled. */
	recoverCommands: 64,
	recoverIdleMs: 60_000,
	/** Sectors that one `recover` may name, so that the request fits `controlBodyBytes`. */
	recoverSectors: 1_500,
	/** Failed sector copies that `recover` lists. */
	recoverProblems: 100,
	/** The advice for a low balance funds this many proving periods. */
	topUpPeriods: 30,
	/** Lifetime of a submitter's published balance. It is published again after half of that, or when it changes. */
	fundsEpochs: 120,
	/** Assumed gas limit and premium (attoFIL) of a plain proof that has no estimate yet. The limit covers consecutive sector numbers. */
	postGas: 26_000_000,
	postPremium: 100_000n,
	/** The mesh declares a recovery, or holds a proof through rising prices, only while the fee limit and the balance pay this many times for the proof. */
	feeRoom: 2n,
	/** `low-balance` is raised below this many proving periods of fees, and cleared at `fundedPeriods`. */
	lowBalancePeriods: 7,
	fundedPeriods: 10,
} as const;
