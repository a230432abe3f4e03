/**
 * Under sudo, one process stays root: the monitor. It starts the command again as its child, and answers that child's
 * requests (see index.ts). This file starts such children, and carries results and errors over their IPC channel.
 */
import { type ChildProcess, execFile, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { HANGUP } from '../process/hangups.ts';

export type Outcome =
	{ readonly value: unknown } | { readonly error: Pick<PosterError, 'code' | 'message' | 'advice' | 'meta'> };

const FORWARDED = ['SIGINT', 'SIGTERM', ...HANGUP, 'SIGQUIT', 'SIGWINCH'] as const;

/**
 * Starts a module of this program as root, which it must give up itself. The child gets a session of its own, so
 * neither it nor its programs can type into root's terminal. Any process of its user may send it SIGUSR1, which must
 * not start Node's debugger.
 */
export function startChild(prefix: readonly string[], module: string, args: readonly string[], env: NodeJS.ProcessEnv) {
	const main = join(import.meta.dirname, module + extname(import.meta.filename));
	const [program = '', ...words] = [...prefix, process.execPath, '--disable-sigusr1', main, ...args];
	const child = spawn(program, words, { env, detached: true, stdio: stdioFor(args), serialization: 'advanced' });
	for (const signal of FORWARDED) process.on(signal, () => child.kill(signal));
	return child;
}

/** Tries a wrapper such as `unshare --mount`. Returns its words if it works, and none if a container forbids it. */
export function ifAllowed(...words: readonly [string, ...string[]]): Promise<readonly string[]> {
	return promisify(execFile)(words[0], [...words.slice(1), 'true']).then(
		() => words,
		() => [],
	);
}

/** The shell's `<(…)` names a descriptor, which the child must get under the same number. */
function stdioFor(args: readonly string[]): StdioOptions {
	const inherited = [0, 1, 2, ...args.flatMap((word) => /\/fd\/(\d+)$/.exec(word)?.[1] ?? []).map(Number)];
	const length = Math.max(...inherited) + 1;
	return [...Array.from({ length }, (_, fd) => (inherited.includes(fd) ? fd : ('ignore' as const))), 'ipc'];
}

/** Answers one request at a time, and ends as the child does. */
export async function serve(child: ChildProcess, answer: (request: unknown) => Promise<unknown>): Promise<void> {
	let lastAnswer: Promise<unknown> = Promise.resolve();
	child.on('message', (request) => {
		lastAnswer = lastAnswer.then(async () => child.send(await outcomeOf(answer(request)), () => undefined));
	});
	const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
	if (code !== null) process.exitCode = code;
	// A signal has ended the child, so raise it here too. A normal exit could wait for a request that hangs on a pipe or
	// a mount. Also, a shell leaves a loop at Ctrl-C only if the signal has ended the command.
	else process.removeAllListeners(signal).kill(process.pid, signal);
}

/** An error loses its class on the way to another process. */
export function outcomeOf(work: Promise<unknown>): Promise<Outcome> {
	return work.then(
		(value) => ({ value }),
		(error: unknown) => {
			if (!isPosterError(error)) throw error;
			const { code, message, advice, meta } = error;
			return { error: { code, message, advice, meta } };
		},
	);
}

export function resultOf(outcome: Outcome): unknown {
	if ('value' in outcome) return outcome.value;
	const { code, message, advice, meta } = outcome.error;
	throw new PosterError(code, message, { advice, meta });
}
