/**
 * A pid lock file for a home or another directory. It is written under a temporary name and then hard-linked into
 * place. The link fails if a lock exists, and no process ever reads a half-written one.
 *
 * A pid says nothing about a holder on another machine, or in another container. So a lock in a shared directory is
 * also a lease: its holder keeps updating the file's time, and the others respect it until that time is too old.
 */
import { chmod, link, lutimes, readFile, rename, rm, stat } from 'node:fs/promises';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { hasCode, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { fileError, readSmallFile, unlessMissing, writeTempFile } from './files.ts';

/** A dangling symbolic link at the lock's path can be neither taken nor read. After this many tries, it is replaced. */
const PLACE_TRIES = 16;

/** A lease survives this many late renewals, or a difference between the clocks of almost as long. */
const RENEWALS_PER_LEASE = 12;

/** The mode of a lock whose holder is stopping. Setting a mode takes one call, and works on a full disk. */
const STOPPING_MODE = 0o444;

/** The paths of the locks that this process holds. */
const held = new Set<string>();

const LockContent = z.object({ pid: z.int().positive(), started: z.string() });
export type LockHolder = z.infer<typeof LockContent>;

type InUse = (holder: LockHolder) => PosterError;

interface Lease {
	readonly ms: number;
	readonly clock: Clock;
}

export interface HomeLock {
	/** False after another process has taken over the lease. */
	isHeld(): Promise<boolean>;
	/** Idempotent. Never removes another process's lock. */
	release(): Promise<void>;
}

/** Rejects `home-in-use` with the holder's pid. */
export function lockHome(path: string): Promise<HomeLock> {
	return takeLock(path, (holder) => homeInUse(path, holder));
}

/** Rejects with `inUse(holder)` if a running process holds the lock, or `file-io`. */
export async function takeLock(path: string, inUse: InUse, lease?: Lease): Promise<HomeLock> {
	const ownContent = JSON.stringify({
		pid: process.pid,
		started: await processStart(process.pid),
	} satisfies LockHolder);
	const temporary = await writeTempFile(path, ownContent, 0o644);
	try {
		await placeLock(temporary, path, inUse, lease);
	} catch (error) {
		throw fileError(path, error);
	} finally {
		await rm(temporary, { force: true });
	}
	const stopRenewing = lease && keepRenewing(path, lease);
	held.add(path);
	const isHeld = async (): Promise<boolean> => String(await readSmallFile(path, limits.keyFileBytes)) === ownContent;
	const release = async (): Promise<void> => {
		held.delete(path);
		stopRenewing?.();
		if (await isHeld()) await rm(path, { force: true });
	};
	return { isHeld, release };
}

/** Tells a `start` that it can wait for this lock. Does nothing unless this process holds it. */
export function markStopping(path: string): void {
	// Without the mark, that `start` only fails as it would beside a running node.
	if (held.has(path)) chmod(path, STOPPING_MODE).catch(() => undefined);
}

/** The running process that holds the lock, if it has called `markStopping`. */
export async function stoppingHolder(path: string): Promise<LockHolder | undefined> {
	const file = await unlessMissing(stat(path), path);
	return file !== undefined && (file.mode & 0o777) === STOPPING_MODE ? lockHolder(path) : undefined;
}

/** Returns a function that stops it. A renewal that fails is only a late one. */
function keepRenewing(path: string, { ms, clock }: Lease): () => void {
	const renew = (): void => {
		const now = new Date(clock.wallMs());
		lutimes(path, now, now).catch(() => undefined);
		cancel = clock.after(ms / RENEWALS_PER_LEASE, renew);
	};
	let cancel = clock.after(0, renew);
	return () => cancel();
}

async function isRenewed(path: string, { ms, clock }: Lease): Promise<boolean> {
	const file = await unlessMissing(stat(path), path);
	return file !== undefined && Math.abs(clock.wallMs() - file.mtimeMs) < ms;
}

/** The running process that holds the lock, if any. */
export async function lockHolder(path: string): Promise<LockHolder | undefined> {
	return liveHolderOf(await readSmallFile(path, limits.keyFileBytes));
}

async function liveHolderOf(content: Buffer | undefined, isLeased = false): Promise<LockHolder | undefined> {
	// A file truncated by a power loss counts as unlocked.
	const holder = content && LockContent.safeParse(parseJson(content.toString('utf8'))).data;
	return holder !== undefined && (isLeased || (await isAlive(holder))) ? holder : undefined;
}

async function placeLock(temporary: string, path: string, inUse: InUse, lease?: Lease): Promise<void> {
	for (let tries = 0; tries < PLACE_TRIES; tries++) {
		if (await tryLink(temporary, path)) return;
		const content = await readSmallFile(path, limits.keyFileBytes);
		const holder = await liveHolderOf(content, lease !== undefined && (await isRenewed(path, lease)));
		if (holder !== undefined) throw inUse(holder);
		if (content !== undefined) await removeStale(path, content, inUse, lease);
	}
	await rename(temporary, path);
}

/**
 * Several waiters can find the same stale lock. If each removed the file, a slow one would remove the lock that a fast
 * one has just taken. So they take a second lock first, and remove the file only if it is still the stale one.
 */
async function removeStale(path: string, stale: Buffer, inUse: InUse, lease?: Lease): Promise<void> {
	const takeover = await takeLock(`${path}.takeover`, inUse, lease);
	try {
		const content = await readSmallFile(path, limits.keyFileBytes);
		if (content?.equals(stale)) await rm(path, { force: true });
	} finally {
		await takeover.release();
	}
}

async function tryLink(temporary: string, path: string): Promise<boolean> {
	try {
		await link(temporary, path);
		return true;
	} catch (error) {
		if (hasCode(error, 'EEXIST')) return false;
		throw error;
	}
}

function homeInUse(path: string, holder: LockHolder): PosterError {
	return new PosterError('home-in-use', `process ${holder.pid} uses this home (${path})`, {
		advice: 'Stop that process and wait until it has exited, or give this one its own --home.',
		meta: { pid: holder.pid },
	});
}

/** Pids are reused, so the start time must match too. */
async function isAlive(holder: LockHolder): Promise<boolean> {
	try {
		process.kill(holder.pid, 0);
	} catch (error) {
		if (hasCode(error, 'ESRCH')) return false;
		// EPERM means that the process exists and belongs to another user.
	}
	return holder.started === (await processStart(holder.pid));
}

/** On Linux, the boot id and the process start tick, which are unique across reboots. Empty on other systems. */
async function processStart(pid: number): Promise<string> {
	if (process.platform !== 'linux') return '';
	const status = await readFile(`/proc/${pid}/stat`, 'utf8').catch((error: unknown) => {
		// ESRCH means that the process ended during the read.
		if (!hasCode(error, 'ENOENT') && !hasCode(error, 'ESRCH')) throw fileError('/proc', error);
		return undefined;
	});
	const boot = await unlessMissing(readFile('/proc/sys/kernel/random/boot_id', 'utf8'), '/proc');
	// Field 22 of proc_pid_stat(5). Count from the end of the command name, which may contain spaces and parentheses.
	const fields = status?.slice(status.lastIndexOf(')') + 2).split(' ');
	// A killed process stays listed as a zombie until its parent collects it, which in a container may be never.
	return `${boot?.trim()} ${fields?.[0] === 'Z' ? undefined : fields?.[19]}`;
}
