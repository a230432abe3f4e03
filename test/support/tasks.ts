import { Tasks } from '../../src/node/base/runtime/tasks.ts';
import { silentLog } from './silent-log.ts';

/** A task runner on which an unexpected error fails the test, as an unhandled rejection. */
export function strictTasks(clock): Tasks {
	const alarms = { raise: (_code, _task, { reason }) => void Promise.reject(new Error(reason)) };
	return new Tasks({ clock, log: silentLog, alarms });
}
