/**
 * A lease announces that a node is working on a partition. Leases are advisory: proofs are idempotent, so a lease can
 * delay another prover but never exclude it.
 */
import type { NodeId } from '../../domain/ids.ts';
import * as wire from './wire.ts';

/** The prover fetches the vanilla proofs, waits for a slot, computes the SNARK, and verifies it. */
export const LEASE_PHASES = ['gather', 'ready', 'prove', 'verify'] as const;
export type LeasePhase = (typeof LEASE_PHASES)[number];

export type Lease = wire.Value<typeof LEASE>;
export const LEASE = wire.tuple({
	work: wire.work,
	/** Attempt number: one more than the highest term seen for the partition. */
	term: wire.integer(1, wire.U32_MAX),
	/** True for a hedge, which deliberately runs beside another live lease. */
	backup: wire.boolean,
	phase: wire.oneOf(LEASE_PHASES),
	/** Progress in thousandths, as reported by the prover. */
	permille: wire.integer(0, 1000),
	/** Seconds spent proving, counted from the worker's first progress frame. */
	workSeconds: wire.u32,
	/** Holder whose expired or released lease this one takes over. See also `isReserveLease`. */
	replaces: wire.nullable(wire.node),
});

/**
 * A reserve slot proves only what the other slots cannot finish in time. The format has no field for that, so its lease
 * is marked as a backup that replaces its own holder.
 */
export function isReserveLease(holder: NodeId, { backup, replaces }: Lease): boolean {
	return backup && replaces === holder;
}

export const RELEASE_REASONS = ['lost', 'incomplete', 'failed', 'withdrawn', 'unverified', 'shutdown'] as const;
/**
 * Why a lease ended without a result.
 * - `lost`: another prover won, or the proof is no longer needed.
 * - `incomplete`: sectors were missing.
 * - `failed`, `unverified`: the attempt failed, or its proof was invalid.
 * - `withdrawn`: the prover gave the partition back, for example because other work came first.
 * - `shutdown`: the node is stopping.
 */
export type ReleaseReason = (typeof RELEASE_REASONS)[number];
