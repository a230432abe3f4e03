/** Runs the node's background tasks. A failing task raises `task-failed` and runs again. It never stops the node. */
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { NodeAlarms } from './alarms.ts';

/** A task handles the errors that it expects, such as an unreachable peer. The signal aborts at shutdown. */
export type Task = (signal: AbortSignal) => void | Promise<void>;

export interface TaskPorts {
	readonly clock: Clock;
	readonly log: Log;
	readonly alarms: NodeAlarms;
}

export class Tasks implements Disposable {
	readonly #ports: TaskPorts;
	readonly #stopping = new AbortController();
	readonly #running = new Set<string>();

	constructor(ports: TaskPorts) {
		this.#ports = ports;
	}

	/** Runs the task now, and again `pauseMs` after each run has ended. */
	every(name: string, pauseMs: number | (() => number), task: Task): void {
		const { signal } = this.#stopping;
		const repeat = async (): Promise<void> => {
			while (!signal.aborted) {
				await this.run(name, task);
				const pause = typeof pauseMs === 'number' ? pauseMs : pauseMs();
				await this.#ports.clock.sleep(pause, signal).catch(() => undefined);
			}
		};
		void repeat();
	}

	/** Runs the task once, unless one with this name is still running. Never rejects. */
	async run(name: string, task: Task): Promise<void> {
		const { signal } = this.#stopping;
		if (signal.aborted || this.#running.has(name)) return;
		this.#running.add(name);
		try {
			await task(signal);
			this.#ports.alarms.clear('task-failed', name);
		} catch (error) {
			if (!signal.aborted) this.#report(name, error);
		} finally {
			this.#running.delete(name);
		}
	}

	#report(task: string, error: unknown): void {
		const { alarms, log } = this.#ports;
		const isRepeated = alarms.list().some(({ code, subject }) => code === 'task-failed' && subject === task);
		log[isRepeated ? 'debug' : 'error']({ task, error }, 'a background task failed');
		const cause = (error instanceof Error ? error.message : String(error)).slice(0, limits.errorChars);
		alarms.raise('task-failed', task, {
			reason: `The task ${task} failed and is being retried: ${cause}`,
			advice: "Read the error in the node's log. Report it if the alarm does not clear.",
		});
	}

	[Symbol.dispose](): void {
		this.#stopping.abort(new PosterError('node-stopped', 'the node is shutting down'));
	}
}
