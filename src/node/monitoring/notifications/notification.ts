/**
 * Defines what a receiver is told about one fault, and writes its text.
 *
 * A message covers a group of incidents. The lead gives the headline, and the others are its consequences. Its fix has
 * up to two parts. The repair removes the fault. The rescue is a command that lets the mesh send a proof which the miner
 * software will miss (verdict/rescue.ts). An ack is the operator's acknowledgement, which stops the reminders.
 *
 * Just before a message is sent, `withVerdicts` adds the current power and time left. `notificationText` then writes it
 * for a chat, and `bodyLines` for a receiver with separate fields. The other functions each write one kind of line.
 *
 * Invariant: a message says what happened, what is at stake and what to do, and only then explains. A step that gives
 * something up comes last, with the ack. The reader may have just been woken, and runs the first command that they see.
 *
 * Example:
 *
 *     [critical] A storage path is slow: /mnt/1 on disks    the headline
 *     f01000 is at risk: 1 TiB of power, 30 min left.       `stakeLines`
 *     Fix: …
 *     Details: …                                            `detailLines`
 *     `poster-node alerts ack …` stops the reminders, …     `ackLines`
 */

import { limits } from '../../../domain/limits.ts';
import { ACCEPT_LOSS } from '../../../domain/monitoring/alarm-texts.ts';
import { joinFixes, splitFix } from '../../../text/fix.ts';
import { coarseDuration, compareNames, countOf, powerText } from '../../../text/format.ts';
import { minersText } from '../../../text/lists.ts';
import { withSudo, withSudoIn } from '../../../text/sudo.ts';
import { isEvent, isFaulty, membersAtFault, minersOf, outlastsCause, stoppedRoles } from '../alarms/faults.ts';
import { fixOf, pluralTitleOf, sectorsOf, separateFaults, sharesTitle } from '../alarms/group.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import {
	FALLBACK_TEXTS,
	isAboutPastLoss,
	jointRescueAdvice,
	STANDBY_TEXT,
	shownState,
	type Verdict,
} from '../verdict/api.ts';
import type { Judgment } from '../verdict/judge.ts';
import { REMINDER_ID } from './loss-reminder.ts';

/** Up to this many consequences get a line each. If there are more, each alarm code gets one line. */
const ALERT_CONSEQUENCES = 8;
/** A resolve concerns one alarm, but is easily read as the end of all trouble. */
const NO_ALL_CLEAR = '`poster-node status` shows whether other alarms or faulty sectors remain.';
export const FIX_LABEL = 'Fix:';
/** Follows the rescue. A message starts a new line here, so that the rescue's command stands alone. */
const AFTER_RESCUE = 'After that, or if it fails, repair the cause:';

export interface Notification {
	readonly status: 'firing' | 'resolved';
	/** The lead, with the severity of the whole message. */
	readonly incident: Incident;
	/** The lead's own id. `incident` keeps the id of the first lead, by which the receiver knows the notification. */
	readonly leadId?: string | undefined;
	/** The other incidents of the message. In a resolve, those that are still open. */
	readonly consequences?: readonly Incident[];
	/** The ids of those that are faults of their own, and are shown with their fix. `withVerdicts` adds them. */
	readonly separate?: readonly string[];
	/** Why it is sent again. */
	readonly why?: 'changed' | 'grown' | 'reminder' | undefined;
	/** The number of affected sectors when it last grew, and how often it has grown. */
	readonly grownTo?: number | undefined;
	readonly updates?: number | undefined;
	/** The receiver already holds it as firing, at this severity. */
	readonly isRepeat?: boolean;
	/** Set only if the lead is a loss: the fault behind it, such as the dead prover behind a missed deadline. */
	readonly cause?: Incident | undefined;
	/** The verdicts of the affected miners. `withVerdicts` adds them just before the message is sent. */
	readonly verdicts?: readonly Verdict[];
	/** Set by `forService`, for the commands that the text adds. */
	readonly needsSudo?: boolean;
}

