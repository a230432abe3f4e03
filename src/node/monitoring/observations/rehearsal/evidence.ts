/** What each member has rehearsed, and when. A failed step also raises an alarm, which carries the cause and the fix. */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import type { ValueType } from '../../../base/messaging/shared-values.ts';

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
	/** Null until the step has run once since the node started. */
	passed: z.boolean().nullable(),
	/** When the step last ran or became due, by the author's clock. */
	wallMs: z.int(),
	/** The outcome is stale once it is this old. */
	validMs: z.int(),
});
export type Outcome = z.infer<typeof Outcome>;

const Evidence = z.object({
	/** False if `[rehearsal]` is turned off on the author. */
	enabled: z.boolean(),
	/** One for each step that the author owes for the miner. */
	outcomes: z.array(Outcome),
});
export type Evidence = z.infer<typeof Evidence>;

/** The subject is the miner's address. Members of releases before 0.4 publish none. */
export const EVIDENCE: ValueType<Evidence> = {
	name: 'rehearsal',
	schema: Evidence,
	epochs: limits.operationsEpochs,
	renew: true,
};
