/** Decides what a backup holds. */
import { readdir, stat } from 'node:fs/promises';
import { basename, isAbsolute, join, relative, sep } from 'node:path';
import { expected } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Store } from '../../../ports/store.ts';
import { loadConfig } from '../../base/config/config.ts';
import { isTable } from '../../base/config/load/normalize.ts';
import { readSmallFile, unlessMissing } from '../../base/home/files.ts';
import type { HomePaths } from '../../base/home/home.ts';
import { headerOf, type Item } from './archive.ts';

/**
 * The history, the operator's settings and the known damage. The core's entries stay out, so a restored node starts as
 * one that lost its store: it takes a newer incarnation from the clock, and learns nonces from its peers and the mpool.
 * Proof times stay out because they belong to the old machine.
 */
const STORE_PREFIXES = ['history/', 'operator/', 'damage/'];

export async function* storeItems(store: Store): AsyncGenerator<Item> {
	for (const prefix of STORE_PREFIXES) {
		for await (const [key, value] of store.entries(prefix)) yield { key, data: value.toBase64() };
	}
}

/**
 * Caches, and files that belong to one run. Old invitation records would reopen used and revoked invitations.
 * `decoded` is a cache in homes from before release 0.5.
 */
function isTransient(paths: HomePaths, path: string): boolean {
	const { store, spool, recorder, testParameters, invitations, control, lock } = paths;
	const others = [
		'workers',
		'sector-index',
		'dashboard.json',
		'dashboard.port',
		'quarantine.json',
		'gpus.json',
		'decoded',
	].map((name) => join(paths.root, name));
	const all = [store, spool, recorder, testParameters, invitations, control, lock, ...others];
	return all.includes(path) || path.startsWith(`${store}.`) || basename(path).endsWith('.tmp');
}

/** Yields the home's files. `leaveOut` gets each file or folder that is too large. */
export async function* fileItems(paths: HomePaths, leaveOut: (path: string) => void): AsyncGenerator<Item> {
	for (const name of (await readdir(paths.root)).sort()) {
		const path = join(paths.root, name);
		if (isTransient(paths, path)) continue;
		const files = await listFiles(path);
		if (files === undefined) leaveOut(path);
		for (const { file, mode } of files ?? []) {
			const data = await readSmallFile(file, limits.backupFileBytes);
			if (data !== undefined) yield { file: relative(paths.root, file), mode, data: data.toString('base64') };
		}
	}
}

/** Follows links, and skips earlier backups. Returns undefined if the limits are exceeded. */
async function listFiles(top: string): Promise<{ file: string; mode: number }[] | undefined> {
	const found: { file: string; mode: number }[] = [];
	const paths = [top];
	for (const path of paths) {
		const info = await unlessMissing(stat(path), path);
		if (info?.isDirectory()) {
			const names = (await unlessMissing(readdir(path), path)) ?? [];
			if (paths.length + names.length > limits.backupFolderEntries) return undefined;
			paths.push(...names.map((name) => join(path, name)));
		} else if (info?.isFile() && (await headerOf(path)) === undefined) {
			if (info.size > limits.backupFileBytes) return undefined;
			found.push({ file: path, mode: info.mode & 0o777 });
		}
	}
	return found;
}

/** The key, token and config files that the config names outside the home. */
export async function filesElsewhere({ root, config }: HomePaths): Promise<string[]> {
	const loaded = await loadConfig(config).catch(expected);
	const named = loaded instanceof Error ? [] : namedFiles(loaded, '');
	return [...new Set(named)].filter((path) => isAbsolute(path) && !path.startsWith(root + sep));
}

function namedFiles(value: unknown, option: string): string[] {
	if (typeof value === 'string') return /^(extends|wallets?|.*File)$/.test(option) ? [value] : [];
	if (Array.isArray(value)) return value.flatMap((item) => namedFiles(item, option));
	return isTable(value) ? Object.entries(value).flatMap(([key, item]) => namedFiles(item, key)) : [];
}
