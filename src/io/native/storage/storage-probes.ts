/**
 * The program that `probeStorage` runs: it reads one request from stdin, looks at storage paths and prints the answer.
 * Each path has its own timeout. It imports none of the project's code, so that it starts quickly.
 */
import type { Dirent } from 'node:fs';
import { access, open, opendir, readdir, readFile, readlink, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, matchesGlob, resolve, sep } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Trait } from '../../../ports/machine.ts';

export interface ProbeRequest {
	readonly name: keyof Probes;
	readonly args: readonly unknown[];
	readonly timeoutMs: number;
	/** Paths that an earlier process still waits for. They and their contents count as hung without another try. */
	readonly hung: readonly string[];
}

export interface ProbeAnswer {
	readonly value: unknown;
	/** The paths that this process still waits for. */
	readonly hung: readonly string[];
}

export interface Failure {
	readonly code: string;
	readonly message: string;
}

/** `failure` is a failed test read. */
export interface Listing {
	readonly entries: readonly string[];
	readonly failure: Failure | null;
}

interface Findings {
	/** The files with the trait. */
	readonly found: readonly string[];
	/** The names of the sectors without it. */
	readonly plain: readonly string[];
	/** The first sector for which no time was left. */
	readonly next?: string;
}

interface Trace {
	readonly target: string;
	/** The first part of the target that could not be looked up. */
	readonly stop?: { readonly path: string; readonly code: string };
}

/** The limit of Linux. */
const MAX_LINKS = 40;
const DIRECTORIES = ['sealed', 'cache', 'update', 'update-cache'];
/** Entries per directory whose permissions are tested. `poster-node check` reads every sector. */
const SAMPLE = 32;
/** The samples of all paths together. With many paths each gets fewer, so that they all finish within the timeout. */
const SAMPLE_TOTAL = 1024;
/** How long a search that has found everything waits for the other paths, so that the first copy usually wins. */
const GRACE_MS = 2_000;

/** In each answer, null stands for a path that hangs. */
const PROBES = {
	/** Whether each path exists. */
	exist: (paths: readonly string[]) => probeEach(paths, exists),

	/** Each path with its links resolved. Null also if it is missing. */
	realPaths: (paths: readonly string[]) => probeEach(paths, (path) => realpath(path).catch(() => null)),

	/**
	 * Follows each path's links as far as it can. Unlike `realPaths`, it also answers for a missing or forbidden path.
	 * `group` owns the last directory that it reached.
	 */
	trace: (paths: readonly string[]) =>
		probeEach(paths, async (path) => {
			const found = await trace(resolve(path), MAX_LINKS);
			const reached = await stat(found.stop ? dirname(found.stop.path) : found.target).catch(() => undefined);
			return { ...found, group: reached?.gid };
		}),

	/** The id in each path's sectorstore.json. Null also if there is none. */
	storeIds: (paths: readonly string[]) =>
		probeEach(paths, async (path) => {
			const json = await readFile(join(path, 'sectorstore.json'), 'utf8').catch(() => '');
			return /"id"\s*:\s*"([^"]+)"/i.exec(json)?.[1] ?? null;
		}),

	/** The stores that each path's storage.json lists, if it has one. */
	listedStores: (paths: readonly string[]) =>
		probeEach(paths, async (path) => {
			const json = await readFile(join(path, 'storage.json'), 'utf8').catch(() => '');
			return [...json.matchAll(/"path"\s*:\s*"(\/[^"]*)"/gi)].map(([, store = '']) => store);
		}),

	/** The directories that match a pattern and have the file. One that hangs is included, because it may have it. */
	async scan(patterns: readonly string[], file: string): Promise<string[]> {
		const folders = (await Promise.all(patterns.map(expand))).flat();
		const found = await probeEach(folders, (folder) => exists(join(folder, file)));
		return folders.filter((_, i) => found[i] !== false).sort();
	},

	/** The sector directories of each path, after opening a sample of their files. */
	inspect: (paths: readonly string[]) =>
		probeEach(paths, (path) =>
			collectListing(async (entries) => {
				const until = performance.now() + request.timeoutMs / 2;
				entries.push(...(await readdir(path)).filter((name) => DIRECTORIES.includes(name)));
				const maxEntries = Math.min(SAMPLE, Math.ceil(SAMPLE_TOTAL / paths.length));
				for (const name of entries) await openSample(join(path, name), 2, maxEntries, until);
			}),
		),

	/** Searches each path for about `passMs`. It starts at the sector that `from` names for the path, or at the first. */
	withTrait: (paths: readonly string[], trait: Trait, from: Readonly<Record<string, string>>, passMs: number) =>
		probeEach(paths, (path) => findTrait(path, trait, from[path] ?? '', passMs)),

	/** For each path, the name and size of one replica per miner, among the first `maxEntries` entries. */
	sample: (paths: readonly string[], maxEntries: number) =>
		probeEach(paths, async (path) => {
			const replicas = new Map<string, string>();
			const { failure } = await collectListing(async () => {
				for (const folder of [join(path, 'sealed'), join(path, 'update')]) {
					if (!(await exists(folder))) continue;
					let seen = 0;
					for await (const { name } of await opendir(folder)) {
						const miner = /^s-([ft]0\d+)-\d+$/.exec(name)?.[1];
						if (miner !== undefined) replicas.set(miner, join(folder, name));
						if (++seen >= maxEntries) break;
					}
				}
			});
			const sizes: { miner: string; size: number | undefined }[] = [];
			for (const [miner, file] of replicas) sizes.push({ miner, size: (await stat(file).catch(() => null))?.size });
			return { sizes, failure };
		}),

	/** For each path, which of the wanted entries it has. Each is a list of alternatives, such as `cache/s-t01000-7`. */
	async locate(paths: readonly string[], wanted: readonly (readonly string[])[]): Promise<(Listing | null)[]> {
		const names = new Set(wanted.flat());
		const listings: (Listing | null)[] = paths.map(() => null);
		const found = new Set<string>();
		const complete = Promise.withResolvers<void>();
		const all = paths.map(async (path, i) => {
			const listing = await withTimeout(path, () => listWanted(path, names));
			listings[i] = listing;
			for (const entry of listing?.failure === null ? listing.entries : []) found.add(entry);
			if (wanted.every((entries) => entries.some((entry) => found.has(entry)))) complete.resolve();
		});
		await Promise.race([Promise.all(all), complete.promise.then(() => sleep(GRACE_MS))]);
		return listings;
	},
};

