/**
 * Fetches and verifies parameter files. Several machines may share the folder. Each file has a lock, so one of them
 * downloads it, and the others wait for that file.
 */

import { stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { ParameterFile } from '../../../domain/proofs/parameters.ts';
import { type FetchStep, fetchParameterFile } from '../../../io/params/fetch.ts';
import { inspectParameterFile, ioError } from '../../../io/params/inspect.ts';
import { partPath } from '../../../io/params/part-file.ts';
import type { ParameterSource } from '../../../io/params/source.ts';
import type { Clock } from '../../../ports/clock.ts';
import { bytesText } from '../../../text/format.ts';
import { makeFolder, unlessMissing } from '../../base/home/files.ts';
import { type HomeLock, lockHolder, takeLock } from '../../base/home/lock.ts';

/** The progress of one file. */
export interface ParamsStep extends Omit<FetchStep, 'what'> {
	readonly file: ParameterFile;
	readonly what: FetchStep['what'] | 'checking' | 'waiting';
}

export interface ParamsOptions {
	readonly folder: string;
	readonly files: readonly ParameterFile[];
	readonly onStep: (step: ParamsStep) => void;
	readonly signal: AbortSignal;
	/** By default, another download on this machine is an error, because the operator can see and end it. */
	readonly waitsForLocal?: boolean;
}

export interface ParamsFinding {
	readonly file: ParameterFile;
	/** An error from `inspectParameterFile`, or undefined if the file is valid. */
	readonly problem: PosterError | undefined;
}

export interface FetchedFile {
	readonly file: ParameterFile;
	/** Null if the file already existed. */
	readonly source: string | null;
}

/** Parameters are public, and other programs on this machine may share them. */
const FOLDER_MODE = 0o755;
/** If the machine that downloads a file dies, another one resumes after this long. */
const LEASE_MS = 60_000;
const LOCK_POLL_MS = 1_000;

/** Checks every file, even after one has failed. Rejects only with the signal's reason. */
export async function verifyParameters(options: ParamsOptions): Promise<readonly ParamsFinding[]> {
	const findings: ParamsFinding[] = [];
	for (const file of options.files) findings.push({ file, problem: await problemOf(file, options) });
	return findings;
}

/**
 * Fetches the missing files. A complete folder may be read-only. An invalid existing file is an error and is never
 * overwritten. Rejects with `params-…`.
 */
export async function fetchParameters(
	clock: Clock,
	sources: readonly ParameterSource[],
	options: ParamsOptions,
): Promise<readonly FetchedFile[]> {
	const { folder, files } = options;
	const missing = await missingFiles(options);
	if (missing.length === 0) return files.map((file) => ({ file, source: null }));
	await makeFolder(folder, FOLDER_MODE).catch((error: unknown) => {
		throw isPosterError(error, 'file-io') ? ioError(folder, error.cause) : error;
	});
	await requireSpace(folder, missing);
	const sourceOf = new Map<ParameterFile, string | null>();
	for (const file of missing) sourceOf.set(file, await fetchUnderLock(clock, sources, file, options));
	// Checking a file can take ten minutes. We hold no lock by now, so all machines that have waited do it at once.
	const fetchedByOthers = missing.filter((file) => sourceOf.get(file) === null);
	for (const { problem } of await verifyParameters({ ...options, files: fetchedByOthers })) if (problem) throw problem;
	return files.map((file) => ({ file, source: sourceOf.get(file) ?? null }));
}

/**
 * Returns the name of the source, or null if another process has fetched the file.
 *
 * If this machine stalls for longer than the lease, another one takes over the partial file, and may even finish it.
 * We must then not write to it any more, and wait like the other machines.
 */
async function fetchUnderLock(
	clock: Clock,
	sources: readonly ParameterSource[],
	file: ParameterFile,
	options: ParamsOptions,
): Promise<string | null> {
	const path = join(options.folder, file.name);
	const onStep = (step: FetchStep): void => options.onStep({ ...step, file });
	for (;;) {
		const lock = await lockFile(clock, file, options);
		let checkedMs = clock.wallMs();
		const beforeWrite = async (): Promise<void> => {
			if (Math.abs(clock.wallMs() - checkedMs) < LOCK_POLL_MS) return;
			checkedMs = clock.wallMs();
			if (!(await lock.isHeld())) throw new Error('the lease was lost');
		};
		try {
			if (await unlessMissing(stat(path), path)) return null;
			return await fetchParameterFile(clock, file, { path, sources, onStep, signal: options.signal, beforeWrite });
		} catch (error) {
			if (await lock.isHeld()) throw error;
		} finally {
			await lock.release();
		}
	}
}

/** Waits while another process downloads the file. */
async function lockFile(
	clock: Clock,
	file: ParameterFile,
	{ folder, onStep, signal, waitsForLocal }: ParamsOptions,
): Promise<HomeLock> {
	const path = join(folder, `.${file.name}.lock`);
	for (;;) {
		try {
			return await takeLock(path, ({ pid }) => inUse(folder, pid), { ms: LEASE_MS, clock });
		} catch (error) {
			if (isPosterError(error, 'file-io')) throw ioError(folder, error.cause);
			if (!isPosterError(error, 'params-in-use') || (!waitsForLocal && (await lockHolder(path)))) throw error;
		}
		const done = await downloadedBytes(join(folder, file.name));
		onStep({ file, what: 'waiting', source: '', reason: '', done, total: file.bytes });
		await clock.sleep(LOCK_POLL_MS, signal);
	}
}

async function missingFiles(options: ParamsOptions): Promise<readonly ParameterFile[]> {
	const missing: ParameterFile[] = [];
	for (const { file, problem } of await verifyParameters(options)) {
		if (problem === undefined) continue;
		if (problem.code !== 'params-missing') throw problem;
		missing.push(file);
	}
	return missing;
}

async function problemOf(
	file: ParameterFile,
	{ folder, onStep, signal }: ParamsOptions,
): Promise<PosterError | undefined> {
	try {
		const checked = (done: number, total: number): void =>
			onStep({ file, what: 'checking', source: '', reason: '', done, total });
		await inspectParameterFile(join(folder, file.name), file, checked, signal);
		return undefined;
	} catch (error) {
		signal.throwIfAborted();
		if (!isPosterError(error)) throw error;
		return error;
	}
}

async function requireSpace(folder: string, files: readonly ParameterFile[]): Promise<void> {
	let needed = limits.paramsSpareBytes;
	for (const { name, bytes } of files) {
		needed += Math.max(0, bytes - (await downloadedBytes(join(folder, name))));
	}
	const { bavail, bsize } = await statfs(folder);
	const free = bavail * bsize;
	if (free >= needed) return;
	throw new PosterError('params-no-space', `${folder} has ${bytesText(free)} free but needs ${bytesText(needed)}`, {
		advice: 'Free some space, or choose a folder on another disk.',
		meta: { folder, free, needed },
	});
}

/** Another machine may have finished the file by now. */
async function downloadedBytes(path: string): Promise<number> {
	const found = stat(partPath(path)).catch(() => stat(path));
	return (await found.catch(() => undefined))?.size ?? 0;
}

function inUse(folder: string, pid: number): PosterError {
	return new PosterError('params-in-use', `process ${pid} is already fetching into ${folder}`, {
		advice: 'Wait for it to finish, then run the command again.',
		meta: { folder, pid },
	});
}
