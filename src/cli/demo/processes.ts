/**
 * Supervises child processes and writes each one's stderr to a log file. Children are stopped on `close` and killed
 * when this process exits. If this process gets SIGKILL, each child exits when its IPC channel closes
 * (`end-signals.ts`).
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, open } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { PosterError } from '../../domain/errors.ts';
import type { Release } from '../process/end-signals.ts';

/** Time from SIGTERM to SIGKILL, in which a node releases its leases and closes its store. */
const PROCESS_STOP_MS = 10_000;

export interface Exit {
	readonly code: number | null;
	readonly signal: NodeJS.Signals | null;
}

export class OwnedProcess {
	readonly name: string;
	readonly logFile: string;
	readonly exited: Promise<Exit>;
	readonly #child: ChildProcess;
	readonly #first = Promise.withResolvers<string>();

	constructor(name: string, logFile: string, child: ChildProcess) {
		this.name = name;
		this.logFile = logFile;
		this.#child = child;
		this.exited = exitOf(child);
		// Avoid an unhandled rejection if no caller awaits the line.
		this.#first.promise.catch(() => undefined);
		if (child.stdout !== null) {
			createInterface({ input: child.stdout }).on('line', (line) => this.#first.resolve(line));
		}
		void this.exited.then(({ code, signal }) =>
			this.#first.reject(
				new PosterError('demo-process', `${name} exited (${signal ?? `exit code ${code}`}) before it was ready`, {
					advice: `See its log: ${logFile}`,
					meta: { name, code, logFile },
				}),
			),
		);
	}

	/** Undefined if the process could not be started. */
	get pid(): number | undefined {
		return this.#child.pid;
	}

	get running(): boolean {
		return this.#child.pid !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
	}

	/** The first line of stdout. Rejects with `demo-process` if the process exits first. */
	get firstLine(): Promise<string> {
		return this.#first.promise;
	}

	/** What a command with `--json` prints once it is ready. If it prints an error instead, this rejects with that. */
	async started<Report>(): Promise<Report> {
		const printed = JSON.parse(await this.firstLine);
		if (printed.error === undefined) return printed;
		throw new PosterError('demo-process', `${this.name} did not start: ${printed.error.message}`, {
			advice: printed.error.advice ?? `See its log: ${this.logFile}`,
		});
	}

	kill(signal: NodeJS.Signals): void {
		this.#child.kill(signal);
	}

	/** Lets the child outlive this process for the given time. */
	async release(lifetimeMs: number): Promise<void> {
		await new Promise((sent) => this.#child.send({ lifetimeMs } satisfies Release, sent));
		this.#child.stdout?.destroy();
		this.#child.channel?.unref();
		this.#child.unref();
	}

	async stop(): Promise<Exit> {
		this.kill('SIGTERM');
		const timer = setTimeout(() => this.kill('SIGKILL'), PROCESS_STOP_MS);
		try {
			return await this.exited;
		} finally {
			clearTimeout(timer);
		}
	}
}

export class Processes {
	readonly #logs: string;
	readonly #owned = new Set<OwnedProcess>();
	#closed = false;
	readonly #killAll = (): void => {
		for (const owned of this.#owned) owned.kill('SIGKILL');
	};

	/** `logs`: folder for the log files. */
	constructor(logs: string) {
		this.#logs = logs;
		// This also runs after an uncaught error.
		process.once('exit', this.#killAll);
	}

	/** Rejects after `close`, or if the log file cannot be created. A spawn failure is reported as an exit. */
	async start(
		name: string,
		[command, ...args]: readonly [string, ...string[]],
		env: NodeJS.ProcessEnv = process.env,
	): Promise<OwnedProcess> {
		await mkdir(this.#logs, { recursive: true });
		const logFile = join(this.#logs, `${name}.log`);
		await using log = await open(logFile, 'a', 0o600);
		if (this.#closed) throw new PosterError('demo-process', `cannot start ${name}: the cluster is shutting down`);
		// A separate process group keeps Ctrl-C away from the child, so that this process controls the shutdown.
		const child = spawn(command, args, { env, stdio: ['ignore', 'pipe', log.fd, 'ipc'], detached: true });
		const owned = new OwnedProcess(name, logFile, child);
		this.#owned.add(owned);
		void owned.exited.then(() => this.#owned.delete(owned));
		return owned;
	}

	get running(): readonly OwnedProcess[] {
		return [...this.#owned];
	}

	/** Leaves all children running for the given time, and returns their process IDs. */
	async release(lifetimeMs: number): Promise<number[]> {
		const { running } = this;
		await Promise.all(running.map((owned) => owned.release(lifetimeMs)));
		this.#owned.clear();
		return running.flatMap(({ pid }) => pid ?? []);
	}

	/** Stops all children, gracefully if possible. Idempotent. */
	async close(): Promise<void> {
		this.#closed = true;
		await Promise.all([...this.#owned].map((owned) => owned.stop()));
		process.off('exit', this.#killAll);
	}
}

/** Returns a command line for this CLI, from source or compiled to match the running process. */
export function ownCommand(...args: readonly string[]): readonly [string, ...string[]] {
	const main = resolve(import.meta.dirname, `../main${import.meta.filename.endsWith('.ts') ? '.ts' : '.js'}`);
	return [process.execPath, main, ...args];
}

async function exitOf(child: ChildProcess): Promise<Exit> {
	if (child.pid === undefined) {
		await once(child, 'error');
		return { code: null, signal: null };
	}
	return new Promise((done) => child.once('exit', (code, signal) => done({ code, signal })));
}
