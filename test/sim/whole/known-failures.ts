/** What the simulator finds in today's product. A campaign reports these, and fails only on anything else. */
import type { Finding } from './oracle.ts';
import type { Plan } from './plan.ts';

export interface KnownFailure {
	readonly what: string;
	/** A campaign with this seed fails if the seed no longer shows the failure. */
	readonly seed: number;
	matches(finding: Finding, plan: Plan): boolean;
}

export const KNOWN_FAILURES: readonly KnownFailure[] = [];
