/**
 * One worker process from spawn to exit: its pipes, its signals and the cause of its exit. `NativeChild` restarts it.
 *
 * The worker's first frame is `ready`, whose header we call its hello. Every end goes through `#finish`: a failed spawn,
 * an exit, or a process that outlasts SIGKILL because it hangs in a disk or a driver.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { hasCode, PosterError } from '../../../domain/errors.ts';
import { isOutdatedRelease, OLDEST_RELEASE } from '../../../domain/releases.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import { activityOf } from './activity.ts';
import {
	FRAME_ADVICE,
	FRAMES,
	type FrameHeader,
	type NativeFrame,
	NO_BODY,
	textField,
	type WireFormat,
} from './frame.ts';
import { logStderr } from './stderr-log.ts';

/** Delay from closing stdin to SIGTERM, and again to SIGKILL. */
export const NATIVE_STOP_MS = 2_000;
/** Time after SIGKILL until a worker counts as unkillable. Freeing 100 GB takes the kernel 10 to 20 s. */
export const NATIVE_KILL_MS = 30_000;
/** How long to drain an exited worker's pipes if another process holds them open. */
const NATIVE_DRAIN_MS = 500;
/**
 * At this nice level, a low-priority worker's session gets a tenth of a busy machine. At the lowest priority, 19, its
 * proof would not finish while the machine is sealing.
 */
const LOW_PRIORITY_SESSION_NICE = 10;
/** The highest `oom_score_adj`: the kernel kills this process first if memory runs out. */
const KILL_FIRST = 1_000;

export interface WorkerOptions {
	/** Executable and arguments. */
	readonly command: readonly [string, ...string[]];
	/** The child's environment. TMPDIR and RUST_BACKTRACE are overridden. */
	readonly env: Readonly<Record<string, string | undefined>>;
	/** Runs before each start, and returns additions to `env`. If it rejects, that start fails. */
	readonly prepare?: (() => Promise<Readonly<Record<string, string>>>) | undefined;
	/** Private folder for the child's working directory and TMPDIR. It is emptied at each start. */
	readonly scratch: string;
	/** Nice level, -20 to 19. It leaves the session's autogroup weight alone, since a lower one makes proofs late. */
	readonly nice: number;
	/** The worker yields CPU time to other sessions, and the kernel kills it first if memory runs out. @default false */
	readonly isLowPriority?: boolean | undefined;
	/** A TMPDIR shared with a sealing process, so that both see the same GPU locks. */
	readonly tmpDir?: string | undefined;
	/** From the start to `ready`. @default NATIVE_START_MS */
	readonly readyMs?: number | undefined;
	/** @default FRAMES */
	readonly format?: WireFormat;
	/** A third-party program from the config. Its errors must not advise rebuilding poster-native. */
	readonly isForeign?: boolean | undefined;
	/**
	 * Pause with SIGSTOP instead of a `pause` frame. That is unsafe with GPU kernels, and only Linux kills a stopped
	 * process when the node dies. @default false
	 */
	readonly isStoppable?: boolean | undefined;
	/** A new process may start while killed ones linger, because they hold no device and little memory. @default false */
	readonly isReplaceable?: boolean | undefined;
}

export interface WorkerEvents {
	/** A frame that carries a job. A throw counts as a violation of the protocol and ends the process. */
	frame(frame: NativeFrame): void;
	/** Called once. If the process is unkillable, `gone` resolves when it finally exits. */
	exited(cause: PosterError, gone?: Promise<void>): void;
}

export class WorkerProcess {
	/** Header of the `ready` frame; rejects with the cause of the exit if it never comes. */
	readonly ready: Promise<FrameHeader>;
	/** Also resolves if the process is unkillable. */
	readonly exited: Promise<PosterError>;
	readonly #child: ChildProcessWithoutNullStreams;
	readonly #clock: Clock;
	readonly #log: Log;
	readonly #events: WorkerEvents;
	readonly #format: WireFormat;
	readonly #isForeign: boolean;
	readonly #isStoppable: boolean;
	readonly #decoder: ReturnType<WireFormat['decoder']>;
	readonly #ready = Promise.withResolvers<FrameHeader>();
	readonly #exited = Promise.withResolvers<PosterError>();
	readonly #gone = Promise.withResolvers<void>();
	#cancelGiveUp: (() => void) | undefined;
	#hello: FrameHeader | undefined;
	#end: PosterError | undefined;
	/** The reason for our kill, or the worker's `fatal` frame. It takes precedence over the exit code. */
	#knownCause: PosterError | undefined;
	#drain: PromiseWithResolvers<void> | undefined;

