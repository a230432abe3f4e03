/** File helpers: bounded reads, permission checks for secrets, and atomic writes. */

import { randomBytes } from 'node:crypto';
import { access, constants, mkdir, open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { decodeText } from '../../../input/values.ts';
import { CALLS, type Calls, type FileInfo } from '../../../mounts/calls.ts';
import { mounts } from '../../../mounts/index.ts';
import { shellCommand } from '../../../text/shell.ts';
import { isWithin, SERVICE_HOME, SERVICE_USER, separatedAdvice } from './location.ts';

const GROUP_AND_OTHERS = 0o077;

type Content = Uint8Array | string;

/** Pass `mounts` for a file outside the home. */
type Disk = Pick<Calls, 'stat' | 'readFile'>;

/** Bytes of a file, or undefined if there is none. Rejects `file-too-long`, `file-io`. */
export async function readSmallFile(path: string, maxBytes: number, disk: Disk = CALLS): Promise<Buffer | undefined> {
	const info = await unlessMissing(disk.stat(path), path);
	if (info === undefined) return undefined;
	requireFile(path, info);
	if (info.size > maxBytes) {
		throw new PosterError('file-too-long', `${path} is too large: ${info.size} bytes, limit ${maxBytes}`, {
			advice: 'This is probably the wrong file. Check the path, or restore the file from a backup.',
			meta: { path, bytes: info.size },
		});
	}
	return unlessMissing(disk.readFile(path), path);
}

/** Reads a file of the miner software that the config names. Rejects `file-too-long`, `file-io`. */
export async function readNamedFile(path: string): Promise<string> {
	const bytes = await readSmallFile(path, limits.configFileBytes, mounts);
	if (bytes !== undefined) return decodeText(bytes);
	throw new PosterError('file-io', `${path} does not exist`, {
		advice: 'Check the path.',
		meta: { path, code: 'ENOENT' },
	});
}

/** Reading a pipe or a device could block forever. */
function requireFile(path: string, info: FileInfo): void {
	if (info.kind === 'file') return;
	throw new PosterError('file-io', `${path} is ${info.kind === 'directory' ? 'a directory' : 'not a regular file'}`, {
		advice: 'Give the path of a regular file.',
		meta: { path },
	});
}

/** Like `readSmallFile`, but rejects `key-mode` if the file has group or other permissions. */
export async function readSecretFile(path: string, maxBytes: number, disk: Disk = CALLS): Promise<Buffer | undefined> {
	const info = await unlessMissing(disk.stat(path), path);
	if (info !== undefined) requireFile(path, info);
	if (info !== undefined && (info.mode & GROUP_AND_OTHERS) !== 0) {
		const mode = (info.mode & 0o777).toString(8);
		throw new PosterError('key-mode', `${path} is accessible to other users (mode ${mode})`, {
			advice: `Make sure that nobody has copied it, then run \`chmod 600 ${shellCommand([path])}\`.`,
			meta: { path },
		});
	}
	return readSmallFile(path, maxBytes, disk);
}

/** Replaces a file atomically. Even after a crash, readers see the old content or the new content. */
export async function writeFileAtomic(path: string, content: Content, mode: number): Promise<void> {
	const temporary = await writeTempFile(path, content, mode);
	try {
		await rename(temporary, path);
		await syncFolder(dirname(path));
	} catch (error) {
		await rm(temporary, { force: true });
		throw fileError(path, error);
	}
}

/** Writes and syncs a temporary file next to `path` and returns its path. */
export async function writeTempFile(path: string, content: Content, mode: number): Promise<string> {
	const temporary = `${path}.${randomBytes(6).toString('hex')}.tmp`;
	try {
		await makeFolder(dirname(path));
		await writeFile(temporary, content, { flag: 'wx', mode, flush: true });
	} catch (error) {
		// The first error says why. If the folder is missing or closed, the removal fails too.
		await rm(temporary, { force: true }).catch(() => undefined);
		throw fileError(path, error);
	}
	return temporary;
}

/** Like `mkdir -p`. Rejects `file-io`. */
export async function makeFolder(path: string, mode = 0o700): Promise<void> {
	try {
		await mkdir(path, { recursive: true, mode });
	} catch (error) {
		throw fileError(path, error);
	}
}

/** Also rejects `file-io` if the directory is not writable, so that a long run fails early. */
export async function makeWritableFolder(path: string): Promise<void> {
	await makeFolder(path);
	try {
		await access(path, constants.W_OK);
	} catch (error) {
		throw fileError(path, error);
	}
}

export function fileError(path: string, error: unknown): unknown {
	if (error instanceof PosterError || !(error instanceof Error) || !('code' in error)) return error;
	return new PosterError('file-io', `${path}: ${error.message}`, {
		cause: error,
		advice: fileAdvice(path, String(error.code)),
		meta: { path, code: String(error.code) },
	});
}

function fileAdvice(path: string, code: string): string {
	const adviceUnderSudo = code === 'EACCES' ? separatedAdvice(path) : undefined;
	if (adviceUnderSudo !== undefined) return adviceUnderSudo;
	if (code === 'EACCES' && process.env['USER'] === SERVICE_USER) {
		return `The service runs as ${SERVICE_USER}. Run \`sudo poster-node doctor\`, which says how to give it access.`;
	}
	if (code === 'EACCES' && isWithin(path, SERVICE_HOME)) {
		return "This is the service's home. Repeat the command with sudo.";
	}
	return FILE_ADVICE[code] ?? 'Check that the directory exists, that you own it, and that the disk is healthy.';
}

const FILE_ADVICE: Readonly<Record<string, string>> = {
	EACCES: "Run the command as the file's owner or with sudo, or use another path.",
	EPERM: "Run the command as the file's owner, or use another path.",
	ENOENT: 'This location cannot be created. Use a directory on a writable disk.',
	ENOTDIR: 'A component of the path is a file. Use another path.',
	EEXIST: 'A file exists where a directory is needed. Move it or use another path.',
	EISDIR: 'The path is a directory. Give the path of a file.',
	ENOSPC: 'The disk is full: free some space.',
	EROFS: 'The file system is read-only. Use another path.',
};

/** Resolves to undefined if the path does not exist. */
export async function unlessMissing<T>(reading: Promise<T>, path: string): Promise<T | undefined> {
	try {
		return await reading;
	} catch (error) {
		if (hasCode(error, 'ENOENT')) return undefined;
		throw fileError(path, error);
	}
}

export async function syncFolder(path: string): Promise<void> {
	await using folder = await open(path, 'r');
	await folder.sync();
}