export type Probes = typeof PROBES;

function exists(path: string): Promise<boolean> {
	return stat(path).then(
		() => true,
		() => false,
	);
}

async function findTrait(path: string, trait: Trait, from: string, passMs: number): Promise<Findings> {
	const list = async (kind: string): Promise<Map<string, Dirent>> => {
		const entries = await readdir(join(path, kind), { withFileTypes: true }).catch(() => []);
		return new Map(entries.map((entry) => [entry.name, entry]));
	};
	const [sealed, cache] = [await list('sealed'), await list('cache')];
	const [update, updateCache] = [await list('update'), await list('update-cache')];
	const hasTrait = trait === 'link' ? isLinkOutOfStores : lacksTAux;
	// A Snap sector is proven from its updated files alone.
	const replicas = [...new Map([...sealed, ...update])].filter(([name]) => name >= from);
	replicas.sort(([a], [b]) => (a < b ? -1 : 1));
	const until = performance.now() + passMs;
	const found: string[] = [];
	const plain: string[] = [];
	for (const [i, [name, replica]] of replicas.entries()) {
		if (i > 0 && performance.now() >= until) return { found, plain, next: name };
		const folder = (update.has(name) ? updateCache : cache).get(name);
		const entries = folder === undefined ? [replica] : [replica, folder];
		const before = found.length;
		for (const entry of entries) if (await hasTrait(entry)) found.push(join(entry.parentPath, name));
		if (found.length === before) plain.push(name);
	}
	return { found, plain };
}

/**
 * A link does no harm if it leads to the same sector in another store, because the software finds it there. Nor does it
 * in a folder that is no store, which the software cannot have attached.
 */
async function isLinkOutOfStores(entry: Dirent): Promise<boolean> {
	if (!entry.isSymbolicLink()) return false;
	const isInStore = (file: string): Promise<boolean> => exists(join(file, '../../sectorstore.json'));
	const link = join(entry.parentPath, entry.name);
	const target = await realpath(link).catch(() => undefined);
	if (target === undefined || !(await isInStore(link))) return false;
	return basename(target) !== entry.name || !(await isInStore(target));
}