	/** Rejects only with file system errors. A command that cannot run rejects `ready`. */
	static async spawn(options: WorkerOptions, events: WorkerEvents, clock: Clock, log: Log): Promise<WorkerProcess> {
		const cwd = join(options.scratch, 'cwd');
		const tmp = join(options.scratch, 'tmp');
		await rm(options.scratch, { recursive: true, force: true });
		await mkdir(cwd, { recursive: true });
		await mkdir(tmp, { recursive: true });
		const [file, ...args] = options.command;
		// Damaged sectors cause caught panics in rust-fil-proofs, and each backtrace would cost a CPU second.
		const env = { ...options.env, RUST_BACKTRACE: '0', TMPDIR: options.tmpDir ?? tmp };
		// A separate session keeps Ctrl-C away from the worker, so that the node can shut it down gracefully.
		const child = spawn(file, args, { cwd, env, stdio: 'pipe', detached: true });
		const worker = new WorkerProcess(child, options, events, clock, log.child({ pid: child.pid ?? 0 }));
		worker.#setNice(options.nice);
		if (options.isLowPriority) void worker.#lowerSessionPriority();
		return worker;
	}

	private constructor(
		child: ChildProcessWithoutNullStreams,
		{ format = FRAMES, isForeign = false, isStoppable = false }: WorkerOptions,
		events: WorkerEvents,
		clock: Clock,
		log: Log,
	) {
		this.#child = child;
		this.#format = format;
		this.#isForeign = isForeign;
		this.#isStoppable = isStoppable;
		this.#decoder = format.decoder();
		this.#events = events;
		this.#clock = clock;
		this.#log = log;
		this.ready = this.#ready.promise;
		this.exited = this.#exited.promise;
		// `ready` may have no listener left. `exited` reports the same cause.
		this.ready.catch(() => undefined);
		this.#listen();
	}

	get pid(): number | undefined {
		return this.#child.pid;
	}

	/** See `activityOf`. Undefined if a GPU or another process may be doing the work. */
	get activity(): string | undefined {
		const { pid, gpus } = this.#hello ?? {};
		const doesAllWork = pid === this.pid && Array.isArray(gpus) && gpus.length === 0;
		return doesAllWork && !this.#isForeign && this.pid !== undefined ? activityOf(this.pid) : undefined;
	}

	get isReady(): boolean {
		return this.#hello !== undefined;
	}

	/** Why it ended; undefined while it lives. */
	get end(): PosterError | undefined {
		return this.#end;
	}