/** The operator of the packaged service needs `sudo` for each command. */
export function forService(notification: Notification): Notification {
	return { ...withSudoIn(notification), needsSudo: true };
}

function forReader({ needsSudo }: Notification, text: string): string {
	return needsSudo ? withSudo(text) : text;
}

/**
 * Adds the verdicts of the affected miners, the power and the time left of this fault, and one fix for the whole group.
 */
export function withVerdicts(notification: Notification, { verdicts: all, stakesOf }: Judgment): Notification {
	const { status, incident: lead, cause, consequences = [] } = notification;
	if (status === 'resolved') return notification;
	const group = incidentsIn(notification);
	const hasAnyInGroup = (ids: readonly string[]): boolean => group.some(({ id }) => ids.includes(id));
	// A verdict lists incidents by id: `causes` put its miner at risk, and `warnings` are the miner's others.
	const affected = all.filter(({ causes, warnings }) => hasAnyInGroup([...causes, ...warnings]));
	// A miner may have other faults too. The message must give the power and the time left of this one alone.
	const verdicts = affected.map((one) => ({ ...one, ...stakesOf(one.miner, cause ? [cause, ...group] : group) }));
	const endangered = verdicts.filter(({ causes }) => hasAnyInGroup(causes));
	const figures = figuresOf(lead, group, endangered);
	const fix = withRescue(repairOf(lead, consequences), endangered);
	const separate = separateFaults({ cause: lead, consequences }).map(({ id }) => id);
	return { ...notification, incident: { ...lead, ...figures, fix }, separate, verdicts };
}

/** The lead and its consequences, each under the id by which the verdicts know it. */
function incidentsIn({ incident, leadId = incident.id, consequences = [] }: Notification): Incident[] {
	return [{ ...incident, id: leadId }, ...consequences];
}

/**
 * True if the lead has been rewritten to stand for all incidents of its code, as when three members are down. It then
 * has one title and one fix for them all (`leadOf` in alarms/group.ts). A lead that has replaced an earlier one
 * also has a title (`headingOf` in draft.ts). If its code has no plural, as for three dead disks, that names only itself.
 */
function standsForGroup(lead: Incident): boolean {
	return lead.id === REMINDER_ID || (lead.title !== undefined && pluralTitleOf(lead) !== undefined);
}

function repairOf(lead: Incident, consequences: readonly Incident[]): string {
	const repair = standsForGroup(lead) ? lead.fix : fixOf({ cause: lead, consequences });
	// The operator has already acknowledged this, so the fix must not advise an ack.
	const isAcked = lead.silenced?.kind === 'ack';
	return isAcked ? repair.replace(` ${ACCEPT_LOSS}`, '') : repair;
}

/**
 * The power and the time left of a message. The power is what its misses have cost, or else what its miners have at
 * risk, or else the largest figure of its incidents.
 */
function figuresOf(
	lead: Incident,
	group: readonly Incident[],
	endangered: readonly Verdict[],
): Pick<Incident, 'powerBytes' | 'epochsLeft'> {
	const powersOf = (from: readonly (Verdict | Incident)[]): number[] => from.map((one) => one.powerBytes ?? 0);
	const totalOf = (from: readonly (Verdict | Incident)[]): number => powersOf(from).reduce((a, b) => a + b, 0);
	const losses = isEvent(lead) ? group.filter(({ code }) => code === lead.code) : [];
	const powerBytes = totalOf(losses) || totalOf(endangered) || Math.max(0, ...powersOf(group));
	const timeSources = endangered.length > 0 ? endangered : group;
	const epochsLeft = Math.min(...timeSources.map((one) => one.epochsLeft ?? Infinity));
	return { ...(powerBytes > 0 && { powerBytes }), ...(epochsLeft < Infinity && { epochsLeft }) };
}

