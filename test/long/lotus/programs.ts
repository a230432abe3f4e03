/** Runs the programs of a Lotus build. Their repos, locks and logs stay in one folder. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, closeSync, mkdirSync, openSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '../../support/until.ts';

const START_MS = 15 * 60_000;
/** It runs the daemon, lotus-miner and the mesh's first node. */
const MINER_MACHINE = 'chain-1';

export class LotusPrograms implements AsyncDisposable {
	readonly folder: string;
	readonly minerRepo: string;
	readonly daemonRepo: string;
	parameters: string;
	readonly #build: string;
	readonly #servers = new Set<ChildProcess>();

	constructor(build: string, folder: string) {
		this.#build = build;
		this.folder = folder;
		this.minerRepo = join(folder, 'lotus-miner');
		this.daemonRepo = join(folder, 'lotus');
		this.parameters = join(build, 'proof-parameters');
	}

	/** Stands for a machine's /proc, so that a node discovers the programs of that machine, and no real miner. */
	procOf(machine = MINER_MACHINE): string {
		const proc = join(this.folder, `proc-${machine}`);
		mkdirSync(proc, { recursive: true });
		return proc;
	}

	/** Runs a command line without quotes, and returns its standard output. */
	async type(line: string): Promise<string> {
		const [program, ...args] = line.split(' ');
		const options = { ...this.#options(), maxBuffer: 64 * 2 ** 20 };
		const { stdout, stderr } = await promisify(execFile)(join(this.#build, program), args, options);
		appendFileSync(join(this.folder, 'lotus-commands.log'), `$ ${line}\n${stdout}${stderr}\n`);
		return stdout;
	}

	/** Starts a command line that runs until it is stopped. */
	serve(line: string, machine = MINER_MACHINE): ChildProcess {
		const [program, ...args] = line.split(' ');
		const log = openSync(join(this.folder, `${program}-${machine}.log`), 'a');
		const child = spawn(join(this.#build, program), args, { ...this.#options(), stdio: ['ignore', log, log] });
		closeSync(log);
		assert.ok(child.pid, `cannot start ${program}`);
		const entry = join(this.procOf(machine), String(child.pid));
		symlinkSync(`/proc/${child.pid}`, entry);
		this.#servers.add(child);
		return child.once('exit', () => {
			this.#servers.delete(child);
			rmSync(entry);
		});
	}

	#options() {
		const env = {
			PATH: process.env['PATH'],
			HOME: this.folder,
			TMPDIR: this.folder,
			LOTUS_PATH: this.daemonRepo,
			LOTUS_MINER_PATH: this.minerRepo,
			FIL_PROOFS_PARAMETER_CACHE: this.parameters,
			FIL_PROOFS_PARENT_CACHE: join(this.folder, 'parents'),
			BELLMAN_NO_GPU: '1',
			// A `2k` build would soon upgrade to the placeholder of the next network version, which no network runs.
			LOTUS_XX_HEIGHT: '999999999',
		};
		return { cwd: this.folder, env };
	}

	async [Symbol.asyncDispose](): Promise<void> {
		await Promise.all([...this.#servers].map(kill));
	}
}

export async function kill(server: ChildProcess): Promise<void> {
	const exited = once(server, 'exit');
	server.kill('SIGKILL');
	await exited;
}

/** Waits until a server has started, which can take minutes on a small machine. Fails as soon as it exits. */
export async function untilServing(server: ChildProcess, answers: () => Promise<unknown>): Promise<void> {
	const isServing = (): Promise<boolean> => {
		assert.equal(server.exitCode ?? server.signalCode, null, `${server.spawnfile} has exited: see its log`);
		return answers().then(
			() => true,
			() => false,
		);
	};
	await until(`${server.spawnfile} answers`, isServing, START_MS, 250);
}
