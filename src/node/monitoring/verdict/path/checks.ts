/**
 * A check is the state of one part of a miner's path: passed, unknown or failed. This file combines checks.
 *
 * Invariant: a combination never makes a pass of its own. It passes only by returning the pass of one of its parts.
 *
 * Example: prover-1 has failed, and prover-2 is unknown. `allOf` the two fails. `anyOf` them is unknown, because
 * prover-2 may work.
 */
import type { Incident } from '../../alarms/incident.ts';
import { DOUBTS, type Evidence, type Passed, type Unknown } from './evidence.ts';

/** Only an incident makes a part fail, so that the operator is notified of every miner that is at risk. */
interface Failed {
	readonly state: 'failed';
	readonly incidents: readonly Incident[];
	/** The sectors that cannot be proven. Infinity means all. */
	readonly sectors: number;
}

export type Check = Evidence | Failed;

/** Never empty, because an empty list is no evidence. A later part is undefined if the miner does not need it. */
export type Checks = readonly [Check, ...(Check | undefined)[]];

/** Undefined without an incident. */
export function failedBy(incidents: readonly Incident[], sectors: number = Infinity): Failed | undefined {
	return incidents.length === 0 ? undefined : { state: 'failed', incidents, sectors };
}

/** Every part is needed. A pass has the age of the oldest evidence. */
export function allOf(...checks: Checks): Check {
	return jointFailure(checks, Math.max) ?? doubtsIn(checks)[0] ?? passesIn(checks).at(-1) ?? checks[0];
}

/** One part is enough. Of several doubts it keeps the one that is closest to passing. Undefined without a part. */
export function anyOf(checks: readonly Check[]): Check | undefined {
	return passesIn(checks)[0] ?? doubtsIn(checks).at(-1) ?? jointFailure(checks, Math.min);
}

/** In the order of `DOUBTS`. */
export function doubtsIn(checks: readonly (Check | undefined)[]): Unknown[] {
	return checks
		.filter((check) => check?.state === 'unknown')
		.sort((a, b) => DOUBTS.indexOf(a.doubt) - DOUBTS.indexOf(b.doubt));
}

/** The freshest comes first. */
function passesIn(checks: readonly (Check | undefined)[]): Passed[] {
	return checks.filter((check) => check?.state === 'passed').sort((a, b) => a.ageMs - b.ageMs);
}

/** Merges the failed checks, if there are any. `pick` chooses among their numbers of lost sectors. */
function jointFailure(checks: readonly (Check | undefined)[], pick: typeof Math.max): Failed | undefined {
	const failed = checks.filter((check) => check?.state === 'failed');
	if (failed.length === 0) return undefined;
	const incidents = new Set(failed.flatMap((check) => check.incidents));
	return failedBy([...incidents], pick(...failed.map(({ sectors }) => sectors)));
}
