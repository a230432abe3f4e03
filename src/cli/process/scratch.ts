/**
 * A temporary directory for one run. Its lock file names the owning process, so a later run can clean up after a killed
 * one. A directory without a lock was kept on purpose.
 */
import { lstat, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { limits } from '../../domain/limits.ts';
import { fileError, lockHolder, lockHome, readSmallFile, unlessMissing } from '../../node/entry/home.ts';

export interface Scratch {
	readonly path: string;
	remove(): Promise<void>;
	/** Releases the lock so that later runs leave the directory alone. */
	keep(): Promise<void>;
}

const OWNER = 'owner';

/** Removes orphaned directories with this prefix and creates a new one. Rejects `file-io`. */
export async function openScratch(prefix: string, base = tmpdir()): Promise<Scratch> {
	await removeOrphans(prefix, base);
	const path = await mkdtemp(join(base, prefix)).catch((error: unknown) => {
		throw fileError(base, error);
	});
	const lock = await lockHome(join(path, OWNER));
	return {
		path,
		remove: () => rm(path, { recursive: true, force: true }),
		keep: () => lock.release(),
	};
}

async function removeOrphans(prefix: string, base: string): Promise<void> {
	const names = (await unlessMissing(readdir(base), base)) ?? [];
	for (const name of names.filter((text) => text.startsWith(prefix))) {
		const path = join(base, name);
		if (await isOrphan(path)) await rm(path, { recursive: true, force: true });
	}
}

/** Directories of other users are never treated as orphans. */
async function isOrphan(path: string): Promise<boolean> {
	const info = await unlessMissing(lstat(path), path);
	if (info === undefined || !info.isDirectory() || info.uid !== process.getuid?.()) return false;
	const owner = join(path, OWNER);
	if ((await readSmallFile(owner, limits.keyFileBytes)) === undefined) return false;
	return (await lockHolder(owner)) === undefined;
}
