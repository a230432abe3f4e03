/**
 * Reads a repo whose path comes from another user's process. We send the repo's token to the repo's API address, often
 * as root. That user could steal somebody else's token by pairing a link to it with an address of their own, or by
 * replacing the directory between our two reads. So the directory is opened only once, and its token must belong to it.
 */
import { existsSync, lstatSync, statSync } from 'node:fs';
import { constants, open } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeText } from '../../../input/values.ts';

/** `folder` leads to the same directory during the whole read. `token` is undefined unless it is that repo's own. */
export type RepoReader<T> = (folder: string, token: string | undefined) => Promise<T>;

const TOKEN_BYTES = 4096;
const OTHERS_WRITE = 0o002;

/** Undefined if this user cannot open the repo. */
export async function inRepo<T>(repo: string, read: RepoReader<T>): Promise<T | undefined> {
	await using handle = await open(repo, constants.O_RDONLY | constants.O_DIRECTORY).catch(() => undefined);
	if (handle === undefined) return undefined;
	// This path leads to the open directory even if `repo` is renamed or replaced meanwhile.
	const folder = existsSync('/proc/self/fd') ? `/proc/${process.pid}/fd/${handle.fd}` : repo;
	const { uid, mode } = await handle.stat();
	// If everyone can write to the directory, anyone could have put an address there, so its token is withheld.
	return await read(folder, (mode & OTHERS_WRITE) === 0 ? await ownToken(join(folder, 'token'), uid) : undefined);
}

/** Whether our config may name this token file. A symbolic link counts only if root or the token's owner owns it. */
export function hasOwnToken(file: string): boolean {
	if (!existsSync(file)) return false;
	return [0, statSync(file).uid].includes(lstatSync(file).uid);
}

/** Reads the token if it has the same owner as the repo, or if it is neither a symbolic nor a hard link. */
async function ownToken(path: string, owner: number): Promise<string | undefined> {
	// Without O_NONBLOCK, opening a named pipe would hang.
	const tryOpen = (flags: number) =>
		open(path, constants.O_RDONLY | constants.O_NONBLOCK | flags).catch(() => undefined);
	const direct = await tryOpen(constants.O_NOFOLLOW);
	await using file = direct ?? (await tryOpen(0));
	const info = await file?.stat();
	if (file === undefined || !info?.isFile() || info.size > TOKEN_BYTES) return undefined;
	const isOwn = info.uid === owner || (direct !== undefined && info.nlink === 1);
	return isOwn ? decodeText(await file.readFile()).trim() : undefined;
}