/** A file that we only fail to look at may be there. */
async function lacksTAux(entry: Dirent): Promise<boolean> {
	if (!entry.parentPath.endsWith('cache')) return false;
	const cache = join(entry.parentPath, entry.name);
	const { failure } = await collectListing(() => access(join(cache, 't_aux')));
	return failure?.code === 'ENOENT' && exists(join(cache, 'p_aux'));
}

/** Resolves the parent directory first, and then the last part of the path. It follows at most `links` nested links. */
async function trace(path: string, links: number): Promise<Trace> {
	if (path === sep) return { target: path };
	const above = await trace(dirname(path), links);
	const target = join(above.target, path.slice(dirname(path).length));
	if (above.stop !== undefined || links === 0) return { ...above, target };
	try {
		return await trace(resolve(above.target, await readlink(target)), links - 1);
	} catch (error) {
		const { code = 'unknown' } = error as NodeJS.ErrnoException;
		// EINVAL says that it is not a link.
		return code === 'EINVAL' ? { target } : { target, stop: { path: target, code } };
	}
}

/** Node's `glob` would wait for every directory, so one hung mount would hide all others. */
async function expand(pattern: string): Promise<string[]> {
	let folders: string[] = [sep];
	for (const part of resolve(pattern).split(sep)) {
		if (!/[*?[{]/.test(part)) {
			folders = folders.map((folder) => join(folder, part));
			continue;
		}
		const listings = await probeEach(folders, (folder) => readdir(folder).catch(() => []));
		folders = folders.flatMap((folder, i) => {
			const matching = (listings[i] ?? []).filter((name) => matchesGlob(name, part));
			return matching.map((name) => join(folder, name));
		});
	}
	return folders;
}

/** Opens some files, down to `depth` levels, and rejects if one cannot be opened. It stops at the time `until`. */
async function openSample(directory: string, depth: number, maxEntries: number, until: number): Promise<void> {
	let seen = 0;
	for await (const entry of await opendir(directory)) {
		// Lotus keeps partial downloads in `fetching`.
		if (entry.name === 'fetching') continue;
		if (++seen > maxEntries || performance.now() > until) return;
		const path = join(directory, entry.name);
		if (entry.isDirectory() && depth > 1) await openSample(path, depth - 1, SAMPLE, until);
		else await (await open(path)).close();
	}
}

/** Also reads from one sector, because a hung mount can still list its cached names. */
function listWanted(path: string, names: ReadonlySet<string>): Promise<Listing> {
	return collectListing(async (entries) => {
		for (const kind of DIRECTORIES) {
			const listed = await readdir(join(path, kind)).catch(() => []);
			entries.push(...listed.map((name) => `${kind}/${name}`).filter((entry) => names.has(entry)));
		}
		const [first] = entries;
		if (first === undefined) return;
		await using file = await open(join(path, first, first.includes('cache/') ? 'p_aux' : ''));
		await file.read(new Uint8Array(1));
	});
}

/** `run` adds entries to the list. If it fails, the result has those found so far, and the failure. */
async function collectListing(run: (entries: string[]) => Promise<void>): Promise<Listing> {
	const entries: string[] = [];
	try {
		await run(entries);
		return { entries, failure: null };
	} catch (error) {
		const { code = 'unknown', message } = error as NodeJS.ErrnoException;
		return { entries, failure: { code, message } };
	}
}

function probeEach<T>(paths: readonly string[], run: (path: string) => Promise<T>): Promise<(T | null)[]> {
	return Promise.all(paths.map((path) => withTimeout(path, () => run(path))));
}

/** Returns null if the path does not answer in time, or lies in one that is known to hang. */
async function withTimeout<T>(path: string, run: () => Promise<T>): Promise<T | null> {
	if (request.hung.some((hung) => `${path}${sep}`.startsWith(`${hung}${sep}`))) return null;
	waiting.add(path);
	return Promise.race([run().finally(() => waiting.delete(path)), sleep(request.timeoutMs, null)]);
}

const waiting = new Set<string>();
const request = JSON.parse(await text(process.stdin)) as ProbeRequest;
const value = await (PROBES[request.name] as (...args: readonly unknown[]) => Promise<unknown>)(...request.args);
const answer: ProbeAnswer = { value, hung: [...waiting] };
// A normal exit would wait for the threads that hang.
process.stdout.write(`${JSON.stringify(answer)}\n`, () => process.kill(process.pid, 'SIGKILL'));
