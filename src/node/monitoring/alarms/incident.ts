/**
 * Defines the incident: one problem, however many nodes and partitions raise an alarm for it.
 *
 * Invariant: a merged list has each id once, and at most `limits.incidents` entries. If it must be cut, a flood of one
 * alarm code does not push out the others.
 *
 * Example: a reports an incident as a warning, and b reports the same id as critical. The merged incident has the
 * severity and the texts of b, and `nodes: ['a', 'b']`.
 */
import { z } from 'zod';
import { inTurns } from '../../../domain/collections/turns.ts';
import { limits } from '../../../domain/limits.ts';
import { rowOf } from '../../../domain/monitoring/alarms.ts';
import type { Component } from '../../../domain/monitoring/path.ts';
import { fixText, shownText as text, wallMs } from '../../base/messaging/bounds.ts';
import { withPlace } from './earlier-releases.ts';

/** An incident carries its own texts, so that a node can show the alarms of a later release. */
export const incidentFields = z.object({
	/** The same on every node. */
	id: z.hex().length(16),
	code: text,
	/** What it is about, such as a member's name, a path or "f01000 deadline 7". */
	subject: text,
	/** The part of the proving path that it concerns. Null if no proof depends on it. */
	component: text.nullish(),
	severity: z.enum(['critical', 'warning']),
	/** The severity that it was raised with. Set only if the verdict has changed that, or it has become a known loss. */
	raisedSeverity: z.enum(['critical', 'warning']).optional(),
	/** `node`: each reporter has an incident of its own. `mesh`: all reporters share one. */
	scope: z.enum(['node', 'mesh']),
	/** The names of the members that report it. */
	nodes: z.array(text).max(limits.rosterPeers),
	summary: text,
	/** The headline of its notification, if that covers several incidents of this code. */
	title: text.optional(),
	detail: text,
	fix: fixText,
	/** The same fix for all miners, if it names one in a command that accepts several. */
	fleetFix: fixText.optional(),
	/** When it began, as far as its reporter knows. */
	sinceWallMs: wallMs,
	/** The addresses of the affected miners. If absent, every miner that the incident's nodes serve. */
	miners: z.array(text).max(limits.rosterMiners).optional(),
	/** The name of the member at fault, if it is known. It may differ from those that report. */
	node: text.optional(),
	/** That member's site. `ownSite` is the reporter's, if it reaches no member of the other site. */
	site: text.optional(),
	ownSite: text.optional(),
	path: text.optional(),
	/** The member whose machine has the failed path or server. The verdict sets it while a member is down. */
	servedBy: text.optional(),
	/** The code of the error behind it. */
	error: text.optional(),
	/** The index of the first deadline that it affects. */
	deadline: z.number().optional(),
	/** For sectors in one place: all deadlines that have some of them. */
	deadlines: z.array(z.number()).max(limits.queryItems).optional(),
	/** Set if it concerns the declaration of that deadline's recovery, which must land before the fault cutoff. */
	isRecovery: z.boolean().optional(),
	/** The size of the problem, such as a number of sectors. */
	count: z.number().optional(),
	/** The part of a count of faulty sectors that is declared recovered. */
	recovering: z.number().optional(),
	/** How often it has ended and soon begun again. Each node counts for itself. */
	returns: z.number().optional(),
	/** Set while a flapping fault is absent, and is listed only because it may return (recurrence.ts). */
	isPaused: z.boolean().optional(),
	/** Incidents of one code that share this number are one event. */
	outage: z.number().optional(),
	/** Raw power. */
	powerBytes: z.number().optional(),
	/** The time left for a repair. The verdict replaces the reporter's figure with its own, if it has one. */
	epochsLeft: z.number().optional(),
	/** The number of further incidents with this code that a limit keeps out of the list. */
	omitted: z.number().optional(),
	/** The miners whose verdict it may put at risk. Absent until a verdict has considered it. */
	endangers: z.array(text).max(limits.rosterMiners).optional(),
	/** The miners for which it costs whole proofs, and not only the sectors that cannot be read. The verdict sets it. */
	stops: z.array(text).max(limits.rosterMiners).optional(),
	/** The miners whose provers it takes away or hinders, even if that costs no power. The verdict sets it. */
	slows: z.array(text).max(limits.rosterMiners).optional(),
	/** Set if it concerns only miners without live sectors. It is listed, but not notified. */
	hasNoStake: z.boolean().optional(),
	/** Set if an ordinary restart of the miner software raises the same alarm. */
	graceEpochs: z.number().optional(),
	/** Set while it may be a restart, and time allows its notification to wait. */
	isInGrace: z.boolean().optional(),
	/** The id of the incident that explains this one. Each node works it out for itself. */
	causedBy: z.hex().length(16).optional(),
	/** The id of an incident that does not explain this one, but began with it and heads their shared notification. */
	groupedWith: z.hex().length(16).optional(),
	/** Set while an ack or a mute keeps the incident from being notified. */
	silenced: z.object({ kind: z.enum(['ack', 'mute']), untilWallMs: wallMs }).optional(),
});