/** In an open deadline the rescue comes first, because the search for the cause may take too long. */
function withRescue(repair: string, verdicts: readonly Verdict[]): string {
	const advice = jointRescueAdvice(verdicts);
	if (advice === undefined) return repair;
	const isUrgent = verdicts.some(rescuesOpenDeadline);
	return isUrgent ? `${advice} ${AFTER_RESCUE} ${repair}` : joinFixes(repair, advice);
}

/** A rescue has a count of `proofs` only while the miner's open deadline still lacks some on chain. */
function rescuesOpenDeadline({ rescue }: Verdict): boolean {
	return rescue?.proofs !== undefined;
}

/** The whole message as plain text. */
export function notificationText(notification: Notification): string {
	return forReader(notification, plainText(notification));
}

function plainText(notification: Notification): string {
	const { status, incident, consequences = [] } = notification;
	if (status === 'resolved') {
		const stillOpen = consequenceLines('Still open', consequences);
		return [`[resolved] ${headline(incident)}`, ...stillOpen, NO_ALL_CLEAR].join('\n');
	}
	const fix = `${FIX_LABEL} ${incident.fix.replace(` ${AFTER_RESCUE}`, `\n${AFTER_RESCUE}`)}`;
	// A fix may end in a last resort, such as accepting the loss. Those move to the end of the message. The details can
	// have one too, because `consequenceText` includes the fix of a held proof.
	const lines = [fix, ...detailLines(notification)].map(splitFix);
	return [
		`[${incident.severity}] ${headline(incident)}`,
		...stakeLines(notification),
		...lines.map(({ repair }) => repair),
		...lines.flatMap(({ lastResort }) => lastResort || []),
		...ackLines(notification),
	].join('\n');
}

/** The description for a receiver that has separate fields for the headline and the fix. */
export function bodyLines(notification: Notification): string[] {
	const lines = [...stakeLines(notification), ...detailLines(notification), ...ackLines(notification)];
	return lines.map((line) => forReader(notification, line));
}

/** Says what is lost and why, and what can still be lost. */
function stakeLines(notification: Notification): string[] {
	const { incident, cause, verdicts = [] } = notification;
	const group = incidentsIn(notification);
	const losses = lossLines(incident, group);
	const causes = cause === undefined ? [] : [`Caused by: ${headline(cause)}`];
	// Next to a loss, "still safe" would read as a contradiction, so it is left out.
	const reportsLoss = losses.length > 0 || group.some(isFaulty);
	const shown = reportsLoss ? verdicts.filter(({ state }) => state !== 'safe') : verdicts;
	return [...losses, ...causes, ...verdictLines(shown, group), ...fallbackLines(verdicts), ...standbyLines(verdicts)];
}

function lossLines(lead: Incident, group: readonly Incident[]): string[] {
	// `withVerdicts` has added up the power of the listed misses. After hours without proofs, they may not be all.
	const atLeast = group.some(({ code, omitted }) => code === lead.code && omitted) ? 'at least ' : '';
	if (lead.code === 'deadline-missed' && lead.powerBytes)
		return [`This has cost ${atLeast}${powerText(lead.powerBytes)} of power until the sectors recover.`];
	// The daily reminder of lost power has a lead that sums up the other incidents, and would count their sectors twice.
	const faulty = group.filter((one) => isFaulty(one) && one.id !== REMINDER_ID);
	const sectors = sectorsOf(faulty);
	if (!isFaulty(lead) || sectors === 0) return [];
	const miners = faulty.map(({ subject }) => subject).sort(compareNames);
	const verb = miners.length === 1 ? 'has' : 'have';
	return [`${minersText(miners)} ${verb} lost the power of ${countOf(sectors, 'sector')} until a recovery is proven.`];
}

