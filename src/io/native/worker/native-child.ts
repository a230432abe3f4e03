/**
 * Supervises a native worker: starts it, restarts it with backoff, and routes frames to jobs. A crash fails each open
 * job once. Retries are up to the caller, which knows whether its input may be the cause.
 *
 * The first call that needs the worker starts it. From then on, each exit and each failed start leads through
 * `#restart` to the next `#launch`, until `close`. New jobs meanwhile wait for that start.
 */

import { addAbortListener } from 'node:events';
import { rm } from 'node:fs/promises';
import { raceSignal } from 'race-signal';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { ProverSlot } from '../../../ports/prover.ts';
import { type FrameHeader, type NativeFrame, numberField, textField } from './frame.ts';
import { type WorkerEvents, type WorkerOptions, WorkerProcess } from './worker-process.ts';

/** Open jobs per worker. The worker enforces the same limit. */
export const NATIVE_JOBS = 256;
/** Time from spawn to `ready`. The worker first reads verifying keys of 2.5 MB, possibly from a busy disk. */
const NATIVE_START_MS = 60_000;
/**
 * Unkillable vanilla, check or verify workers that may linger while a new one starts. A hung disk adds one every
 * three minutes, so healthy disks are still served for hours.
 */
const MAX_UNKILLABLE = 64;
/** Longest restart backoff, so that a repaired worker is ready within an epoch. */
export const NATIVE_RESTART_MAX_MS = 20_000;

export interface NativeComponents {
	readonly clock: Clock;
	readonly log: Log;
}

/** Calls go to one listener per job, in the order of the frames. */
export interface JobListener {
	/** Throwing counts as a protocol violation, which kills the process and fails all its jobs. */
	frame(frame: NativeFrame): void;
	/** The job failed: `native-failed` with the worker's code in meta.code, or the cause of an exit. */
	lost(cause: PosterError): void;
}

export interface NativeJob {
	/** Header of the process's `ready` frame. */
	readonly hello: FrameHeader;
	send(header: FrameHeader, body?: Uint8Array): Promise<void>;
	/** Forgets the job: later frames of it are ignored. Idempotent. */
	close(): void;
	/** Resolves when the process has exited or has proved unkillable. */
	readonly exited: Promise<unknown>;
	/** Kills the job's process, and with it every job in it. */
	kill(cause: PosterError): void;
}

interface Running {
	readonly process: WorkerProcess;
	readonly hello: FrameHeader;
}

/** Consecutive exits, with no job frame in between, after which the worker is out of service. */
const DEATHS_OUT_OF_SERVICE = 2;
/** Error code for a worker that is killed to cancel a proof. */
export const CANCELLED = 'prover-cancelled';

export class NativeChild {
	readonly #clock: Clock;
	readonly #log: Log;
	readonly #options: WorkerOptions;
	readonly #jobs = new Map<number, JobListener>();
	readonly #closing = new AbortController();
	/** The running process, or the pending start including its backoff. */
	#current: Promise<Running> | undefined;
	#process: WorkerProcess | undefined;
	/** Killed processes that have not exited. */
	readonly #unkillable = new Set<Promise<void>>();
	#closed: Promise<void> | undefined;
	/** Deaths since the last frame of a job. */
	#failures = 0;
	#lastJobId = 0;
	#deaths = 0;
	#idleCrashes = 0;
	#inService = true;
	/** Resume functions of the active pauses. Slots that share the process pause it independently. */
	readonly #pauses = new Set<() => void>();
	#outOfServiceReason: unknown;
	readonly #watchers: Parameters<ProverSlot['watch']>[0][] = [];

	constructor(components: NativeComponents, options: WorkerOptions) {
		this.#clock = components.clock;
		this.#log = components.log;
		this.#options = options;
	}

