/** A cause with its consequences. It is what the operator reads as one fault. */

import type { Severity } from '../../../domain/alarms.ts';
import { limits } from '../../../domain/limits.ts';
import { countOf } from '../../../domain/text.ts';
import type { Incident } from './incident.ts';

export interface Group {
	readonly cause: Incident;
	readonly consequences: readonly Incident[];
}

/** The miner in a command that accepts a list of miners. */
const LISTED_MINER = /(?<=`poster-node (?:check|deadlines|faults|recover|sectors|sectors give-up) --miner )f0\d+/g;

/** Critical groups come first. An incident whose cause is not listed forms its own group. */
export function groupsOf(incidents: readonly Incident[]): Group[] {
	const ids = new Set(incidents.map(({ id }) => id));
	const byCause = Map.groupBy(incidents, ({ causedBy }) => (ids.has(causedBy ?? '') ? causedBy : undefined));
	return (byCause.get(undefined) ?? [])
		.map((cause) => ({ cause, consequences: byCause.get(cause.id) ?? [] }))
		.sort((a, b) => severityOf(a).localeCompare(severityOf(b)));
}

export function severityOf({ cause, consequences }: Group): Severity {
	return [cause, ...consequences].some(({ severity }) => severity === 'critical') ? 'critical' : 'warning';
}

/** The cause's fix, extended to the consequences that have the same code and so need the same repair. */
export function fixOf({ cause, consequences }: Group): string {
	const fixes = [...new Set([cause, ...consequences].flatMap(({ code, fix }) => (code === cause.code ? fix : [])))];
	const others = countOf(fixes.length - 1, 'similar alarm');
	return fixFor(fixes) ?? `${cause.fix} Do the same for ${others}: \`poster-node alerts show --all\` prints each fix.`;
}

/** One text that replaces all the fixes. Undefined if they differ in more than the miner of their commands. */
export function fixFor(fixes: readonly string[]): string | undefined {
	if (new Set(fixes.map((fix) => fix.replace(LISTED_MINER, ''))).size > 1) return undefined;
	const miners = new Set(fixes.flatMap((fix) => fix.match(LISTED_MINER) ?? []));
	return fixes[0]?.replace(LISTED_MINER, [...miners].sort().join());
}

/** The sectors that are at risk or faulty. The sum stays the same while the first kind turns into the second. */
export function sectorsOf(incidents: readonly Incident[]): number {
	return incidents
		.filter(({ code }) => code === 'sectors-at-risk' || code === 'sectors-faulty')
		.reduce((sum, { count = 0 }) => sum + count, 0);
}

/** A first count is no growth, because sectors are often counted only after their cause has shown. */
export function hasGrown(before: number, now: number): boolean {
	return before > 0 && now >= Math.max(before * limits.alertGrowthFactor, before + limits.alertGrowthSectors);
}
