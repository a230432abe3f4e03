/**
 * A partly filled partition is padded to full size with copies of its last sector. The built-in prover can merge those
 * copies, and then finishes sooner. Estimates and hang timeouts must hold for a full partition, so these rules keep
 * such proofs out of the timings. They can still show that a slow period has ended (`ProofTimes.noteSpeed`).
 */
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { PostStatement } from '../../../ports/verifier.ts';
import type { ProofDone, ProofTimes } from './proof-times.ts';

/** From this fill on, merging saves less time than proofs usually vary. */
const NEARLY_FULL = 0.95;

export interface PaddingPlan {
	/** False until the slot has timed the own engine. Without merging, any partition takes as long as a full one. */
	readonly mergePadding: boolean;
	/** The share of a full partition's work that the proof needs. */
	readonly fill: number;
	/** Whether the proof's duration may enter the estimates. */
	readonly isRepresentative: (done: Pick<ProofDone, 'ms' | 'engine'>) => boolean;
}

export function planPadding(times: ProofTimes, slot: string, { proofType, sectors }: PostStatement): PaddingPlan {
	const mergePadding = times.isOwn(slot, proofType);
	const fill = mergePadding ? sectors.length / proofShape(proofType).partitionSectors : 1;
	const isShortened = fill < NEARLY_FULL;
	const usualMs = times.planningMs(slot, proofType) ?? 0;
	// A shortened proof that is slower than usual shows that the slot has become slower.
	return { mergePadding, fill, isRepresentative: ({ ms, engine }) => !isShortened || engine !== 'own' || ms > usualMs };
}
