/** The health of one slot for one proof type, as a pure state machine. docs/development/slots.md has the tables. */
import type { SlotState } from '../../../core/api.ts';
import type { PosterError } from '../../../domain/errors.ts';
import { GPU_LOCKED } from '../../../ports/prover.ts';

export interface SlotHealth {
	readonly state: SlotState;
	/** Failed proofs since the last valid one. It is 1 in `retrying`, and at least 1 in `failing`. */
	readonly failures: number;
	/** The duration of the last valid proof. It outlasts a failure, so that a `retrying` slot keeps its offer. */
	readonly proofMs: number | undefined;
}

export type Evidence =
	| { readonly type: 'verified'; readonly ms: number; readonly isTooSlow?: boolean }
	/** `failed` may be the fault of the partition or of a passing event. `broken` can only be the slot's. */
	| { readonly type: 'failed' | 'broken' | 'too-slow' };

export const UNTESTED: SlotHealth = { state: 'untested', failures: 0, proofMs: undefined };

export function nextHealth(health: SlotHealth, evidence: Evidence): SlotHealth {
	const failures = health.failures + 1;
	switch (evidence.type) {
		case 'verified':
			return { state: evidence.isTooSlow === true ? 'slow' : 'healthy', failures: 0, proofMs: evidence.ms };
		case 'failed': {
			const isFirst = health.state === 'healthy' || health.state === 'untested';
			return { ...health, failures, state: isFirst ? 'retrying' : 'failing' };
		}
		case 'broken':
			return { ...health, failures, state: 'failing' };
		case 'too-slow':
			return health.state === 'failing' ? health : { ...health, state: 'slow' };
	}
}

export function isWithdrawn({ state }: SlotHealth): boolean {
	return state === 'failing' || state === 'slow' || state === 'recovering';
}

export const HUNG = 'prover-hung';
export const INVALID = 'measure-refused';
/** The worker's codes that blame the job. */
const BAD_INPUT: ReadonlySet<unknown> = new Set([
	'bad-request',
	'bad-randomness',
	'bad-sector-list',
	'bad-vanilla',
	'spool',
	'not-held-here',
	'faults',
	'queue-full',
]);
/** The worker's codes for missing or damaged parameter files. Every retry would fail in the same way. */
const BAD_FILES: ReadonlySet<unknown> = new Set(['no-params', 'bad-params', 'no-key', 'key-refused']);

/** What an error says about the slot, if anything. */
export function blameOf({ code, meta }: Pick<PosterError, 'code' | 'meta'>): 'failed' | 'broken' | undefined {
	if (code === HUNG || code === INVALID || meta['code'] === GPU_LOCKED || BAD_FILES.has(meta['code'])) return 'broken';
	if (code === 'prover-crashed' || (code === 'prover-failed' && !BAD_INPUT.has(meta['code']))) return 'failed';
	return undefined;
}
