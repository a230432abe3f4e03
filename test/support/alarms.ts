import { NodeAlarms } from '../../src/node/base/runtime/alarms.ts';

/** Node alarms that record their changes as `+code subject` and `-code subject`. */
export function recordedAlarms(): { alarms: NodeAlarms; changes: string[] } {
	const changes: string[] = [];
	const alarms = new NodeAlarms({
		alarm: ({ code, subject }) => changes.push(`+${code} ${subject}`),
		alarmCleared: (code, subject) => changes.push(`-${code} ${subject}`),
	});
	return { alarms, changes };
}
