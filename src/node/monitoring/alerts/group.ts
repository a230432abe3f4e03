/** A cause with its consequences. It is what the operator reads as one fault. */

import type { Severity } from '../../../domain/alarms.ts';
import { limits } from '../../../domain/limits.ts';
import type { Incident } from './incident.ts';

export interface Group {
	readonly cause: Incident;
	readonly consequences: readonly Incident[];
}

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
