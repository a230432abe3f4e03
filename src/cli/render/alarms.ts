/** Formats alarms for `status` and `claims`. */

import { styleText } from 'node:util';
import { duration } from '../../domain/text.ts';
import { deadlineText, headline, type Incident } from '../../node/monitoring/alerts/incident.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';

type Alarm = StatusReport['alarms'][number];

export function renderAlarms(alarms: readonly Alarm[]): readonly string[] {
	const lines = alarms.map((alarm) => styleText('red', `alarm ${alarm.code}: ${textOf(alarm)}`));
	return lines.length === 0 ? [] : [...lines, 'See docs/alarms.md for the meaning and fix of each alarm.'];
}

export function renderIncidents(incidents: readonly Incident[], wallMs: number): readonly string[] {
	return incidents.flatMap((incident) => {
		const { severity, code, detail, fix, nodes, sinceWallMs } = incident;
		const reporters = nodes.length > 3 ? `${nodes.length} nodes` : nodes.join(', ');
		return [
			styleText(severity === 'critical' ? 'red' : 'yellow', `alarm ${code} (${severity}): ${headline(incident)}`),
			...(detail === '' ? [] : [`  Cause: ${detail}`]),
			`  Fix:   ${fix}`,
			`  Since: ${duration(Math.max(0, wallMs - sinceWallMs))} ago, reported by ${reporters} (docs/alarms.md#${code})`,
		];
	});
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
