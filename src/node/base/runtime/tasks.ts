/**
 * Runs the node's background tasks. A failing task raises `task-failed` and runs again. It never stops the node.
 *
 * A feature picks one of these:
 * - `every` repeats a task with a pause.
 * - `onChange` repeats it after someone has called `changed`, so that an idle node does little work.
 * - `run` runs it once.
 * - `guard` and `optional` contain the errors of a listener and of a feature's start.
 */
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { NodeAlarms } from './alarms.ts';

/** `task-failed` lasts at least this long, so that a task that fails now and then is one incident. */
export const TASK_ALARM_MS = 60_000;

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
	/** When each task with an alarm last failed. */
	readonly #failedAt = new Map<string, number>();
	#nextChange = Promise.withResolvers<void>();
	#lastWakeMs = -Infinity;
	#cancelRefresh: (() => void) | undefined;
	/** Aborts at shutdown. */
	readonly signal: AbortSignal = this.#stopping.signal;

	constructor(ports: TaskPorts) {
		this.#ports = ports;
	}

	/** Runs the task now, and again `pauseMs` after each run has ended, until shutdown or until `until` aborts. */
	every(name: string, pauseMs: number | (() => number), task: Task, until?: AbortSignal): void {
		const signal = AbortSignal.any(until === undefined ? [this.signal] : [this.signal, until]);
		const repeat = async (): Promise<void> => {
			while (!signal.aborted) {
				await this.run(name, task);
				await this.#ports.clock.sleep(this.#pauseOf(name, pauseMs), signal).catch(() => undefined);
			}
		};
		repeat().catch((error: unknown) => this.#reportFailure(name, error));
	}

	/**
	 * Runs the task now, and again after each change of the node's state, with at least `pauseMs` between two runs.
	 * The task also runs after every pause while it fails, or while `isWaiting` reports a pending timeout.
	 */
	onChange(name: string, pauseMs: number | (() => number), task: Task, isWaiting?: () => boolean): void {
		const { clock } = this.#ports;
		const repeat = async (): Promise<void> => {
			// The first task starts the refresh timer.
			if (this.#cancelRefresh === undefined) this.changed();
			while (!this.signal.aborted) {
				// Taken before the run, so that a change during the run causes another one.
				const change = this.#nextChange.promise;
				await this.run(name, task);
				const endedMs = clock.now();
				const mustRunAgain = this.#failedAt.has(name) || this.#callSafely(name, () => isWaiting?.(), true);
				if (!mustRunAgain) await change;
				const leftMs = endedMs + this.#pauseOf(name, pauseMs) - clock.now();
				if (leftMs > 0) await clock.sleep(leftMs, this.signal).catch(() => undefined);
			}
		};
		repeat().catch((error: unknown) => this.#reportFailure(name, error));
	}

	/**
	 * Wakes the tasks of `onChange`, but no sooner than `gapMs` after they last woke. They also wake after
	 * `limits.refreshMs` without a change, so none stays outdated.
	 */
	changed(gapMs = 0): void {
		const { clock } = this.#ports;
		const earliestMs = this.#lastWakeMs + Math.min(gapMs, limits.refreshMs);
		const waitMs = Math.max(0, earliestMs - clock.now());
		if (waitMs === 0) {
			this.#lastWakeMs = clock.now();
			this.#nextChange.resolve();
			this.#nextChange = Promise.withResolvers();
		}
		// One timer serves both the postponed wake-up and the next refresh.
		this.#cancelRefresh?.();
		if (!this.signal.aborted) this.#cancelRefresh = clock.after(waitMs || limits.refreshMs, () => this.changed());
	}

	/** Runs the task once, unless one with this name is still running. Never rejects. */
	async run(name: string, task: Task): Promise<void> {
		if (this.signal.aborted || this.#running.has(name)) return;
		this.#running.add(name);
		await this.#attempt(name, () => task(this.signal));
		this.#running.delete(name);
	}

	/** Wraps a listener, so that its errors do not reach its caller. Every call runs at once. */
	guard<Args extends unknown[]>(
		name: string,
		listener: (...args: Args) => void | Promise<void>,
	): (...args: Args) => void {
		return (...args) => void this.#attempt(name, () => listener(...args));
	}

	/**
	 * Starts a feature that no proof needs. Undefined if it throws. A `PosterError` still ends the node's start, because it
	 * names something that the operator must correct.
	 */
	optional<T>(name: string, start: () => Promise<T>): Promise<T | undefined>;
	optional<T>(name: string, start: () => T): T | undefined;
	optional(name: string, start: () => unknown): unknown {
		const failed = (error: unknown): undefined => {
			if (isPosterError(error)) throw error;
			this.#ports.log.error({ task: name, error }, 'a feature failed to start');
			this.#ports.alarms.raise('task-failed', `start/${name}`, {
				severity: 'critical',
				reason: `The node runs without its feature "${name}", which failed to start: ${causeOf(error)}`,
				advice: "Report the error in the node's log, and restart the node.",
			});
		};
		try {
			const started = start();
			return started instanceof Promise ? started.catch(failed) : started;
		} catch (error) {
			return failed(error);
		}
	}

	/**
	 * Reports a rejection that nothing handles. Only a successful run clears `task-failed`, so this starts a task of the
	 * same name, which just waits until the rejections have stopped.
	 */
	reportUnhandled(error: unknown): void {
		const name = 'unhandled-rejection';
		const { clock } = this.#ports;
		this.#reportFailure(name, error);
		void this.run(name, async (signal) => {
			while (clock.now() - (this.#failedAt.get(name) ?? -Infinity) < TASK_ALARM_MS)
				await clock.sleep(TASK_ALARM_MS, signal);
		});
	}

	#pauseOf(name: string, pauseMs: number | (() => number)): number {
		return typeof pauseMs === 'number' ? pauseMs : this.#callSafely(name, pauseMs, limits.alertTickMs);
	}

	/** A throw between two runs must not end the task. */
	#callSafely<T>(name: string, callback: () => T, fallback: T): T {
		try {
			return callback();
		} catch (error) {
			this.#reportFailure(name, error);
			return fallback;
		}
	}

	#reportFailure(task: string, error: unknown): void {
		if (this.signal.aborted) return;
		const { alarms, clock, log } = this.#ports;
		log[this.#failedAt.has(task) ? 'debug' : 'error']({ task, error }, 'a background task failed');
		this.#failedAt.set(task, clock.now());
		alarms.raise('task-failed', task, {
			reason: `The task ${task} failed and is being retried: ${causeOf(error)}`,
			advice:
				(isPosterError(error) && error.advice) ||
				"Read the error in the node's log. Report it if the alarm does not clear.",
		});
	}

	[Symbol.dispose](): void {
		this.#stopping.abort(new PosterError('node-stopped', 'the node is shutting down'));
		this.changed();
	}

	async #attempt(name: string, run: () => void | Promise<void>): Promise<void> {
		try {
			await run();
		} catch (error) {
			return this.#reportFailure(name, error);
		}
		const failedAt = this.#failedAt.get(name);
		if (failedAt === undefined || this.#ports.clock.now() - failedAt < TASK_ALARM_MS) return;
		this.#failedAt.delete(name);
		this.#ports.alarms.clear('task-failed', name);
	}
}

function causeOf(error: unknown): string {
	return (error instanceof Error ? error.message : String(error)).slice(0, limits.errorChars);
}
