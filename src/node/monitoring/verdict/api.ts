/** The one answer to "is this miner's power safe?". Every report, the metrics and the notifications show it. */
import type { Severity } from '../../../domain/alarms.ts';

export const VERDICT_STATES = ['safe', 'at-risk', 'unknown'] as const;

/** Plain JSON. */
export interface Verdict {
	/** Such as `f01000`. */
	readonly miner: string;
	readonly state: (typeof VERDICT_STATES)[number];
	/** An alarm's code if at risk, a `Doubt` if unknown, and null if safe. */
	readonly cause: string | null;
	readonly reason: string;
	readonly advice: string | null;
	/** The raw power at stake and the time left to act. Null unless at risk, and where the mesh cannot tell. */
	readonly powerBytes: number | null;
	readonly epochsLeft: number | null;
	readonly leftMs: number | null;
	/** The age of the oldest rehearsal on the miner's freshest whole path. Null if no whole path has passed. */
	readonly evidenceAgeMs: number | null;
	/** Set if no chain node follows the miner. `safe` then means only that the mesh can serve a request. */
	readonly requestsOnly?: true;
	/** The ids of the incidents that put the miner at risk. The first is `cause`. */
	readonly causes: readonly string[];
	/** The ids of the miner's other incidents. */
	readonly warnings: readonly string[];
}

export interface Verdicts {
	/** Decides now. One verdict for each miner in the roster. */
	decide(): readonly Verdict[];
	/** The result of the last `decide`, which runs at least every `limits.verdictMaxMs`. */
	list(): readonly Verdict[];
	/** For a fault of one member: `critical` if it breaks the only path, `warning` if a tested path avoids it. */
	severityOf(incident: string): Severity | undefined;
}
