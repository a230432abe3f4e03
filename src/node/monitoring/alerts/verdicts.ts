/** What alerting needs of the verdicts. They are decided from the incidents, so this folder cannot import their types. */
import type { Severity } from './catalogue.ts';

export interface MinerVerdict {
	readonly miner: string;
	readonly state: 'safe' | 'at-risk' | 'unknown';
	readonly powerBytes: number | null;
	readonly epochsLeft: number | null;
	readonly leftMs: number | null;
	/** The ids of the incidents that put the miner at risk, and of its other incidents. */
	readonly causes: readonly string[];
	readonly warnings: readonly string[];
}

/** Both return stored results, and never call back into alerting. */
export interface VerdictSource {
	list(): readonly MinerVerdict[];
	severityOf(incident: string): Severity | undefined;
}
