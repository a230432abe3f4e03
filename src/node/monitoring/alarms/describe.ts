/**
 * A check raises an alarm with only a code, a subject and some facts. This file turns this node's alarms into
 * incidents, which the members share and the operator reads. It merges the alarms that describe one problem, and adds
 * an id, the texts and the figures.
 *
 * Invariant: an incident's id depends only on its code and subject, and on its reporter if the alarm's scope is `node`.
 * So all members that see one problem give it the same id, also after a restart.
 *
 * Example: partitions 0 and 1 each raise `deadline-missed` with 2 sectors. They become one incident with the subject
 * "f01000 deadline 7" and a count of 4.
 */
import { hash } from 'node:crypto';
import { limits } from '../../../domain/limits.ts';
import { TEXTS, textsOf } from '../../../domain/monitoring/alarm-texts.ts';
import { ALARMS, type Alarm, type Severity } from '../../../domain/monitoring/alarms.ts';
import type { SetupOf } from '../observations/members/setup.ts';
import { type Incident, incidentSchema } from './incident.ts';

/** `reporter` is this node's name. `nameOf` turns a peer id into a member's name, and returns other text unchanged. */
export function incidentsOf(
	alarms: readonly Alarm[],
	reporter: string,
	nameOf: (id: string) => string,
	nowWallMs: number,
	setupOf: SetupOf = () => ({}),
): Incident[] {
	// The partitions of a deadline share one incident. But if `facts.work` names the job, the alarm's subject is the
	// member that caused it, and each such member gets an incident.
	const subjectOf = ({ subject, facts }: Alarm): string =>
		facts.work === undefined ? (deadlineText(facts) ?? nameOf(subject)) : nameOf(subject);
	return [...Map.groupBy(alarms, (alarm) => `${alarm.code}/${subjectOf(alarm)}`)].map(([key, group]) => {
		// The most severe alarm gives the texts, and all of them add to the figures.
		const worst = group.find((alarm) => severityOf(alarm) === 'critical') ?? (group[0] as Alarm);
		const { code, facts } = worst;
		const { scope, component, blames } = ALARMS[code];
		const subject = subjectOf(worst);
		const alarm = { code, facts: { work: worst.subject, ...facts } };
		// The fix depends on how the members that need the repair are set up. With `blames`, the subject is that member.
		const membersToFix = facts.node?.split(',').map(nameOf) ?? [blames ? subject : reporter];
		const setup = setupOf(membersToFix, facts.miner);
		const { cause, fix } = textsOf(alarm, { reporter, subject, setup, miners: facts.miner ?? 'all' });
		// The same fix for all miners at once. It is used if a notification covers several of them.
		const fleetFix = textsOf(alarm, { reporter, subject, setup, miners: 'all' }).fix;
		return incidentSchema.parse({
			id: hash('sha256', scope === 'node' ? `${key}/${reporter}` : key).slice(0, 16),
			code,
			subject,
			component: facts.component ?? component,
			severity: severityOf(worst),
			scope,
			nodes: [reporter],
			summary: facts.title ?? TEXTS[code].title,
			detail: detailOf(cause, worst, group.length),
			fix,
			...(fleetFix !== fix && { fleetFix }),
			sinceWallMs: Math.max(0, Math.round(nowWallMs - (facts.ageMs ?? 0))),
			...(blames && { node: subject }),
			...(worst.code === 'sectors-faulty' && worst.facts.recovering > 0 && { recovering: worst.facts.recovering }),
			...figuresOf(group, nameOf),
		});
	});
}

export type Start = Pick<Incident, 'id' | 'sinceWallMs'>;

/** `incidentsOf` dates each incident anew. This gives those that were already open their original start. */
export function keepStarts(incidents: readonly Incident[], before: readonly Start[]): Incident[] {
	const starts = new Map(before.map(({ id, sinceWallMs }) => [id, sinceWallMs]));
	return incidents.map((incident) => ({ ...incident, sinceWallMs: starts.get(incident.id) ?? incident.sinceWallMs }));
}

export function severityOf({ code, facts }: Alarm): Severity {
	return facts.severity ?? ALARMS[code].severity;
}

/**
 * Combines the facts of the alarms into an incident's optional fields. CBOR has no `undefined`, so unknown ones are
 * left out.
 */
function figuresOf(group: readonly Alarm[], nameOf: (id: string) => string): Partial<Incident> {
	const valuesOf = <K extends keyof Alarm['facts']>(key: K): NonNullable<Alarm['facts'][K]>[] =>
		group.flatMap(({ facts }) => (facts[key] === undefined || facts[key] === 'unknown' ? [] : [facts[key]]));
	const sum = (key: 'count' | 'powerBytes' | 'omitted'): number | undefined =>
		valuesOf(key).length === 0 ? undefined : valuesOf(key).reduce((a, b) => a + b);
	const miners = [...new Set(valuesOf('miner').flatMap((list) => list.split(',')))].slice(0, limits.rosterMiners);
	const figures = {
		miners: miners.length > 0 ? miners : undefined,
		node: valuesOf('node').map(nameOf)[0],
		site: valuesOf('site')[0],
		ownSite: valuesOf('ownSite')[0],
		path: valuesOf('path')[0],
		error: valuesOf('code')[0],
		deadline: valuesOf('deadline')[0],
		deadlines: valuesOf('deadlines')[0]?.split(',').map(Number),
		isRecovery: group.every(({ facts }) => facts.method === 'DeclareFaultsRecovered') || undefined,
		graceEpochs: valuesOf('graceEpochs')[0],
		outage: valuesOf('outage')[0],
		count: sum('count'),
		powerBytes: sum('powerBytes'),
		omitted: sum('omitted'),
		epochsLeft: valuesOf('epochsLeft').sort((a, b) => a - b)[0],
	};
	return Object.fromEntries(Object.entries(figures).filter(([, value]) => value !== undefined));
}

/** The deadline of an alarm about a partition or a recovery, such as `f01000 deadline 3`. */
export function deadlineText({ miner, deadline, partition, method }: Alarm['facts']): string | undefined {
	return partition === undefined && method !== 'DeclareFaultsRecovered' ? undefined : `${miner} deadline ${deadline}`;
}

/** Says which partitions the cause concerns. A proof's alarm with a title of its own says that itself. */
function detailOf(cause: string, { facts }: Alarm, count: number): string {
	const { work, miner, deadline, partition } = facts;
	const isRecovery = facts.method === 'DeclareFaultsRecovered';
	if (partition === undefined || (facts.title !== undefined && !isRecovery)) return cause;
	const partitions = count === 1 ? `partition ${partition}` : `${count} partitions`;
	return `${work === undefined ? partitions : `${miner} deadline ${deadline} ${partitions}`}: ${cause}`;
}
