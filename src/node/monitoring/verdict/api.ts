/**
 * The verdict answers "is this miner's power safe?". Reports, metrics and notifications all show this one value, so
 * they cannot disagree. decide.ts computes it.
 */

import { type RescueState, rescueAdvice } from '../../../domain/modes/rescue.ts';
import { outlastsCause } from '../alarms/faults.ts';

export const VERDICT_STATES = ['safe', 'at-risk', 'unknown'] as const;

export const FALLBACK_TEXTS = {
	'in-use':
		'Your miner software now proves without the mesh. It loses no power if its own prover is enabled and fast enough, which the mesh cannot test. Check that before its next deadline.',
	available: 'If this lasts, your miner software falls back to its own prover, which the mesh cannot test.',
} as const;

export const STANDBY_TEXT = 'Standby covers the proofs: the mesh sends those that your miner software misses.';

/** The control API and `--json` return this as it is, so it must stay plain JSON and keep its keys. */
export interface Verdict {
	/** Such as `f01000`. */
	readonly miner: string;
	readonly state: (typeof VERDICT_STATES)[number];
	/** An alarm's code if at risk, a `Doubt` if unknown, and null if safe. */
	readonly cause: string | null;
	readonly reason: string;
	readonly advice: string | null;
	/** The raw power at risk. Null if there is none, or if the mesh cannot tell. */
	readonly powerBytes: number | null;
	/** How long a repair of the first cause can still save the next proof. Null if no known deadline depends on it. */
	readonly epochsLeft: number | null;
	/** The same time in milliseconds. */
	readonly leftMs: number | null;
	/** The age of the oldest rehearsal on which the verdict relies. Null unless the miner's whole path has passed. */
	readonly evidenceAgeMs: number | null;
	/** Set if no chain node follows the miner. `safe` then means only that the mesh can serve a request. */
	readonly requestsOnly?: true;
	/** Set if the miner software proves without the mesh. `safe` then says nothing about any prover. */
	readonly independent?: true;
	/** Set if the miner is safe, but Curio must request its proofs and has sent no request yet. */
	readonly awaitsRequest?: true;
	/** The headline of a critical incident that concerns a safe miner, but not its next deadline. */
	readonly despite?: string;
	/** Set if the miner software will miss a deadline that the mesh could prove and sign for. */
	readonly rescue?: RescueState & { readonly command: string; readonly advice: string };
	/** Why no member can send from the miner's sender now. */
	readonly senderRefused?: string;
	/** Set on a verdict other than safe if lotus-miner now proves without the mesh, or will do so if the fault lasts. */
	readonly fallback?: keyof typeof FALLBACK_TEXTS;
	/** Set in standby mode while the miner software fails, and the mesh can send every proof in its place. */
	readonly standbyCovers?: true;
	/** The ids of the incidents that put the miner at risk. The first is `cause`. */
	readonly causes: readonly string[];
	/** The ids of the miner's other incidents. */
	readonly warnings: readonly string[];
}

/**
 * A mesh without a chain node, or one that Curio has never called, knows only that it could serve a request. Texts
 * then say `ready`, because `safe` would suggest that the miner is being proven.
 */
export function shownState({ state, requestsOnly, awaitsRequest }: Verdict): Verdict['state'] | 'ready' {
	return state === 'safe' && (requestsOnly || awaitsRequest) ? 'ready' : state;
}

/** True if the verdict names harm that is already done. Its time left then runs to the cutoff for a recovery. */
export function isAboutPastLoss({ cause: code }: Verdict): boolean {
	return code !== null && outlastsCause({ code });
}

/** One command for all miners that the mesh can rescue. Undefined if there is none. */
export function jointRescueAdvice(verdicts: readonly Verdict[]): string | undefined {
	const rescues = verdicts.flatMap(({ miner, rescue }) => (rescue ? { ...rescue, miner } : []));
	if (rescues[0] === undefined) return undefined;
	const total = (key: 'ready' | 'due'): number => rescues.reduce((sum, { proofs }) => sum + (proofs?.[key] ?? 0), 0);
	return rescueAdvice(rescues.map(({ miner }) => miner).join(), {
		...rescues[0],
		isLate: rescues.some(({ isLate }) => isLate),
		...(rescues.some(({ standsBy }) => standsBy) && { standsBy: true }),
		hasSender: rescues.every(({ hasSender }) => hasSender),
		...(total('due') > 0 && { proofs: { ready: total('ready'), due: total('due') } }),
	});
}
