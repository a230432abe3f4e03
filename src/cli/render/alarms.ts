/** Formats alarms for `alerts`, `status` and `claims`. */

import { styleText } from 'node:util';
import { limits } from '../../domain/limits.ts';
import { duration } from '../../domain/text.ts';
import { groupsOf, severityOf } from '../../node/monitoring/alerts/group.ts';
import { deadlineText, headline, type Incident } from '../../node/monitoring/alerts/incident.ts';
import { consequenceText } from '../../node/monitoring/alerts/notification.ts';
import type { Silence } from '../../node/monitoring/alerts/silences.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import { dateText } from './date.ts';

type Alarm = StatusReport['alarms'][number];

/** For a node of release 0.1, which reports no incidents. */
export function renderAlarms(alarms: readonly Alarm[]): readonly string[] {
	const lines = alarms.map((alarm) => styleText('red', `alarm ${alarm.code}: ${textOf(alarm)}`));
	return lines.length === 0 ? [] : [...lines, 'See docs/alarms.md for the meaning and fix of each alarm.'];
}

/** One entry for each cause, with a line for each consequence. */
export function renderIncidents(incidents: readonly Incident[], wallMs: number): readonly string[] {
	return groupsOf(incidents).flatMap((group) => {
		const { cause, consequences } = group;
		const { id, code, detail, fix, nodes, sinceWallMs, silenced } = cause;
		const severity = severityOf(group);
		const reporters = nodes.length > 3 ? `${nodes.length} nodes` : nodes.join(', ');
		const state = silenced?.kind === 'ack' ? 'acknowledged' : 'muted';
		return [
			styleText(severity === 'critical' ? 'red' : 'yellow', `alarm ${code} (${severity}): ${headline(cause)}`),
			...(detail === '' ? [] : [`  Cause: ${detail}`]),
			`  Fix:   ${fix}`,
			...consequences.map((one) => `  Also:  ${one.code}: ${consequenceText(one)}`),
			`  Since: ${duration(Math.max(0, wallMs - sinceWallMs))} ago, reported by ${reporters} (docs/alarms.md#${code})`,
			`  Id:    ${shortId(id)}${silenced ? `, ${state} until ${dateText(silenced.untilWallMs)} UTC` : ''}`,
		];
	});
}

export function silenceText(silence: Silence): string {
	const { id, kind, by, reason, untilWallMs } = silence;
	const note = reason === '' ? '' : `: ${reason}`;
	return `${kind} ${shortId(id)} of ${silenceTarget(silence)} until ${dateText(untilWallMs)} UTC, set on ${by}${note}`;
}

export function silenceTarget({ incident, node, code }: Silence): string {
	if (incident !== undefined) return `${incident.code} (${incident.subject})`;
	return `${code ?? 'all alarms'}${node === undefined ? '' : ` of ${node}`}`;
}

function shortId(id: string): string {
	return id.slice(0, limits.incidentIdChars);
}

/** Shows a partition or recovery by its miner and deadline. Its job id appears only in `--json` and the log. */
function textOf({ subject, facts }: Alarm): string {
	const { work, miner: _miner, deadline: _deadline, partition, ...details } = facts;
	const deadline = deadlineText(facts);
	if (deadline === undefined) return [subject, ...pairs(facts)].join(' ');
	const place = partition === undefined ? deadline : `${deadline} partition ${partition}`;
	// If the facts name a job, the subject is the member that caused the alarm.
	return [...(work === undefined ? [] : [subject]), place, ...pairs(details)].join(' ');
}

function pairs(facts: Alarm['facts']): readonly string[] {
	return Object.entries(facts).map(([key, value]) => `${key}=${value}`);
}
