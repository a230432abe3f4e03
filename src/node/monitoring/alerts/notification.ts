/** What a receiver is told about one fault, and its text. */
import { limits } from '../../../domain/limits.ts';
import { coarseDuration, countOf, powerText } from '../../../domain/text.ts';
import { membersAtFault, stoppedRoles } from './faults.ts';
import { sectorsOf } from './group.ts';
import { headline, type Incident } from './incident.ts';
import type { MinerVerdict } from './verdicts.ts';

export interface Notification {
	readonly status: 'firing' | 'resolved';
	/** The cause, with the severity of its worst consequence. */
	readonly incident: Incident;
	/** In a resolve, the consequences that are still open. */
	readonly consequences?: readonly Incident[];
	/** The number of affected sectors, if the fault is notified again because it has grown. */
	readonly grownTo?: number | undefined;
	/** The receiver already holds it as firing, at this severity. */
	readonly isRepeat?: boolean;
	/** The incident that explains a loss. */
	readonly cause?: Incident | undefined;
	readonly verdicts?: readonly MinerVerdict[];
}

/** Adds the verdicts of the affected miners. Their power and time left replace the incident's own. */
export function withVerdicts(notification: Notification, all: readonly MinerVerdict[]): Notification {
	const { status, incident, consequences = [] } = notification;
	if (status === 'resolved') return notification;
	const group = [incident, ...consequences];
	const isListed = (ids: readonly string[]): boolean => group.some(({ id }) => ids.includes(id));
	const verdicts = all.filter(({ causes, warnings }) => isListed([...causes, ...warnings]));
	const endangered = verdicts.filter(({ causes }) => isListed(causes));
	const known = (key: 'powerBytes' | 'epochsLeft', from: readonly (MinerVerdict | Incident)[]): number[] =>
		from.flatMap((one) => one[key] ?? []);
	const total = known('powerBytes', endangered).reduce((sum, bytes) => sum + bytes, 0);
	const powerBytes = total || Math.max(0, ...known('powerBytes', group));
	const epochsLeft = Math.min(...known('epochsLeft', endangered.length > 0 ? endangered : group));
	const figures = { ...(powerBytes > 0 && { powerBytes }), ...(epochsLeft < Infinity && { epochsLeft }) };
	return { ...notification, incident: { ...incident, ...figures }, verdicts };
}

export function notificationText(notification: Notification): string {
	const { status, incident, consequences = [] } = notification;
	if (status === 'resolved') {
		return [`[resolved] ${headline(incident)}`, ...consequenceLines('Still open', consequences)].join('\n');
	}
	return [`[${incident.severity}] ${headline(incident)}`, ...bodyLines(notification), `Fix: ${incident.fix}`].join(
		'\n',
	);
}

/** The lines between the headline and the fix. */
export function bodyLines({ incident, cause, consequences = [], grownTo, verdicts = [] }: Notification): string[] {
	const { detail, silenced } = incident;
	return [
		silenced ? `Not repaired, but ${silenced.kind === 'ack' ? 'acknowledged' : 'muted'}.` : '',
		grownTo === undefined ? '' : `This has grown to ${countOf(grownTo, 'sector')}.`,
		detail,
		// Such a fault names no member, and others may not have it.
		stoppedRoles(incident) && membersAtFault(incident).length === 0 ? `Reported by ${incident.nodes.join(', ')}.` : '',
		cause === undefined ? '' : `Caused by: ${headline(cause)}`,
		...verdicts.slice(0, limits.alertConsequences).map(verdictLine),
		...consequenceLines('Also', consequences),
	].filter((line) => line !== '');
}

function consequenceLines(label: string, consequences: readonly Incident[]): string[] {
	const more = consequences.length - limits.alertConsequences;
	const lines = consequences.slice(0, limits.alertConsequences).map((one) => `${label}: ${consequenceText(one)}`);
	return more > 0 ? [...lines, `${label}: ${more} more, which \`poster-node alerts\` lists.`] : lines;
}

/** A held proof has a time limit and a command of its own, so it is shown in full. */
export function consequenceText(incident: Incident): string {
	if (incident.code === 'proof-held') return `${headline(incident)}. ${incident.detail} ${incident.fix}`;
	const sectors = sectorsOf([incident]);
	return headline(incident) + (sectors > 0 ? ` (${countOf(sectors, 'sector')})` : '');
}

function verdictLine({ miner, state, powerBytes, leftMs, requestsOnly }: MinerVerdict): string {
	if (state === 'safe' && requestsOnly) return `The mesh can still serve the requests of ${miner}.`;
	if (state !== 'at-risk')
		return state === 'safe' ? `${miner} is still safe.` : `It is unknown whether ${miner} is safe.`;
	const figures = [
		...(!powerBytes ? [] : [`${powerText(powerBytes)} of power`]),
		...(leftMs === null ? [] : [`${coarseDuration(Math.max(0, leftMs))} left`]),
	];
	return `${miner} is at risk${figures.length === 0 ? '' : `: ${figures.join(', ')}`}.`;
}