function detailLines(notification: Notification): string[] {
	const { incident, consequences = [], separate = [] } = notification;
	// Some faults stop a member's role without naming the member. Only their reporters show where to look.
	const needsReporters = stoppedRoles(incident) && membersAtFault(incident).length === 0;
	const faults = separate.flatMap((id) => consequences.filter((one) => one.id === id));
	const unnamed = unnamedIn(incident, consequences, faults).map((one) => withoutPlaceOf(incident, one));
	return [
		`Details: ${incident.detail}`,
		needsReporters ? `Reported by ${incident.nodes.join(', ')}.` : '',
		repeatLine(notification),
		silenceLine(notification),
		...faults.flatMap((one) => [`Another fault: ${headline(one)}. ${one.detail}`, `Its fix: ${one.fix}`]),
		...omittedLines([incident, ...consequences]),
		...consequenceLines('Also', unnamed),
	].filter((line) => line !== '');
}

/** The headline already names the node and the path of `lead`, so a consequence in the same place need not. */
function withoutPlaceOf(lead: Incident, consequence: Incident): Incident {
	const place = ` ${lead.node}:${lead.path}`;
	const isNamed = lead.subject === lead.path && consequence.subject.endsWith(place);
	return isNamed ? { ...consequence, subject: consequence.subject.slice(0, -place.length) } : consequence;
}

function repeatLine({ why, grownTo }: Notification): string {
	if (why === 'grown') return `This has grown${grownTo === undefined ? '' : ` to ${countOf(grownTo, 'sector')}`}.`;
	return why === 'reminder' ? 'This is still open.' : '';
}

/** No ack or mute holds back the page about lost power. That page says so, and names the fault that was silenced. */
function silenceLine({ status, incident, cause, consequences = [] }: Notification): string {
	const pagesLostPower = status === 'firing' && isFaulty(incident) && incident.severity === 'critical';
	if (pagesLostPower) {
		const silencedIncidents = [cause, ...consequences, incident].filter((one) => one?.silenced);
		const rootCause = silencedIncidents.find((one) => one?.causedBy === undefined);
		const fault = rootCause ?? silencedIncidents[0];
		if (fault?.silenced === undefined) return '';
		return `Power was lost, so this is sent despite your ${fault.silenced.kind} of "${headline(fault)}".`;
	}
	const { silenced } = incident;
	if (!silenced) return '';
	return `Not repaired, but ${silenced.kind === 'ack' ? 'acknowledged' : 'muted'}.`;
}

/** Empty unless an ack would stop later messages. */
function ackLines({ incident, why }: Notification): string[] {
	const { id, silenced, severity, endangers } = incident;
	const threatensPower = Boolean(endangers?.length) && !outlastsCause(incident);
	const willRepeat = severity === 'critical' && threatensPower && !silenced;
	if (!willRepeat && why !== 'reminder') return [];
	const ack = `poster-node alerts ack ${id.slice(0, limits.incidentIdChars)}`;
	const warning = willRepeat ? ' You may get no further page before the loss.' : '';
	return [`\`${ack}\` stops the reminders, and repairs nothing.${warning}`];
}

/**
 * The consequences that need a line of their own. The `separate` faults are shown in full, and the title of several
 * members that are down already names each. The title of several losses lacks their deadlines, so those keep their lines.
 */
export function unnamedIn(
	lead: Incident,
	consequences: readonly Incident[],
	separate: readonly Incident[],
): Incident[] {
	const titleNamesAll = standsForGroup(lead) && !outlastsCause(lead);
	return consequences.filter((one) => !separate.includes(one) && !(titleNamesAll && sharesTitle(lead, one)));
}

function consequenceLines(label: string, consequences: readonly Incident[]): string[] {
	return consequenceGroups(consequences).map((group) => `${label}: ${consequenceText(group)}`);
}

/** The consequences for each line: one by one if they are few, and otherwise by code. */
export function consequenceGroups(consequences: readonly Incident[]): Incident[][] {
	if (consequences.length <= ALERT_CONSEQUENCES) return consequences.map((one) => [one]);
	return [...Map.groupBy(consequences, ({ code }) => code).values()];
}