	/** Resolves when the pipe can take more. Rejects with the cause of an exit. */
	async write(header: FrameHeader, body: Uint8Array = NO_BODY): Promise<void> {
		if (this.#end !== undefined) throw this.#end;
		const pieces = this.#format.encode(header, body);
		const { stdin } = this.#child;
		let open = true;
		stdin.cork();
		for (const piece of pieces) if (piece.length > 0) open = stdin.write(piece);
		stdin.uncork();
		if (open) return;
		this.#drain ??= Promise.withResolvers<void>();
		await this.#drain.promise;
	}

	/** Closes stdin, then escalates to SIGTERM and SIGKILL. Resolves like `exited`. */
	async stop(): Promise<void> {
		const cause = new PosterError('native-stopped', 'the native worker was stopped');
		this.#knownCause ??= cause;
		// A stopped process would not notice that stdin is closed.
		if (this.#isStoppable) this.#child.kill('SIGCONT');
		this.#child.stdin.end();
		const cancelTerm = this.#clock.after(NATIVE_STOP_MS, () => this.#child.kill('SIGTERM'));
		const cancelKill = this.#clock.after(2 * NATIVE_STOP_MS, () => this.kill(cause));
		await this.exited;
		cancelTerm();
		cancelKill();
	}

	/** Whether `setPaused` does anything; undefined until it is ready. */
	get isPausable(): boolean | undefined {
		return this.#hello && (this.#isStoppable || this.#hello['pauses'] === true);
	}

	/**
	 * Pauses or resumes the process. Does nothing before `ready`, because the worker may not have set its parent death
	 * signal yet.
	 */
	setPaused(paused: boolean): void {
		if (this.isPausable !== true || this.#end !== undefined) return;
		if (this.#isStoppable) this.#child.kill(paused ? 'SIGSTOP' : 'SIGCONT');
		// A failed write means that the process is gone.
		else this.write({ type: paused ? 'pause' : 'resume' }).catch(() => undefined);
	}

	/** Sends SIGKILL. A process in uninterruptible sleep can outlast it. */
	kill(cause: PosterError): void {
		if (this.#end !== undefined) return;
		this.#knownCause ??= cause;
		this.#child.kill('SIGKILL');
		this.#cancelGiveUp ??= this.#clock.after(NATIVE_KILL_MS, () => this.#giveUp(cause));
	}

	#giveUp(cause: PosterError): void {
		this.#log.error(
			{ error: cause },
			'a native worker did not exit after SIGKILL: a disk or driver is hung (see dmesg)',
		);
		this.#child.unref();
		this.#finish(cause, this.#gone.promise);
	}

	/** Kills leftover children, such as a prover started by a wrapper script. They would keep holding the device. */
	#killSession(): void {
		if (this.pid === undefined) return;
		try {
			process.kill(-this.pid, 'SIGKILL');
		} catch (cause) {
			// ESRCH means that none are left.
			if (!hasCode(cause, 'ESRCH')) this.#log.warn({ error: cause }, 'cannot kill the child processes of a worker');
		}
	}

	get #advice(): Advice {
		return this.#isForeign ? FOREIGN_ADVICE : NATIVE_ADVICE;
	}

	#setNice(nice: number): void {
		if (this.pid === undefined) return;
		try {
			setPriority(this.pid, nice);
		} catch (cause) {
			// The child has already exited, or keeps the node's priority.
			this.#log.debug({ error: cause }, 'native worker priority could not be set');
		}
	}

	/** With autogroups, Linux gives each session an equal share of the CPU, whatever the nice levels of its processes. */
	async #lowerSessionPriority(): Promise<void> {
		try {
			// The start has a time limit, so the worker keeps its share of the CPU until it is ready.
			await this.ready;
			await writeFile(`/proc/${this.pid}/oom_score_adj`, String(KILL_FIRST));
			await writeFile(`/proc/${this.pid}/autogroup`, String(LOW_PRIORITY_SESSION_NICE));
		} catch (cause) {
			this.#log.debug({ error: cause }, 'the session of a low-priority worker keeps its priority');
		}
	}

	#listen(): void {
		const { stdin, stdout, stderr } = this.#child;
		logStderr(stderr, this.#log, this.#clock);
		stdout.on('data', (chunk: Buffer) => this.#read(chunk));
		// Broken pipes follow an exit, which reports the cause.
		stdout.on('error', (cause) => this.#log.debug({ error: cause }, 'native worker stdout broke'));
		stdin.on('error', (cause) => this.#log.debug({ error: cause }, 'native worker stdin broke'));
		stdin.on('drain', () => {
			this.#drain?.resolve();
			this.#drain = undefined;
		});
		this.#child.on('error', (cause) => {
			if (this.pid === undefined) this.#finish(spawnError(this.#child.spawnfile, this.#advice.spawn, cause));
			else this.#log.warn({ error: cause }, 'native worker signal failed');
		});
		this.#child.on('exit', (code, signal) => {
			this.#killSession();
			this.#gone.resolve();
			// `close` follows when the pipes are read to their end; a grandchild that inherited them may keep them open.
			this.#clock.after(NATIVE_DRAIN_MS, () => this.#finish(exitError(code, signal)));
		});
		this.#child.on('close', (code, signal) => this.#finish(exitError(code, signal)));
	}

	#read(chunk: Buffer): void {
		if (this.#end !== undefined) return;
		try {
			for (const frame of this.#decoder.push(chunk)) this.#dispatch(frame);
		} catch (cause) {
			this.#child.stdout.removeAllListeners('data').resume();
			this.kill(this.#protocolError(cause));
		}
	}

	#protocolError(cause: unknown): PosterError {
		const advice = this.#advice.protocol;
		if (!(cause instanceof PosterError)) {
			return new PosterError('native-protocol', 'a frame of the worker could not be handled', { cause, advice });
		}
		// Advice about poster-native's version does not apply to a third-party program.
		const isThirdParty = this.#isForeign && cause.advice === FRAME_ADVICE;
		return isThirdParty ? new PosterError(cause.code, cause.message, { cause: cause.cause, advice }) : cause;
	}

	#dispatch(frame: NativeFrame): void {
		const type = textField(frame.header, 'type');
		if (type === 'fatal') {
			this.#knownCause ??= new PosterError('native-fatal', textField(frame.header, 'reason'), {
				advice: textField(frame.header, 'advice'),
				meta: { code: textField(frame.header, 'code') },
			});
		} else if (this.#hello === undefined) {
			if (type !== 'ready') {
				throw new PosterError('native-protocol', `the native worker sent "${type}" instead of "ready"`, {
					advice: this.#advice.protocol,
				});
			}
			if (!this.#isForeign) requireSupported(frame.header);
			this.#hello = frame.header;
			this.#ready.resolve(frame.header);
		} else {
			this.#events.frame(frame);
		}
	}

	#finish(exit: PosterError, gone?: Promise<void>): void {
		if (this.#end !== undefined) return;
		this.#cancelGiveUp?.();
		const cause = this.#knownCause ?? exit;
		// A built-in worker that ends before it is ready may be of another version, which does not know our arguments.
		const mayBeOtherVersion = !this.isReady && !this.#isForeign;
		const end = mayBeOtherVersion ? (argumentErrorIn(cause) ?? cause) : cause;
		this.#end = end;
		this.#child.stdin.destroy();
		this.#child.stdout.destroy();
		this.#child.stderr.destroy();
		this.#drain?.reject(end);
		this.#ready.reject(end);
		this.#exited.resolve(end);
		this.#events.exited(end, gone);
	}
}

