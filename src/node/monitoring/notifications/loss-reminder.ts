/**
 * Builds the synthetic incident that heads the daily reminder of lost power. Only receivers see it.
 *
 * Invariant: its id is the same on all nodes and for any set of miners, so a receiver has at most one open reminder.
 *
 * Example: f01000 and f01001 have 5 faulty sectors each. The reminder counts 10, under the title "Sectors are still
 * faulty: f01000 and f01001".
 */
import { hash } from 'node:crypto';
import { TEXTS } from '../../../domain/monitoring/alarm-texts.ts';
import { LAST_RESORT } from '../../../text/fix.ts';
import { compareNames, countOf, powerText } from '../../../text/format.ts';
import { minersText } from '../../../text/lists.ts';
import { sectorsOf } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';

export const REMINDER_ID: string = hash('sha256', 'sectors-faulty/all').slice(0, 16);

/**
 * True if this node has a current reading of the miner's faulty sectors. That is the evidence that
 * `MeshStatus.hasEnded` requires for an incident about lost power, so it is asked about a synthetic one.
 */
export function hasCurrentFaultCount(miner: string, hasEnded: (incident: Incident) => boolean): boolean {
	return hasEnded(lostPowerOf([miner]));
}

/** An incident that stands for the faulty sectors of these miners. */
function lostPowerOf(miners: string[]): Incident {
	return {
		id: REMINDER_ID,
		code: 'sectors-faulty',
		subject: 'all miners',
		component: 'power',
		severity: 'warning',
		scope: 'mesh',
		nodes: [],
		miners,
		summary: TEXTS['sectors-faulty'].title,
		detail: '',
		fix: `\`poster-node alerts show --all\` prints the fix for each miner. ${LAST_RESORT} only if all of these sectors are lost for good, \`poster-node alerts ack sectors-faulty --for 30d\` stops this reminder.`,
		sinceWallMs: 0,
	};
}

export function reminderOf(faulty: readonly Incident[]): Incident {
	const miners = faulty.map(({ subject }) => subject).sort(compareNames);
	const count = sectorsOf(faulty);
	const powerBytes = faulty.reduce((sum, one) => sum + (one.powerBytes ?? 0), 0);
	return {
		...lostPowerOf(miners),
		title: `Sectors are still faulty: ${minersText(miners)}`,
		detail: `This is the daily reminder of ${countOf(count, 'faulty sector')} with ${powerText(powerBytes)} of power.`,
		nodes: faulty[0]?.nodes ?? [],
		sinceWallMs: Math.min(...faulty.map(({ sinceWallMs }) => sinceWallMs)),
		count,
		powerBytes,
	};
}