/** Describes incidents of one code. A held proof has a time limit and a command of its own, so it is shown in full. */
export function consequenceText(incidents: readonly Incident[]): string {
	const [first, ...others] = incidents as [Incident, ...Incident[]];
	const miners = [...new Set(incidents.flatMap((one) => minersOf(one) ?? []))].sort(compareNames);
	const isByMiner = miners.length > 1 && others.length > 0 && incidents.every((one) => one.miners?.length === 1);
	const more = others.length > 0 ? `, and ${others.length} more` : '';
	const head = isByMiner ? `${first.summary}: ${minersText(miners)}` : headline(first) + more;
	if (first.code === 'proof-held')
		return `${head}. ${first.detail} ${fixOf({ cause: first, consequences: others }, [])}`;
	const sectors = sectorsOf(incidents);
	return head + (sectors > 0 ? ` (${countOf(sectors, 'sector')})` : '');
}

/** Says which alarms exceed the limits of the lists. */
export function omittedLines(incidents: readonly Incident[]): string[] {
	const counts = [...Map.groupBy(incidents, ({ code }) => code)].flatMap(([code, all]) => {
		const count = all.reduce((sum, { omitted = 0 }) => sum + omitted, 0);
		return count > 0 ? `${count} more ${code}` : [];
	});
	return counts.length === 0 ? [] : [`Too many alarms to list: at least ${counts.join(', ')}.`];
}

/** Says for which miners the miner software falls back to its own prover. */
function fallbackLines(verdicts: readonly Verdict[]): string[] {
	return [...Map.groupBy(verdicts, ({ fallback }) => fallback)].flatMap(([fallback, group]) =>
		fallback === undefined ? [] : `${minersText(group.map(({ miner }) => miner))}: ${FALLBACK_TEXTS[fallback]}`,
	);
}

/** Says for which miners the mesh, in standby mode, sends the proofs that the miner software misses. */
function standbyLines(verdicts: readonly Verdict[]): string[] {
	const miners = verdicts
		.filter(({ state, standbyCovers }) => standbyCovers && state !== 'safe')
		.map(({ miner }) => miner);
	return miners.length === 0 ? [] : [`${minersText(miners)}: ${STANDBY_TEXT}`];
}

/** One line for each verdict state, with all miners that are in it. Those at risk come first. */
function verdictLines(verdicts: readonly Verdict[], incidents: readonly Incident[]): string[] {
	const worstFirst = verdicts.toSorted((a, b) => Number(b.state === 'at-risk') - Number(a.state === 'at-risk'));
	return [...Map.groupBy(worstFirst, shownState)].map(([state, group]) => {
		const miners = minersText(group.map(({ miner }) => miner));
		const subject = `${miners} ${group.length === 1 ? 'is' : 'are'}`;
		if (state === 'ready') return `The mesh can still serve the requests of ${miners}.`;
		if (state === 'safe') return `The power of ${miners} is still safe.`;
		const figures = figuresText(group);
		if (state !== 'at-risk') return `It is unknown whether ${subject} safe${figures}.`;
		const isCauseListed = group.some(({ causes }) => incidents.some(({ id }) => causes.includes(id)));
		return `${subject} at risk${isCauseListed ? '' : ' because of another alarm'}${figures}.`;
	});
}

/** Such as ": 1 TiB of power, 30 min left". It is empty if neither figure is known. */
function figuresText(group: readonly Verdict[]): string {
	const powerBytes = group.reduce((sum, one) => sum + (one.powerBytes ?? 0), 0);
	const leftMs = Math.min(...group.flatMap((one) => one.leftMs ?? []));
	const purpose = group.every(isAboutPastLoss) ? ' to declare a recovery' : '';
	const figures: string[] = [];
	if (powerBytes !== 0) figures.push(`${powerText(powerBytes)} of power`);
	if (leftMs !== Infinity) figures.push(leftMs > 0 ? `${coarseDuration(leftMs)} left${purpose}` : 'repair it now');
	return figures.length === 0 ? '' : `: ${figures.join(', ')}`;
}
