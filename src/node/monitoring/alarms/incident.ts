/** An incident is one problem, however many nodes and partitions raise an alarm for it. */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { ALARMS, type Code } from '../../../domain/alarms.ts';
import { limits } from '../../../domain/limits.ts';
import { safeText } from '../../../domain/safe-text.ts';
import { shellCommand } from '../../../domain/shell.ts';
import { coarseDuration, countOf } from '../../../domain/text.ts';
import { inTurns } from '../../../domain/turns.ts';
import type { AnyAlarm } from '../../base/runtime/alarms.ts';

const clean = (text: string): string => safeText(text).slice(0, limits.incidentTextChars).toWellFormed();
export const text = z.string().overwrite(clean);
/** The range of `Date`. */
export const wallMs = z.int().min(0).max(8.64e15);

/** It carries its own texts, so that a node can show the alarms of a later release. */
export const incidentSchema = z.object({
	/** The same on every node. */
	id: z.hex().length(16),
	code: text,
	subject: text,
	severity: z.enum(['critical', 'warning']),
	/** The severity that its raiser gave it, if the verdict has changed that. */
	raisedSeverity: z.enum(['critical', 'warning']).optional(),
	scope: z.enum(['node', 'mesh']),
	/** The names of the members that report it. */
	nodes: z.array(text).max(limits.rosterPeers),
	summary: text,
	detail: text,
	fix: text,
	sinceWallMs: wallMs,
	/** The addresses of the affected miners. If absent, every miner that the incident's nodes serve. */
	miners: z.array(text).max(limits.rosterMiners).optional(),
	/** The name of the member at fault, if it is known. It may differ from those that report. */
	node: text.optional(),
	path: text.optional(),
	/** The code of the error behind it. */
	error: text.optional(),
	/** The index of the first deadline that it affects. */
	deadline: z.number().optional(),
	/** The size of the problem, such as a number of sectors. */
	count: z.number().optional(),
	/** Raw power. */
	powerBytes: z.number().optional(),
	epochsLeft: z.number().optional(),
	/** The number of further incidents with this code that a limit keeps out of the list. */
	omitted: z.number().optional(),
	/** The miners whose verdict it may put at risk. Absent until a verdict has considered it. */
	endangers: z.array(text).max(limits.rosterMiners).optional(),
	/** The id of the incident that explains this one. Each node works it out for itself. */
	causedBy: z.hex().length(16).optional(),
	/** Set while an ack or a mute keeps the incident from being notified. */
	silenced: z.object({ kind: z.enum(['ack', 'mute']), untilWallMs: wallMs }).optional(),
});
export type Incident = z.infer<typeof incidentSchema>;

const WORK_ID_CHARS = 8;

/**
 * Describes one node's alarms. The partitions of a deadline become one incident. `nameOf` translates peer ids.
 * The fact `ageMs` dates an incident back.
 */
export function incidentsOf(
	alarms: readonly AnyAlarm[],
	node: string,
	nameOf: (id: string) => string,
	nowWallMs: number,
): Incident[] {
	const subjectOf = ({ subject, facts }: AnyAlarm): string =>
		// If the facts name a job, the subject is the member that caused the alarm.
		facts['work'] === undefined ? (deadlineText(facts) ?? nameOf(subject)) : nameOf(subject);
	return [...Map.groupBy(alarms, (alarm) => `${alarm.code}/${subjectOf(alarm)}`)].map(([key, group]) => {
		const first = group.find((alarm) => severityOf(alarm) === 'critical') ?? (group[0] as AnyAlarm);
		const { scope, title: summary } = ALARMS[first.code];
		const { cause, fix } = textsOf(first, node, subjectOf(first));
		return incidentSchema.parse({
			id: hash('sha256', scope === 'node' ? `${key}/${node}` : key).slice(0, 16),
			code: first.code,
			subject: subjectOf(first),
			severity: severityOf(first),
			scope,
			nodes: [node],
			summary,
			detail: detailOf(cause, first, group.length),
			fix,
			sinceWallMs: Math.max(0, Math.round(nowWallMs - Number(first.facts['ageMs'] ?? 0))),
			...figuresOf(group, nameOf),
		});
	});
}

/** Fills in the catalogue's texts. The subject of a partition's alarm is its work id, and that of a stuck message is `SENDER/NONCE`. */
function textsOf(alarm: AnyAlarm, node: string, subject: string): { readonly cause: string; readonly fix: string } {
	const { code, subject: raw, facts } = alarm;
	const implied = { work: raw.slice(0, WORK_ID_CHARS), sender: raw.split('/')[0], miner: raw };
	const names: Record<string, string | number | undefined> = { ...implied, ...facts, node, subject };
	const fill = (template: string, quote: (value: string) => string = String): string =>
		template.replace(/\{(\w+)\}/g, (field, name: string) => (name in names ? quote(String(names[name])) : field));
	const { title, cause = `${title}.`, fix } = ALARMS[code];
	const advice = String(facts['advice'] ?? '');
	const command = fill(fix.replace(/`[^`]+`/g, (words) => fill(words, (value) => shellCommand([value]))));
	return {
		cause: String(facts['reason'] ?? (code === 'infeasible' ? capacityText(facts) : fill(cause))),
		fix: advice.includes('`') ? advice : `${advice.replace(/\w$/, '$&.')} ${command}`.trim(),
	};
}

