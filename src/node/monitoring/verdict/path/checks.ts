/** The state of a part of a miner's path, and how parts combine. A combination passes only on the pass of a part. */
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

/** An empty list shows nothing. The parts after the first may be undefined, if the miner does not need them. */
export type Checks = readonly [Check, ...(Check | undefined)[]];

/** Undefined without an incident. */
export function failedBy(incidents: readonly Incident[], sectors: number = Infinity): Failed | undefined {
	return incidents.length === 0 ? undefined : { state: 'failed', incidents, sectors };
}

/** Every part is needed. A pass has the age of the oldest evidence. */
export function allOf(...checks: Checks): Check {
	const { passes, doubts, incidents, sectors } = split(checks);
	return failedBy(incidents, Math.max(...sectors)) ?? doubts[0] ?? passes.at(-1) ?? checks[0];
}

/** One part is enough. Of several doubts it keeps the one that is closest to passing. Undefined without a part. */
export function anyOf(checks: readonly Check[]): Check | undefined {
	const { passes, doubts, incidents, sectors } = split(checks);
	return passes[0] ?? doubts.at(-1) ?? failedBy(incidents, Math.min(...sectors));
}

/** In the order of `DOUBTS`. */
export function doubtsIn(checks: readonly (Check | undefined)[]): Unknown[] {
	return checks
		.filter((check) => check?.state === 'unknown')
		.sort((a, b) => DOUBTS.indexOf(a.doubt) - DOUBTS.indexOf(b.doubt));
}

function split(checks: readonly (Check | undefined)[]): {
	passes: Passed[];
	doubts: Unknown[];
	incidents: Incident[];
	sectors: number[];
} {
	const failed = checks.filter((check) => check?.state === 'failed');
	return {
		passes: checks.filter((check) => check?.state === 'passed').sort((a, b) => a.ageMs - b.ageMs),
		doubts: doubtsIn(checks),
		incidents: failed.length === 0 ? [] : [...new Set(failed.flatMap(({ incidents }) => incidents))],
		sectors: failed.map(({ sectors }) => sectors),
	};
}
