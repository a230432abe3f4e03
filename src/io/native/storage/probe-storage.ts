/**
 * Looks at storage paths from a short-lived process. All access outside the native worker goes through here. A call to a
 * hung mount cannot be cancelled: it would keep one of libuv's four threads, and the process could never exit.
 *
 * For example, `probeStorage('exist', [paths])` runs the probe `exist` of storage-probes.ts. Every probe takes the
 * paths as its first argument.
 */
import { spawn } from 'node:child_process';
import { addAbortListener } from 'node:events';
import { basename, extname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { detachments } from '../../../mounts/index.ts';
import type { Trait } from '../../../ports/machine.ts';
import type { ProbeAnswer, ProbeRequest, Probes } from './storage-probes.ts';

/** Timeout of the process that looks at the paths. */
const PATH_PROBE_PROCESS_MS = 120_000;
const SEARCH_TIMEOUT_MS = PATH_PROBE_PROCESS_MS - limits.pathProbeMs;
/** The extension is .ts in a checkout and .js in the published package. */
const PROGRAM = join(import.meta.dirname, `storage-probes${extname(import.meta.filename)}`);
/** Threads besides one per path, for the directories that a pattern matches. */
const EXTRA_THREADS = 64;
/** libuv starts at most 1,024 threads. */
const PATHS_PER_PROCESS = 1024 - EXTRA_THREADS;

/**
 * A killed probe cannot exit while it waits for a hung mount. This has the paths that each such process waits for. We
 * do not try them again, because each try would add another unkillable process.
 *
 * The value is the count of detached mounts when the process started. Once that count has changed, the paths may lead
 * to a new mount, so they are tried again.
 */
const lingering = new Map<readonly string[], number>();

/** `timeoutMs` applies to each path. Rejects with `storage-probe` if the process itself fails, or `signal` ends it. */
export async function probeStorage<Name extends keyof Probes>(
	name: Name,
	args: Parameters<Probes[Name]>,
	timeoutMs: number = limits.pathProbeMs,
	signal?: AbortSignal,
): Promise<Awaited<ReturnType<Probes[Name]>>> {
	type Value = Awaited<ReturnType<Probes[Name]>>;
	const [paths, ...rest] = args;
	if (paths.length === 0) return [] as Value;
	// A search ends when it has found everything, so it needs all paths in one process.
	if (paths.length > PATHS_PER_PROCESS && name !== 'locate') {
		const parts = [paths.slice(0, PATHS_PER_PROCESS), paths.slice(PATHS_PER_PROCESS)];
		const probe = (part: readonly string[]): Promise<unknown> =>
			probeStorage(name, [part, ...rest] as unknown as typeof args, timeoutMs, signal);
		return (await Promise.all(parts.map(probe))).flat() as Value;
	}
	const env = { ...process.env, UV_THREADPOOL_SIZE: String(paths.length + EXTRA_THREADS) };
	// A process that lingers must not hold this one's stderr open. It ends by itself, so it needs no signal from the
	// terminal, and under nohup it must get none.
	const child = spawn(process.execPath, [PROGRAM], { env, stdio: ['pipe', 'pipe', 'ignore'], detached: true });
	const line = Promise.withResolvers<string>();
	const fail = (cause?: unknown): void =>
		line.reject(
			new PosterError('storage-probe', 'the process that looks at the storage paths failed', {
				cause,
				advice: "Check this machine's free memory and its limit on processes and threads.",
			}),
		);
	const timer = setTimeout(fail, PATH_PROBE_PROCESS_MS);
	using _abort = signal && addAbortListener(signal, fail);
	try {
		child.on('error', fail);
		child.stdin.on('error', fail);
		createInterface(child.stdout).once('line', line.resolve).once('close', fail);
		const detachmentsAtStart = detachments;
		const stillHung = [...lingering].flatMap(([hung, count]) => (count === detachmentsAtStart ? hung : []));
		const request: ProbeRequest = { name, args, timeoutMs, hung: stillHung };
		child.stdin.end(JSON.stringify(request));
		const { value, hung } = JSON.parse(await line.promise) as ProbeAnswer;
		// The probe kills itself after its answer, so without a signal it has not exited yet.
		if (child.signalCode === null) lingering.set(hung, detachmentsAtStart);
		child.once('exit', () => lingering.delete(hung));
		return value as Value;
	} finally {
		clearTimeout(timer);
		child.kill('SIGKILL');
		child.stdout.destroy();
		child.unref();
	}
}

/**
 * See `Machine.filesWith`. It may look into every cache folder, which takes longer than one probe may run in a large
 * store. So it works in passes, and each goes on where the last one stopped.
 */
export async function filesWith(
	trait: Trait,
	paths: readonly string[],
	signal: AbortSignal,
	passMs: number = SEARCH_TIMEOUT_MS / 2,
): Promise<readonly string[]> {
	const found: (readonly string[])[] = [];
	const plain = new Set<string>();
	const from: Record<string, string> = {};
	for (let left = paths; left.length > 0;) {
		const answers = await probeStorage('withTrait', [left, trait, from, passMs], SEARCH_TIMEOUT_MS, signal);
		for (const [i, path] of left.entries()) {
			found.push(answers[i]?.found ?? []);
			for (const name of answers[i]?.plain ?? []) plain.add(name);
			from[path] = answers[i]?.next ?? '';
		}
		left = left.filter((path) => from[path] !== '');
	}
	return found.flat().filter((file) => !plain.has(basename(file)));
}

/** For a command, whose user waits. Rejects `storage-probe` if the search takes longer than an ordinary probe. */
export function quickFilesWith(trait: Trait, paths: readonly string[]): Promise<readonly string[]> {
	return filesWith(trait, paths, AbortSignal.timeout(limits.pathProbeMs));
}

/** The paths that exist. One that hangs counts, because only a mounted path can hang. */
export async function existingPaths(paths: readonly string[]): Promise<string[]> {
	const found = await probeStorage('exist', [paths]);
	return paths.filter((_, i) => found[i] !== false);
}

/** The storage paths that have a folder for replicas. An unmounted disk and a misspelled path have none. */
export async function pathsWithReplicas(paths: readonly string[]): Promise<string[]> {
	const foldersOf = (path: string): string[] => [join(path, 'sealed'), join(path, 'update')];
	const present = new Set(await existingPaths(paths.flatMap(foldersOf)));
	return paths.filter((path) => foldersOf(path).some((folder) => present.has(folder)));
}
