/** Detects an idle process from its CPU time and page fault counters (proc_pid_stat(5)). */
import { readdirSync, readFileSync } from 'node:fs';

/** Thread states: runnable, or waiting for a disk. */
const AWAKE = /^[RD]/;
/** Field indices after the command name: minflt, majflt, utime, stime. */
const COUNTERS = [7, 9, 11, 12];

/**
 * A snapshot of the counters. Two equal snapshots mean that the process was idle. Undefined if a thread is active or
 * /proc is unavailable.
 */
export function activityOf(pid: number): string | undefined {
	try {
		const threads = readdirSync(`/proc/${pid}/task`);
		const isAwake = threads.some((thread) => AWAKE.test(statOf(`/proc/${pid}/task/${thread}`)));
		if (isAwake) return undefined;
		const fields = statOf(`/proc/${pid}`).split(' ');
		return COUNTERS.map((index) => fields[index]).join(' ');
	} catch {
		// Not Linux, or a thread has just exited.
		return undefined;
	}
}

/** The fields after the command name, which may itself contain spaces and parentheses. */
function statOf(folder: string): string {
	const text = readFileSync(`${folder}/stat`, 'latin1');
	return text.slice(text.lastIndexOf(') ') + 2);
}