	/** Returns the `ready` header. Rejects if the current start attempt fails. */
	async start(signal?: AbortSignal): Promise<FrameHeader> {
		return (await this.#untilRunning(signal)).hello;
	}

	get pid(): number | undefined {
		return this.#process?.pid;
	}

	/** See `activityOf`. */
	get activity(): string | undefined {
		return this.#process?.activity;
	}

	/** How often a ready process has exited, for any reason. */
	get deaths(): number {
		return this.#deaths;
	}

	get idleCrashes(): number {
		return this.#idleCrashes;
	}

	/**
	 * Reports each change of the service state or its reason. Reports at once if the worker is already out of service.
	 */
	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		this.#watchers.push(changed);
		if (!this.#inService) changed(false, this.#outOfServiceReason);
	}

	/**
	 * Pauses the process until every pause's resume function has been called. A process that starts meanwhile is paused
	 * when it is ready. Returns undefined if the worker cannot pause.
	 */
	pause(): (() => void) | undefined {
		if (this.#process?.isPausable === false) return undefined;
		const resume = (): void => {
			this.#pauses.delete(resume);
			if (this.#pauses.size === 0) this.#process?.setPaused(false);
		};
		this.#pauses.add(resume);
		this.#process?.setPaused(true);
		return resume;
	}

	/** Rejects `native-busy`, `native-stopped`, the cause of a failed start, or the signal's reason. */
	async open(listener: JobListener, signal?: AbortSignal): Promise<NativeJob> {
		const { process, hello } = await this.#untilRunning(signal);
		if (process.end !== undefined) throw process.end;
		if (this.#jobs.size >= NATIVE_JOBS) {
			throw new PosterError('native-busy', `the native worker has ${this.#jobs.size} jobs`, {
				advice: 'This machine is overloaded. The request is retried when some jobs have finished.',
			});
		}
		const id = this.#nextJobId();
		this.#jobs.set(id, listener);
		return {
			hello,
			exited: process.exited,
			send: (header, body) => process.write({ ...header, job: id }, body),
			close: () => {
				if (this.#jobs.get(id) === listener) this.#jobs.delete(id);
			},
			kill: (cause) => process.kill(cause),
		};
	}

	/**
	 * Sends one request and awaits one response. Rejects like `open` or with the job's failure. Kills the worker on
	 * timeout.
	 */
	async request(
		header: FrameHeader,
		body: Uint8Array,
		signal?: AbortSignal,
		answerMs: number = limits.nativeAnswerMs,
	): Promise<NativeFrame> {
		const answer = Promise.withResolvers<NativeFrame>();
		const job = await this.open({ frame: answer.resolve, lost: answer.reject }, signal);
		using _ = signal && addAbortListener(signal, () => answer.reject(signal.reason));
		const cancelTimeout = this.#clock.after(answerMs, () => job.kill(stuck(answerMs)));
		try {
			const [frame] = await Promise.all([answer.promise, job.send(header, body)]);
			return frame;
		} finally {
			cancelTimeout();
			job.close();
		}
	}

	/** Kills a process that is ready, which counts as no failure. Resolves when its successor is scheduled. */
	async replace(): Promise<void> {
		const process = this.#process;
		if (process?.isReady !== true) return;
		process.kill(new PosterError(CANCELLED, 'the worker was replaced'));
		await process.exited;
	}

	/** Stops the process and removes its scratch folder. Idempotent. */
	close(): Promise<void> {
		this.#closed ??= this.#close();
		return this.#closed;
	}

	async #close(): Promise<void> {
		this.#closing.abort(new PosterError('native-stopped', 'the native worker was stopped'));
		// A pending start sees the abort and stops its own process.
		await this.#current?.catch(() => undefined);
		await this.#process?.stop();
		await rm(this.#options.scratch, { recursive: true, force: true });
	}

	async #untilRunning(signal?: AbortSignal): Promise<Running> {
		this.#closing.signal.throwIfAborted();
		signal?.throwIfAborted();
		this.#current ??= this.#launch(0);
		return raceSignal(this.#current, signal);
	}

	/** Makes one start attempt, and schedules the next if it fails. */
	#launch(pauseMs: number): Promise<Running> {
		const attempt = this.#startProcess(pauseMs);
		attempt.catch((cause: unknown) => {
			if (this.#closing.signal.aborted) return;
			this.#log.error({ error: cause, failures: this.#failures }, 'native worker did not start');
			this.#restart(cause);
		});
		return attempt;
	}

	async #startProcess(pauseMs: number): Promise<Running> {
		const closing = this.#closing.signal;
		if (pauseMs > 0) await this.#clock.sleep(pauseMs, closing);
		const { env, prepare } = this.#options;
		const extraEnv = prepare && (await raceSignal(prepare(), closing));
		closing.throwIfAborted();
		let wasReady = false;
		const events: WorkerEvents = {
			frame: (frame) => this.#dispatch(frame),
			exited: (cause, gone) => {
				this.#process = undefined;
				if (gone !== undefined) this.#unkillable.add(gone);
				void gone?.then(() => this.#unkillable.delete(gone));
				// An earlier exit rejects this start, which `#launch` handles.
				if (wasReady) this.#onDeath(cause);
			},
		};
		const options = { ...this.#options, env: { ...env, ...extraEnv } };
		const process = await WorkerProcess.spawn(options, events, this.#clock, this.#log);
		this.#process = process;
		const { command, readyMs = NATIVE_START_MS } = this.#options;
		const cancelTimeout = this.#clock.after(readyMs, () => process.kill(startTimeout(command[0], readyMs)));
		using _ = addAbortListener(closing, () => void process.stop());
		try {
			const hello = await process.ready;
			wasReady = true;
			this.#setInService(true);
			if (this.#pauses.size > 0 && !closing.aborted) process.setPaused(true);
			return { process, hello };
		} finally {
			cancelTimeout();
		}
	}

	#onDeath(cause: PosterError): void {
		this.#deaths++;
		const lost = [...this.#jobs.values()];
		this.#jobs.clear();
		// A kill that cancels a proof does not count as a failure.
		const wasCancelled = cause.code === CANCELLED;
		if (wasCancelled) this.#failures = 0;
		// The worker exits with code 0 to cancel a proof.
		const isDeliberate = wasCancelled || cause.meta['exitCode'] === 0;
		if (!isDeliberate && lost.length === 0) this.#idleCrashes++;
		if (!this.#closing.signal.aborted) {
			if (isDeliberate) this.#log.info({ jobs: lost.length }, 'native worker ended');
			else this.#log.warn({ error: cause, jobs: lost.length }, 'native worker died');
			this.#restart(cause);
		}
		for (const listener of lost) listener.lost(cause);
	}

	#restart(cause: unknown): void {
		const tolerated = this.#options.isReplaceable === true ? MAX_UNKILLABLE : 0;
		if (this.#unkillable.size > tolerated) {
			this.#restartLater(cause);
			return;
		}
		const pauseMs = Math.min(limits.nativeRestartMs * 2 ** this.#failures, NATIVE_RESTART_MAX_MS);
		// Capped where the pause no longer grows.
		this.#failures = Math.min(this.#failures + 1, 30);
		this.#current = this.#launch(pauseMs);
		if (this.#failures >= DEATHS_OUT_OF_SERVICE) this.#setInService(false, cause);
	}

	/** Delays the restart until a killed process exits, because it still holds its memory and device. */
	#restartLater(cause: unknown): void {
		const why = new PosterError('native-unkillable', 'the native worker did not exit after SIGKILL', {
			cause,
			advice: 'A driver or disk is hung: see dmesg. If it does not recover, reboot the machine.',
		});
		const refused = Promise.reject<Running>(why);
		refused.catch(() => undefined);
		this.#current = refused;
		this.#setInService(false, why);
		void Promise.race(this.#unkillable).then(() => {
			if (!this.#closing.signal.aborted) this.#restart(why);
		});
	}

	#setInService(inService: boolean, why?: unknown): void {
		if (inService === this.#inService && messageOf(why) === messageOf(this.#outOfServiceReason)) return;
		this.#inService = inService;
		this.#outOfServiceReason = why;
		for (const changed of this.#watchers) changed(inService, why);
	}

	#dispatch(frame: NativeFrame): void {
		this.#failures = 0;
		const id = numberField(frame.header, 'job');
		const listener = this.#jobs.get(id);
		// The job was closed while this frame was in flight.
		if (listener === undefined) return;
		if (frame.header['type'] !== 'failed') {
			listener.frame(frame);
			return;
		}
		this.#jobs.delete(id);
		listener.lost(
			new PosterError('native-failed', textField(frame.header, 'reason'), {
				advice: textField(frame.header, 'advice'),
				meta: { code: textField(frame.header, 'code') },
			}),
		);
	}

	#nextJobId(): number {
		let id = this.#lastJobId;
		do id = (id % 0xffff_ffff) + 1;
		while (this.#jobs.has(id));
		this.#lastJobId = id;
		return id;
	}
}

function startTimeout(command: string, readyMs: number): PosterError {
	return new PosterError('native-start-timeout', `${command} did not become ready in ${readyMs} ms`, {
		advice:
			'Check the preceding log lines. The machine may be overloaded, the parameter disk slow, or the command wrong.',
		meta: { command },
	});
}

function messageOf(why: unknown): string | undefined {
	return why instanceof Error ? why.message : undefined;
}

/** The error for a worker that has stopped responding. */
export function stuck(silentMs: number): PosterError {
	return new PosterError('native-stuck', `the native worker did not respond for ${silentMs} ms`, {
		advice: 'The worker is being restarted. If this repeats, check the disks and memory of this machine.',
	});
}
