/**
 * The state of a slot's supervisor (supervisor.ts), which alone changes it, and the texts of its `slot-fails` alarm.
 */

import { isPosterError, type PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Facts } from '../../../domain/monitoring/alarms.ts';
import { coarseDuration } from '../../../text/format.ts';
import { HUNG, INVALID, type SlotHealth } from './slot-health.ts';

export type SlotAlarm = Facts<'slot-fails'>;

/** One slot with one proof type. Times are those of `Clock.now`, and only `health` outlasts a restart. */
export interface SlotRecord {
	health: SlotHealth;
	/** When a proof last verified. */
	passedMs?: number;
	/** The samples that have failed since the last valid proof: the latest error, and the start of the first. */
	failedSamples?: { readonly count: number; readonly error: PosterError; readonly sinceMs: number } | undefined;
	/** When something changed, such as the parameter file. Only a valid proof that started after that clears it. */
	staleSinceMs?: number | undefined;
	/** The earliest start of the next test. */
	earliestTestAtMs: number;
	/**
	 * The latest proof, until the verifier has answered. No sample is due meanwhile. A newer proof replaces it, so an
	 * absent verifier causes no growing queue. `sinceMs` is when the first of them began to wait.
	 */
	unverified?: { readonly proof: Uint8Array; readonly sinceMs: number } | undefined;
}

interface Slowness {
	readonly alarm: SlotAlarm;
	/** A sample that takes no longer than this shows that the slots are fast again. */
	readonly sampleLimitMs: number;
	/** The slots whose proofs were too slow. */
	readonly slots: Set<string>;
}

/** Shared by the CPU slots of a machine. They slow down together, so none can stand in for another. */
export interface Processor {
	/** Set from a proof that is too slow until one that is not. */
	slow?: Slowness | undefined;
	/** When the running sample becomes overdue. If real work cancels an overdue sample, this stays until a proof ends. */
	sampleOverdueAtMs: number;
}

export function explain(why: unknown): { readonly reason: string; readonly advice?: string } {
	const reason = (why instanceof Error ? why.message : String(why)).slice(0, limits.errorChars);
	return { reason, ...(isPosterError(why) && why.advice !== undefined && { advice: why.advice }) };
}

/** A hang is critical at once, because a second one could take until the close to show. */
export function failureAlarm(error: PosterError, failures: number): SlotAlarm {
	// An invalid proof has one released code in errors, and another in this alarm.
	const code = error.code === INVALID ? 'own-proof-does-not-verify' : error.code;
	return { failures, code, ...explain(error), ...(error.code === HUNG && { severity: 'critical' }) };
}

export function slowAlarm(node: string, ms: number, usualMs: number): SlotAlarm {
	return {
		title: 'A proof is overdue',
		reason: `A proof on ${node} needs ${coarseDuration(ms)} or more, instead of the usual ${coarseDuration(usualMs)}. At that pace it cannot finish the waiting partitions before the close.`,
		advice: `Start another prover, or reduce the load of ${node}. Also check the disk or share of its parameters.`,
	};
}
