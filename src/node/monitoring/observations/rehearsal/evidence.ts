/**
 * The format in which a member publishes which steps it has rehearsed, when, and whether they passed. The verdict uses
 * these outcomes as evidence that a miner is safe. The cause and the fix of a failure travel in its alarm.
 */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import { renewedValue } from '../../../base/messaging/shared-values.ts';

const Outcome = z.object({
	/**
	 * `storage`: a prover fetched and checked sectors of the storage node whose ID is `target`.
	 * `proof`: the slot named `target` made a proof that verified. WinningPoSt's slot is `winning`.
	 * `spool`: a prover checked a vanilla proof into its spool, which has room for a partition.
	 * `params`: the node's verifier works, and its files for the circuit `target` are in place.
	 * `submission`: a submitter showed that it can sign and pay as the sender `target`.
	 */
	step: z.string(),
	target: z.string(),
	/** Null if the result is unknown: the step has had none since the node started, or its last one no longer counts. */
	passed: z.boolean().nullable(),
	/** When the step last had a result, or else when it was first listed, by the author's clock. */
	wallMs: z.int(),
	/** The outcome is stale once it is this old. */
	validMs: z.int(),
});
export type Outcome = z.infer<typeof Outcome>;

const Evidence = z.object({
	/** False if `[rehearsal]` is turned off on the author. */
	enabled: z.boolean(),
	/** One for each step that the author runs for the miner. */
	outcomes: z.array(Outcome),
	/**
	 * The address of another miner, whose outcomes apply instead. Every member receives all evidence, and with 40 miners
	 * on 200 machines each prover's equal lists would come to 850 kB.
	 */
	sameAs: z.string().optional(),
});
export type Evidence = z.infer<typeof Evidence>;

/** The subject is the miner's address. */
export const EVIDENCE = renewedValue('rehearsal', limits.operationsEpochs, Evidence);

/**
 * The outcomes for a miner, among one member's evidence by subject. A member's updates arrive one by one, so meanwhile a
 * reference can lead to evidence that has just become a reference itself.
 */
export function outcomesFor(miner: string, evidenceOf: (miner: string) => Evidence | undefined): readonly Outcome[] {
	const follow = (one: Evidence | undefined): Evidence | undefined => (one?.sameAs ? evidenceOf(one.sameAs) : one);
	return follow(follow(evidenceOf(miner)))?.outcomes ?? [];
}
