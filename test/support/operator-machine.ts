/** A machine on which a test types an operator's commands. Its node has the default home, and runs as a real process. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, mkdirSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CLI_MAIN, NOTHING_TO_DISCOVER, residentCliWith } from './cli.ts';
import { applySnippet } from './guides.ts';

const SKIPPING_CLOCK = import.meta.resolve('./fakes/skipping-clock.ts');

export class OperatorMachine implements AsyncDisposable {
	readonly home: string;
	readonly #log: string;
	readonly #env: NodeJS.ProcessEnv;
	#node: { readonly child: ChildProcess; readonly closed: Promise<unknown> } | undefined;

	/** `folder` becomes the user's home directory. */
	constructor(folder: string, variables: NodeJS.ProcessEnv) {
		mkdirSync(folder);
		this.home = join(folder, '.poster-node');
		this.#log = join(folder, 'node.log');
		this.#env = { HOME: folder, ...variables };
	}

	/** Runs a `poster-node` command line without quotes, and checks its exit code. Returns what it printed. */
	async type(line: string, exitCode = 0): Promise<string> {
		const [program, ...args] = line.split(' ');
		assert.equal(program, 'poster-node');
		const { code, stdout, stderr } = await residentCliWith(this.#env, ...args);
		assert.equal(code, exitCode, `${line}\n${stdout}${stderr}`);
		return args.includes('--json') ? stdout : stdout + stderr;
	}

	async json(line: string) {
		return JSON.parse(await this.type(`${line} --json`));
	}

	async addToConfig(snippet: string): Promise<void> {
		const file = join(this.home, 'config.toml');
		await writeFile(file, applySnippet(await readFile(file, 'utf8'), snippet));
	}

	/** Stands for `systemctl restart poster-node`, which also starts a stopped service. */
	async restartService(): Promise<void> {
		await this[Symbol.asyncDispose]();
		const env = { ...process.env, ...NOTHING_TO_DISCOVER, ...this.#env };
		const args = ['--import', SKIPPING_CLOCK, CLI_MAIN, 'start'];
		const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe', 'ipc'] });
		child.stderr.pipe(createWriteStream(this.#log, { flags: 'a' }));
		this.#node = { child, closed: once(child, 'close') };
		await Promise.race([once(child.stdout, 'data'), this.#node.closed]);
		assert.equal(child.exitCode ?? child.signalCode, null, `the node did not start: see ${this.#log}`);
	}

	/** Moves the node's wall clock ahead, so that a test need not sit out the delay of a notification. */
	skip(ms: number): void {
		this.#node.child.send(ms);
	}

	async [Symbol.asyncDispose](): Promise<void> {
		this.#node?.child.kill();
		await this.#node?.closed;
	}
}
