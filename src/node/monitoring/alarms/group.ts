/**
 * Presents a cause and its consequences as one fault, with one severity, one headline and one fix.
 *
 * Invariant: a group is critical if any of its incidents is.
 *
 * Example: the members b and c go down together, and 8 sectors become unreadable. The group's cause is the
 * `member-down` of b. That of c is "alike", so the title names both members, and the fix adds "Do the same for c."
 */

import { TEXTS } from '../../../domain/alarm-texts.ts';
import type { Code, Severity } from '../../../domain/alarms.ts';
import { joinFixes } from '../../../text/fix.ts';
import { compareNames, countOf } from '../../../text/format.ts';
import { minersText } from '../../../text/lists.ts';
import { byPriority, headline, type Incident } from './incident.ts';

export interface Group {
	readonly cause: Incident;
	readonly consequences: readonly Incident[];
}

/**
 * Groups the incidents by cause, the most pressing group first. An incident whose cause is not listed forms its own.
 */
export function groupsOf(incidents: readonly Incident[]): Group[] {
	const ids = new Set(incidents.map(({ id }) => id));
	const byCause = Map.groupBy(incidents, ({ causedBy }) => (ids.has(causedBy ?? '') ? causedBy : undefined));
	return (byCause.get(undefined) ?? [])
		.map((cause) => ({ cause, consequences: byCause.get(cause.id) ?? [] }))
		.sort((a, b) => byPriority({ ...a.cause, severity: severityOf(a) }, { ...b.cause, severity: severityOf(b) }));
}

export function severityOf({ cause, consequences }: Group): Severity {
	return [cause, ...consequences].some(({ severity }) => severity === 'critical') ? 'critical' : 'warning';
}

/** The cause, and the consequences that have the same code and so need the same repair. Critical ones come first. */
export function alikeIn({ cause, consequences }: Group): readonly [Incident, ...Incident[]] {
	const alike: [Incident, ...Incident[]] = [cause, ...consequences.filter(({ code }) => code === cause.code)];
	// The verdict gives the cause the severity of its whole group, so sort by the severity that each was raised with.
	const ownSeverity = ({ severity, raisedSeverity = severity }: Incident): Severity => raisedSeverity;
	return alike.sort((a, b) => ownSeverity(a).localeCompare(ownSeverity(b)));
}

/** Of the incidents with the code of `lead`, the critical one with the least time left. In a tie, `lead` stays. */
export function mostUrgent(lead: Incident, all: readonly Incident[]): Incident {
	const epochsLeftOf = ({ severity, epochsLeft = Infinity }: Incident): number =>
		severity === 'critical' ? epochsLeft : Infinity;
	const sameCode = all.filter(({ code }) => code === lead.code);
	return sameCode.reduce((best, one) => (epochsLeftOf(one) < epochsLeftOf(best) ? one : best), lead);
}

/** One fix for the cause and for the consequences with its code. */
export function fixOf(group: Group): string {
	const [{ code, fix, fleetFix = fix }, ...others] = alikeIn(group);
	if (others.every((one) => one.fix === fix)) return fix;
	if (others.every((one) => one.fleetFix === fleetFix)) return fleetFix;
	const names = others.map(({ subject }) => subject);
	if (code === 'member-down') return joinFixes(fix, `Do the same for ${names.sort(compareNames).join(', ')}.`);
	const similar = countOf(others.length, 'similar alarm');
	// Not "do the same": a fix may give an order for all machines, which must not be repeated for each.
	return joinFixes(fix, `Afterwards, check ${similar} with \`poster-node alerts show --all\`, which prints each fix.`);
}

/** Only some codes have a title for several incidents. A member with a later release can report an unknown code. */
export function pluralTitleOf({ code }: Incident): ((count: number) => string) | undefined {
	return Object.hasOwn(TEXTS, code) ? TEXTS[code as Code].many : undefined;
}

/**
 * The incident that stands for the group in a message. That is its cause, unless several incidents have the cause's
 * code, as when three members are down. The result is then a copy with one title and one fix for them all.
 */
export function leadOf(group: Group): Incident {
	const { cause } = group;
	const alike = alikeIn(group);
	if (alike.length === 1) return cause;
	const pluralTitle = pluralTitleOf(cause);
	if (pluralTitle === undefined) return cause;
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
	return { ...cause, title, detail: alike[0].detail, fix: fixOf(group), ...(miners.length > 0 && { miners }) };
}

/** The headline of the group that `cause` leads among `all`. */
export function groupHeadline(cause: Incident, all: readonly Incident[]): string {
	return headline(leadOf({ cause, consequences: all.filter(({ causedBy }) => causedBy === cause.id) }));
}

/** The sectors that are at risk or faulty. The sum stays the same while the first kind turns into the second. */
export function sectorsOf(incidents: readonly Incident[]): number {
	return incidents
		.filter(({ code }) => code === 'sectors-at-risk' || code === 'sectors-faulty')
		.reduce((sum, { count = 0 }) => sum + count, 0);
}
