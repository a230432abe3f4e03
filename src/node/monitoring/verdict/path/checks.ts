/** The result of checking a part of a miner's path, and how parts combine. */
import type { Incident } from '../../alarms/incident.ts';

/** Why a verdict is unknown. If several apply, the verdict names the first. */
export const DOUBTS = [
	'not-synced',
	'member-absent',
	'rehearsal-off',
	'earlier-release',
	'role-missing',
	'no-adapter',
	'state-unread',
	'no-sectors',
	'unconfirmed',
	'evidence-stale',
	'rehearsal-pending',
	'proof-pending',
] as const;
export type Doubt = (typeof DOUBTS)[number];

interface Passed {
	readonly state: 'passed';
	readonly ageMs: number;
}

export interface Unknown {
	readonly state: 'unknown';
	readonly doubt: Doubt;
	readonly reason: string;
	readonly advice: string | null;
	/** The faults that leave the mesh blind, if no spare covers them. */
	readonly incidents?: readonly Incident[];
}

/** Only an incident makes a part fail, so that the operator is notified of every miner that is at risk. */
interface Failed {
	readonly state: 'failed';
	readonly incidents: readonly Incident[];
	/** The sectors that cannot be proven. Infinity means all. */
	readonly sectors: number;
}

export type Check = Passed | Unknown | Failed;

export const passed = (ageMs: number = 0): Check => ({ state: 'passed', ageMs });

export function unknown(doubt: Doubt, reason: string, advice: string | null = null): Unknown {
	return { state: 'unknown', doubt, reason, advice };
}

/** Undefined without an incident. */
export function failedBy(incidents: readonly Incident[], sectors: number = Infinity): Check | undefined {
	return incidents.length === 0 ? undefined : { state: 'failed', incidents, sectors };
}

/** Every part is needed. */
export function allOf(checks: readonly Check[]): Check {
	const { ages, doubts, incidents, sectors } = split(checks);
	return failedBy(incidents, Math.max(...sectors)) ?? doubts[0] ?? passed(Math.max(0, ...ages));
}

/** One part is enough. Of several doubts it keeps the one that is closest to passing. Undefined without a part. */
export function anyOf(checks: readonly Check[]): Check | undefined {
	const { ages, doubts, incidents, sectors } = split(checks);
	return ages.length > 0 ? passed(Math.min(...ages)) : (doubts.at(-1) ?? failedBy(incidents, Math.min(...sectors)));
}

function split(checks: readonly Check[]): {
	ages: number[];
	doubts: Unknown[];
	incidents: Incident[];
	sectors: number[];
} {
	const failed = checks.filter((check) => check.state === 'failed');
	return {
		ages: checks.filter((check) => check.state === 'passed').map(({ ageMs }) => ageMs),
		doubts: checks
			.filter((check) => check.state === 'unknown')
			.sort((a, b) => DOUBTS.indexOf(a.doubt) - DOUBTS.indexOf(b.doubt)),
		incidents: failed.length === 0 ? [] : [...new Set(failed.flatMap(({ incidents }) => incidents))],
		sectors: failed.map(({ sectors }) => sectors),
	};
}
