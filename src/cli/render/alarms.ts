/** The alarms in the text of `status` and `claims`: what is wrong, with what, and what is known of it. */
import { styleText } from 'node:util';
import type { StatusReport } from '../../node/control/api.ts';

type Alarm = StatusReport['alarms'][number];

export function renderAlarms(alarms: readonly Alarm[]): readonly string[] {
	return alarms.map((alarm) => styleText('red', `alarm ${alarm.code}: ${textOf(alarm)}`));
}

/** A partition goes by its place; the id of its work stands in `--json` and in the log. */
function textOf({ subject, facts }: Alarm): string {
	const { work, miner, deadline, partition, ...details } = facts;
	if (partition === undefined) return [subject, ...pairs(facts)].join(' ');
	const place = `${miner} deadline ${deadline} partition ${partition}`;
	// With a work among the facts the subject is the member that did something about it.
	return [...(work === undefined ? [] : [subject]), place, ...pairs(details)].join(' ');
}

function pairs(facts: Alarm['facts']): readonly string[] {
	return Object.entries(facts).map(([key, value]) => `${key}=${value}`);
}