interface Advice {
	readonly spawn: string;
	readonly protocol: string;
}

const NATIVE_ADVICE: Advice = {
	spawn:
		'Check that the file exists and is executable (chmod +x). POSTER_NATIVE must name a poster-native binary for this machine; unset it to build one.',
	protocol:
		'The worker is the wrong program or version. Unset POSTER_NATIVE and [native] worker to build it from source.',
};
const FOREIGN_ADVICE: Advice = {
	spawn: 'The config must name an executable for this machine, as `worker` or `bin`.',
	protocol: 'The program must follow docs/development/worker-protocol.md and write nothing else to stdout.',
};

function requireSupported({ version }: FrameHeader): void {
	if (typeof version !== 'string' || !isOutdatedRelease(version)) return;
	const reason = `the native worker is from release ${version}, and this node needs ${OLDEST_RELEASE} or later`;
	throw new PosterError('native-refused', reason, {
		advice:
			"Remove POSTER_NATIVE, POSTER_NATIVE_CUDA, POSTER_NATIVE_OPENCL and [native] worker and gpu_worker, or point them at this release's workers.",
	});
}

/** Recognizes a `bad-arguments` exit, from the frame or the exit code. */
function argumentErrorIn(cause: PosterError): PosterError | undefined {
	const { code, exitCode } = cause.meta;
	if (code !== 'bad-arguments' && exitCode !== FATAL_EXIT) return undefined;
	return new PosterError('native-refused', `the native worker rejected its arguments: ${cause.message}`, {
		cause,
		advice:
			'The worker is from another version. Run `npm run build:native`, or unset POSTER_NATIVE and [native] worker.',
		meta: cause.meta,
	});
}

/** Exit code after a fatal error. */
const FATAL_EXIT = 2;
/** Exit code of the dynamic loader and of shells when a file is missing. */
const LOADER_EXIT = 127;

function spawnError(file: string, advice: string, cause: Error): PosterError {
	return new PosterError('native-spawn', `${file} could not be started`, { cause, advice });
}

function exitError(code: number | null, signal: NodeJS.Signals | null): PosterError {
	if (code === LOADER_EXIT) {
		return new PosterError(
			'native-exited',
			`the native worker ended with exit code ${code}: a shared library or program is missing`,
			{
				advice:
					'A CUDA worker needs the NVIDIA driver (libcuda.so.1), and an OpenCL worker needs libOpenCL.so.1. Run `ldd` on the worker.',
				meta: { exitCode: code, signal },
			},
		);
	}
	const how = signal === null ? `with exit code ${code}` : `by ${signal}`;
	return new PosterError('native-exited', `the native worker ended ${how}`, {
		advice:
			signal === 'SIGKILL'
				? 'The usual cause is that the machine ran out of memory (see dmesg).'
				: "See the worker's stderr lines in the log.",
		meta: { exitCode: code, signal },
	});
}