export type Incident = Omit<z.infer<typeof incidentFields>, 'component'> & { component: Component | null };

export const incidentSchema: z.ZodType<Incident> = z.codec(incidentFields, z.custom<Incident>(), {
	decode: (fields) => ({ ...fields, ...withPlace(fields) }),
	encode: (incident) => incident,
});

/**
 * Sorts the most pressing first: unsilenced before silenced, then critical before warning, then faults before losses.
 */
export function byPriority(a: Incident, b: Incident): number {
	const isSilenced = (one: Incident): boolean => Boolean(one.silenced);
	const isWarning = (one: Incident): boolean => one.severity === 'warning';
	const isPastLoss = (one: Incident): boolean => ['event', 'recovery'].includes(rowOf(one)?.ends ?? '');
	const lastIf = (holds: (one: Incident) => boolean): number => Number(holds(a)) - Number(holds(b));
	return lastIf(isSilenced) || lastIf(isWarning) || lastIf(isPastLoss);
}

/** Merges the reports of several nodes. They are sorted by priority and then by age, and the first of each id wins. */
export function mergeIncidents(reports: readonly Incident[]): Incident[] {
	const sorted = reports.toSorted((a, b) => byPriority(a, b) || a.sinceWallMs - b.sinceWallMs);
	const merged = [...Map.groupBy(sorted, ({ id }) => id).values()].map((group) => ({
		...(group[0] as Incident),
		nodes: [...new Set(group.flatMap(({ nodes }) => nodes))].sort().slice(0, limits.rosterPeers),
	}));
	return merged.length > limits.incidents ? truncateFairly(merged, (all) => all.slice(0, limits.incidents)) : merged;
}

/**
 * Shortens a list with `cut`, which keeps a prefix. The codes and the miners take turns, so that a flood hides no other
 * fault. The incidents that count sectors come right after the first turn, because the verdicts add them up. The first
 * incident of each code counts those that are left out.
 */
export function truncateFairly(
	incidents: readonly Incident[],
	cut: (all: Incident[]) => readonly Incident[],
): Incident[] {
	const byCode = Map.groupBy(incidents, ({ code }) => code);
	const byMiner = [...byCode.values()].flatMap((all) => inTurns(all, ({ miners }) => miners?.join()));
	const turns = inTurns(byMiner, ({ code }) => code);
	const counting = turns.filter(({ component }) => component === 'sectors' || component === 'power');
	const kept = new Set(cut([...new Set([...turns.slice(0, byCode.size), ...counting, ...turns])]));
	return incidents.flatMap((incident) => {
		if (!kept.has(incident)) return [];
		const sameCode = byCode.get(incident.code) ?? [];
		if (incident !== sameCode[0]) return incident;
		const dropped = sameCode.filter((one) => !kept.has(one));
		// A dropped incident may itself stand for others that an earlier cut has left out.
		const omitted = dropped.reduce((sum, one) => sum + 1 + (one.omitted ?? 0), incident.omitted ?? 0);
		return dropped.length === 0 ? incident : { ...incident, omitted };
	});
}

/** The id of the incident that heads the group of this one. That may be its own. */
export function groupIdOf({ id, causedBy, groupedWith }: Incident): string {
	return groupedWith ?? causedBy ?? id;
}

export function isNotifiable({ hasNoStake }: Incident): boolean {
	return !hasNoStake;
}

/** One line that says what is wrong and where. */
export function headline({ code, title, summary, subject, scope, nodes }: Incident): string {
	const isLink = code === 'storage-unreachable' || code === 'member-unreachable';
	if (isLink) return title ?? `${summary}: from ${nodes[0]} to ${subject}`;
	const needsReporter = scope === 'node' && nodes[0] !== subject;
	return title ?? `${summary}: ${subject}${needsReporter ? ` on ${nodes[0]}` : ''}`;
}