/** The `severity` fact replaces the catalogue's severity. */
export function severityOf({ code, facts: { severity } }: AnyAlarm): Incident['severity'] {
	return severity === 'critical' || severity === 'warning' ? severity : ALARMS[code].severity;
}

/** The optional fields. CBOR has no `undefined`, so unknown ones are left out. */
function figuresOf(group: readonly AnyAlarm[], nameOf: (id: string) => string): Partial<Incident> {
	const all = (key: string): (string | number)[] => group.flatMap(({ facts }) => facts[key] ?? []);
	const numbers = (key: string): number[] => all(key).map(Number).filter(Number.isFinite);
	const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b);
	const named = group.map(({ subject }) => subject).filter((subject) => /^[ft]0\d+$/.test(subject));
	const miners = [...new Set([...all('miner').flatMap((list) => String(list).split(/[ ,]+/)), ...named])];
	const known = (key: string): string | undefined =>
		all(key)
			.map(String)
			.find((name) => name !== 'unknown');
	const [node, path, [deadline]] = [known('node'), known('path'), numbers('deadline')];
	const [count, powerBytes, epochsLeft] = [numbers('count'), numbers('powerBytes'), numbers('epochsLeft')];
	return {
		...(miners.length > 0 && { miners: miners.slice(0, limits.rosterMiners) }),
		...(node !== undefined && { node: nameOf(node) }),
		...(path !== undefined && { path }),
		...(known('code') !== undefined && { error: known('code') }),
		...(deadline !== undefined && { deadline }),
		...(count.length > 0 && { count: sum(count) }),
		...(powerBytes.length > 0 && { powerBytes: sum(powerBytes) }),
		...(numbers('omitted').length > 0 && { omitted: sum(numbers('omitted')) }),
		...(epochsLeft.length > 0 && { epochsLeft: Math.min(...epochsLeft) }),
	};
}

/** The deadline of an alarm about a partition or a recovery, such as `f01000 deadline 3`. */
export function deadlineText({ miner, deadline, partition, method }: AnyAlarm['facts']): string | undefined {
	return partition === undefined && method !== 'DeclareFaultsRecovered' ? undefined : `${miner} deadline ${deadline}`;
}

function capacityText({ close, items, slots, neededMs, leftMs }: AnyAlarm['facts']): string {
	const [needed, left] = [neededMs, leftMs].map((ms) => coarseDuration(Math.max(0, Number(ms))));
	const work = `${countOf(Number(items), 'partition')} must be proven before epoch ${close}`;
	return `${work}. That takes ${needed}, with ${left} left and ${countOf(Number(slots), 'slot')} in service.`;
}

/** Says which partitions the cause concerns. */
function detailOf(cause: string, { facts }: AnyAlarm, count: number): string {
	const { work, miner, deadline, partition } = facts;
	if (partition === undefined) return cause;
	const partitions = count === 1 ? `partition ${partition}` : `${count} partitions`;
	return `${work === undefined ? partitions : `${miner} deadline ${deadline} ${partitions}`}: ${cause}`;
}

/** Merges the reports of several nodes. Critical incidents come first, then those that can be repaired, then the oldest. */
export function mergeIncidents(reports: readonly Incident[]): Incident[] {
	const isEvent = (incident: Incident): number => Number(ALARMS[incident.code as Code]?.ends === 'event');
	const sorted = reports.toSorted(
		(a, b) => a.severity.localeCompare(b.severity) || isEvent(a) - isEvent(b) || a.sinceWallMs - b.sinceWallMs,
	);
	const merged = [...Map.groupBy(sorted, ({ id }) => id).values()].map((group) => ({
		...(group[0] as Incident),
		nodes: [...new Set(group.flatMap(({ nodes }) => nodes))].sort().slice(0, limits.rosterPeers),
	}));
	return merged.length > limits.incidents ? fairShare(merged, (all) => all.slice(0, limits.incidents)) : merged;
}

/**
 * Shortens a list with `cut`, which keeps a prefix. The codes and the miners take turns, so that a flood hides no other fault.
 * The first incident of each code counts those that are left out.
 */
export function fairShare(incidents: readonly Incident[], cut: (all: Incident[]) => readonly Incident[]): Incident[] {
	const byCode = Map.groupBy(incidents, ({ code }) => code);
	const byMiner = [...byCode.values()].flatMap((all) => inTurns(all, ({ miners }) => miners?.join()));
	const kept = new Set(cut(inTurns(byMiner, ({ code }) => code)));
	return incidents.flatMap((incident) => {
		if (!kept.has(incident)) return [];
		const all = byCode.get(incident.code) ?? [];
		const lost = incident === all[0] ? all.filter((one) => !kept.has(one)) : [];
		const omitted = lost.reduce((sum, one) => sum + 1 + (one.omitted ?? 0), incident.omitted ?? 0);
		return lost.length === 0 ? incident : { ...incident, omitted };
	});
}

/** One line that says what is wrong and where. */
export function headline({ summary, subject, scope, nodes }: Incident): string {
	return `${summary}: ${subject}${scope === 'node' && nodes[0] !== subject ? ` on ${nodes[0]}` : ''}`;
}

/** The longest prefix that fits one extension statement. JSON is longer than CBOR, which leaves room for a header. */
export function fitStatement<T>(entries: readonly T[]): T[] {
	let bytes = 0;
	return entries.filter((entry) => {
		bytes += Buffer.byteLength(JSON.stringify(entry));
		return bytes <= limits.extensionBytes;
	});
}
