/** The file system calls for an operator's paths. Their arguments and results can pass between processes. */
import type { Stats } from 'node:fs';
import { access, lstat, mkdir, open, readdir, readFile, readlink, realpath, rm, stat, statfs } from 'node:fs/promises';

export interface FileInfo extends Pick<Stats, 'size' | 'mode' | 'ino' | 'ctimeMs' | 'mtimeMs'> {
	readonly kind: 'file' | 'directory' | 'other';
}

/** The first argument of each call is its path. */
export const CALLS = {
	stat: async (path: string) => infoOf(await stat(path)),
	lstat: async (path: string) => infoOf(await lstat(path)),
	access: (path: string, mode?: number) => access(path, mode),
	readdir: (path: string) => readdir(path),
	realpath: (path: string): Promise<string> => realpath(path),
	readlink: (path: string): Promise<string> => readlink(path),
	readFile: (path: string): Promise<Buffer> => readFile(path),
	/** Creates the parents too. Only the node's user may enter a new folder. */
	mkdir: (path: string) => mkdir(path, { recursive: true, mode: 0o700 }).then(() => undefined),
	/** Removes a file. A missing one is no error. */
	rm: (path: string) => rm(path, { force: true }),

	async freeBytes(path: string): Promise<number> {
		const { bavail, bsize } = await statfs(path);
		return bavail * bsize;
	},

	/** Returns up to `length` bytes, and the state of the very file that they came from. A pipe needs the position null. */
	async read(path: string, position: number | null, length: number): Promise<{ bytes: Buffer; info: FileInfo }> {
		await using file = await open(path, 'r');
		const info = infoOf(await file.stat());
		const buffer = Buffer.allocUnsafeSlow(length);
		const { bytesRead } = await file.read(buffer, 0, length, position);
		return { bytes: buffer.subarray(0, bytesRead), info };
	},

	/** Returns only the number of bytes read, so that a speed test does not measure their transfer to the node. */
	async readAndDiscard(path: string, position: number, length: number): Promise<number> {
		return (await CALLS.read(path, position, length)).bytes.length;
	},
};

export type Calls = typeof CALLS;

export interface CallRequest {
	readonly id: number;
	readonly name: keyof Calls;
	readonly args: readonly unknown[];
}

export interface SystemError {
	readonly message: string;
	readonly code: string | undefined;
	readonly syscall?: string | undefined;
}

export interface CallAnswer {
	readonly id: number;
	readonly value?: unknown;
	readonly error?: SystemError;
}

export function runCall({ name, args }: Omit<CallRequest, 'id'>): Promise<unknown> {
	return (CALLS[name] as (...args: readonly unknown[]) => Promise<unknown>)(...args);
}

function infoOf(stats: Stats): FileInfo {
	const { size, mode, ino, ctimeMs, mtimeMs } = stats;
	const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : 'other';
	return { size, mode, ino, ctimeMs, mtimeMs, kind };
}
