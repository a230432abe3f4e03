/**
 * Presents the incidents that share a notification: a fault, its consequences, and the faults that began with it.
 *
 * Invariant: a group is critical if any of its incidents is, and it is headed by the most harmful of its like faults.
 *
 * Example: b and c crash, and d is drained. Only c has sectors. The title names b and c, and the fix is that of c with
 * "Do the same for b." d is a separate fault, which is shown with its own text and fix.
 */

import { DRAINED_TITLE, TEXTS } from '../../../domain/monitoring/alarm-texts.ts';
import type { Code, Severity } from '../../../domain/monitoring/alarms.ts';
import { joinFixes } from '../../../text/fix.ts';
import { compareNames, countOf } from '../../../text/format.ts';
import { minersText } from '../../../text/lists.ts';
import { outlastsCause } from './faults.ts';
import { byPriority, groupIdOf, headline, type Incident } from './incident.ts';

/** A message must fit into a chat, so it only counts any further separate faults. */
const SEPARATE_FAULTS_SHOWN = 4;

/** Ranks a fault without a known time left. */
const NO_LIMIT = 2 ** 30;

export interface Group {
	readonly cause: Incident;
	/** All its other incidents. */
	readonly consequences: readonly Incident[];
}

/** The most pressing group comes first. An incident whose group's head is not listed forms its own. */
export function groupsOf(incidents: readonly Incident[]): Group[] {
	const ids = new Set(incidents.map(({ id }) => id));
	const byHead = Map.groupBy(incidents, (one) => (ids.has(groupIdOf(one)) ? groupIdOf(one) : one.id));
	return incidents
		.filter(({ id }) => byHead.has(id))
		.map((head) => groupOf(head, byHead.get(head.id) ?? []))
		.sort((a, b) => byPriority({ ...a.cause, severity: severityOf(a) }, { ...b.cause, severity: severityOf(b) }));
}

/** The group of these incidents. Its cause is the most harmful of those with the code of `head`. */
export function groupOf(head: Incident, all: readonly Incident[]): Group {
	const [cause] = alikeIn({ cause: head, consequences: all.filter((one) => one !== head) });
	return { cause, consequences: all.filter((one) => one !== cause) };
}

export function severityOf({ cause, consequences }: Group): Severity {
	return [cause, ...consequences].some(({ severity }) => severity === 'critical') ? 'critical' : 'warning';
}

/** A fault that is critical, or has a critical consequence, comes first. Among those, the least time left decides. */
function byHarm(consequences: readonly Incident[]): (a: Incident, b: Incident) => number {
	const costly = new Set(
		consequences.filter(({ severity }) => severity === 'critical').map(({ causedBy }) => causedBy),
	);
	const rankOf = ({ id, severity, epochsLeft = NO_LIMIT }: Incident): number =>
		severity === 'critical' || costly.has(id) ? epochsLeft : NO_LIMIT + 1;
	return (a, b) => rankOf(a) - rankOf(b);
}

/** The cause, and the other incidents with its code. The most harmful comes first. */
export function alikeIn({ cause, consequences }: Group): readonly [Incident, ...Incident[]] {
	const alike: [Incident, ...Incident[]] = [cause, ...consequences.filter(({ code }) => code === cause.code)];
	return alike.sort(byHarm(consequences));
}

/** True if one title can name both. A member that was drained must not be counted among those that have crashed. */
export function sharesTitle(lead: Incident, other: Incident): boolean {
	const isSameEvent = other.code === lead.code && (lead.code !== 'member-down' || other.summary === lead.summary);
	return isSameEvent && pluralTitleOf(lead) !== undefined;
}

/** The faults that the group's title and fix do not describe, most harmful first. Each is shown with its own text. */
export function separateFaults({ cause, consequences }: Group): Incident[] {
	const isSeparate = (one: Incident): boolean => {
		if (outlastsCause(one) || sharesTitle(cause, one)) return false;
		if (one.code !== cause.code) return one.groupedWith !== undefined && one.causedBy === undefined;
		return one.code === 'member-down' || (one.fleetFix ?? one.fix) !== (cause.fleetFix ?? cause.fix);
	};
	return consequences.filter(isSeparate).sort(byHarm(consequences)).slice(0, SEPARATE_FAULTS_SHOWN);
}

/** One fix for the cause and for the incidents with its code, apart from those that are shown separately. */
export function fixOf(group: Group, separate: readonly Incident[] = separateFaults(group)): string {
	const { code, fix, fleetFix = fix } = group.cause;
	const others = group.consequences.filter((one) => one.code === code && !separate.includes(one));
	if (others.every((one) => one.fix === fix)) return fix;
	if (others.every((one) => one.fleetFix === fleetFix)) return fleetFix;
	const names = others.map(({ subject }) => subject);
	if (code === 'member-down') return joinFixes(fix, `Do the same for ${names.sort(compareNames).join(', ')}.`);
	const similar = countOf(others.length, 'similar alarm');
	// Not "do the same": a fix may give an order for all machines, which must not be repeated for each.
	return joinFixes(fix, `Afterwards, check ${similar} with \`poster-node alerts show --all\`, which prints each fix.`);
}

/** Only some codes have a title for several incidents. A member with a later release can report an unknown code. */
export function pluralTitleOf({ code, summary }: Incident): ((count: number) => string) | undefined {
	if (summary === DRAINED_TITLE) return (count) => `${count} members were drained`;
	return Object.hasOwn(TEXTS, code) ? TEXTS[code as Code].many : undefined;
}

/**
 * The incident that stands for the group in a message. That is its cause, unless several incidents have the cause's
 * code, as when three members are down. The result is then a copy with one title and one fix for them all.
 */
export function leadOf(group: Group): Incident {
	const { cause } = group;
	const alike = [cause, ...group.consequences.filter((one) => sharesTitle(cause, one))];
	const pluralTitle = pluralTitleOf(cause);
	if (alike.length === 1 || pluralTitle === undefined) return cause;
	const miners = [...new Set(alike.flatMap((one) => one.miners ?? []))].sort(compareNames);
	const names = alike.flatMap(({ node }) => node ?? []).sort(compareNames);
	const sites = [...new Set(alike.flatMap(({ site }) => site ?? []))];
	// `ownSite` is set if the reporter reaches no member of the other site.
	const isSplit = alike.every(({ ownSite }) => ownSite !== undefined);
	const atSite = sites.length === 1 ? ` at the site ${sites[0]}` : '';
	const event = isSplit
		? `The site ${cause.ownSite} cannot reach ${sites.join(' and ')}, so the mesh is split or a site is down`
		: pluralTitle(alike.length) + atSite;
	const title = `${event}: ${names.length > 0 ? names.join(', ') : minersText(miners)}`;
	return { ...cause, title, fix: fixOf(group), ...(miners.length > 0 && { miners }) };
}

/** The headline of `cause`, which also names the like faults of its group that are among `all`. */
export function groupHeadline(cause: Incident, all: readonly Incident[]): string {
	const consequences = all.filter((one) => one.id !== cause.id && groupIdOf(one) === groupIdOf(cause));
	return headline(leadOf({ cause, consequences }));
}

/** The sectors that are at risk or faulty. The sum stays the same while the first kind turns into the second. */
export function sectorsOf(incidents: readonly Incident[]): number {
	return incidents
		.filter(({ code }) => code === 'sectors-at-risk' || code === 'sectors-faulty')
		.reduce((sum, { count = 0 }) => sum + count, 0);
}
