/** Runs the real command line in another process. */
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { NO_MINER_SOFTWARE } from './host.ts';

export const CLI_MAIN = join(import.meta.dirname, '../../src/cli/main.ts');
const RESIDENT_CLI = join(import.meta.dirname, 'fakes/resident-cli.ts');

export interface CliResult {
	readonly code: number | null;
	readonly stdout: string;
	readonly stderr: string;
}

/** Keeps `init` from finding the miner software or the GPUs of the machine that runs the tests. */
export const NOTHING_TO_DISCOVER = { ...NO_MINER_SOFTWARE, CUDA_VISIBLE_DEVICES: '' };

export function cli(...args: readonly string[]): Promise<CliResult> {
	return cliWith({}, ...args);
}

export async function cliWith(variables: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<CliResult> {
	const env = { ...process.env, ...NOTHING_TO_DISCOVER, ...variables };
	const child = spawn(process.execPath, [CLI_MAIN, ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
	const texts = { stdout: '', stderr: '' };
	for (const name of ['stdout', 'stderr'] as const) {
		child[name].setEncoding('utf8').on('data', (text: string) => {
			texts[name] += text;
		});
	}
	const [code] = await once(child, 'close');
	return { code, ...texts };
}

/** The resident processes that run no command. They end with this process. */
const idle = new Set<ChildProcess>();

/**
 * Like `cli`, but reuses a process, because loading the program costs more than most commands. Use `cli` if the process
 * itself matters: for its signals, its streams or its exit, and for commands that run until they are stopped.
 */
export function residentCli(...args: readonly string[]): Promise<CliResult> {
	return residentCliWith({}, ...args);
}

export async function residentCliWith(variables: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<CliResult> {
	const [child = startResident()] = idle;
	idle.delete(child);
	const exited = new AbortController();
	const onExit = (code: number | null) => exited.abort(new Error(`${args.join(' ')}: the CLI exited with ${code}`));
	child.once('exit', onExit).ref();
	child.channel.ref();
	child.send({ args, env: { ...process.env, ...NOTHING_TO_DISCOVER, ...variables } });
	const [result] = await once(child, 'message', { signal: exited.signal });
	child.off('exit', onExit).unref();
	child.channel.unref();
	idle.add(child);
	return result;
}

function startResident(): ChildProcess {
	const env = { ...process.env, ...NOTHING_TO_DISCOVER };
	const child = fork(RESIDENT_CLI, { execArgv: [], env, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
	return child.once('exit', () => idle.delete(child));
}
