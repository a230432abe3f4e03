/** Fetches and verifies parameter files. One process at a time may fetch into a folder. */

import { stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { ParameterFile } from '../../../domain/parameters.ts';
import { type FetchStep, fetchParameterFile } from '../../../io/params/fetch.ts';
import { inspectParameterFile, ioError } from '../../../io/params/inspect.ts';
import { partPath } from '../../../io/params/part-file.ts';
import type { ParameterSource } from '../../../io/params/source.ts';
import type { Clock } from '../../../ports/clock.ts';
import { bytesText } from '../../../text/format.ts';
import { makeFolder } from '../../base/home/files.ts';
import { takeLock } from '../../base/home/lock.ts';

/** The progress of one file. */
export interface ParamsStep extends Omit<FetchStep, 'what'> {
	readonly file: ParameterFile;
	readonly what: FetchStep['what'] | 'checking';
}

export interface ParamsOptions {
	readonly folder: string;
	readonly files: readonly ParameterFile[];
	readonly onStep: (step: ParamsStep) => void;
	readonly signal: AbortSignal;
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
const LOCK_NAME = '.poster-fetch.lock';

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
	const { folder, files, onStep, signal } = options;
	const missing = await missingFiles(options);
	if (missing.length === 0) return files.map((file) => ({ file, source: null }));
	await makeFolder(folder, FOLDER_MODE).catch((error: unknown) => {
		throw isPosterError(error, 'file-io') ? ioError(folder, error.cause) : error;
	});
	const lock = await takeLock(join(folder, LOCK_NAME), ({ pid }) => inUse(folder, pid)).catch((error: unknown) => {
		throw isPosterError(error, 'file-io') ? ioError(folder, error.cause) : error;
	});
	try {
		// Another process may have fetched some files before we took the lock.
		const still = new Set(await missingFiles({ ...options, files: missing }));
		await requireSpace(folder, [...still]);
		const fetched: FetchedFile[] = [];
		for (const file of files) {
			const path = join(folder, file.name);
			const source = still.has(file)
				? await fetchParameterFile(clock, file, { path, sources, onStep: (step) => onStep({ ...step, file }), signal })
				: null;
			fetched.push({ file, source });
		}
		return fetched;
	} finally {
		await lock.release();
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
		const part = await stat(partPath(join(folder, name))).catch(() => undefined);
		needed += Math.max(0, bytes - (part?.size ?? 0));
	}
	const { bavail, bsize } = await statfs(folder);
	const free = bavail * bsize;
	if (free >= needed) return;
	throw new PosterError('params-no-space', `${folder} has ${bytesText(free)} free but needs ${bytesText(needed)}`, {
		advice: 'Free some space, or set --dir and [proofs] params to a folder on another disk.',
		meta: { folder, free, needed },
	});
}

function inUse(folder: string, pid: number): PosterError {
	return new PosterError('params-in-use', `process ${pid} is already fetching into ${folder}`, {
		advice: 'Wait for it to finish, then run the command again.',
		meta: { folder, pid },
	});
}
