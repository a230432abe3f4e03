/**
 * Chooses what a service sees of other users' home directories.
 *
 * Lotus and Curio make their sectors and settings readable by everyone, and keep their keys private. But a repo is
 * often stored in a home that others cannot enter, such as /root. The unit shows the service the needed subdirectories
 * of such a home, in which the usual permissions apply. It hides the rest, even if a group or an ACL admits the
 * service, because installers write tokens into .bashrc.
 *
 * The service can write its config. So a path in the config is shown only if the miner software's files are there.
 */
import { readdir, stat } from 'node:fs/promises';
import { dirname, extname, resolve } from 'node:path';
import { probeStorage } from '../../io/native/storage/probe-storage.ts';
import { readMountTable } from '../../mounts/mount-table.ts';
import { SERVICE_USER } from '../../node/entry/home.ts';
import { type Account, findAccount, succeedsAs } from './account.ts';
import { coveredHomes, type FileView } from './view.ts';

export interface ViewRequest {
	readonly user: Account;
	/** The node's home. */
	readonly home: string;
	/** The subdirectories that the operator has chosen: with a flag, or in the installed unit. */
	readonly trusted: readonly string[];
	/** The directories that the config names. */
	readonly named: readonly string[];
}

/** Matches /home/lotus/.lotusminer in /home/lotus/.lotusminer/storage.json. */
const IN_HOME_DIRECTORY = /^(\/root|\/home\/[^/]+)\/[^/]+/;

/**
 * Succeeds if one of the directories belongs to the user `$0`, or is a store, a repo or a shared config, or has
 * parameters or GPU locks. Many programs have a config.toml, so it counts only in a visible directory at the top of the
 * home.
 */
const HAS_MINER_FILES = `for path; do
	cd "$path" || continue
	[ "$(stat -c %u .)" = "$0" ] && exit
	[ -d sealed ] && [ -d cache ] && exit
	for file in sectorstore.json repo.lock sector-manager.cfg v28-* bellman.*.lock*; do
		[ -e "$file" ] && exit
	done
	grep -qsi StoragePaths storage.json && exit
	case $path in */.* | /root/*/* | /home/*/*/*) ;; *) [ -e config.toml ] && exit ;; esac
done
exit 1`;

export function subdirectoryOf(path: string): string | undefined {
	return IN_HOME_DIRECTORY.exec(path)?.[0];
}

/**
 * For example, the config names /home/lotus/.lotusminer/storage.json, and /home/lotus is closed. The service then sees
 * only .lotusminer in that home. For the user poster-node, every other closed home is hidden as a whole.
 */
export async function planHomes({ user, home, trusted, named }: ViewRequest): Promise<FileView> {
	const ofNodeHome = new Set((await withLinkTargets([home])).map(subdirectoryOf));
	const trustedFolders = new Set([...ofNodeHome, ...(await withLinkTargets(trusted)).map(subdirectoryOf)]);
	const needed = await withLinkTargets([home, ...named, ...trusted]);
	const mounted = await foldersToShow(needed, user, trustedFolders);
	const hidden: string[] = [];
	for (const folder of user.name === SERVICE_USER ? await localHomes() : []) {
		if (!coveredHomes(mounted).includes(folder) && (await isClosed(folder, user))) hidden.push(folder);
	}
	return { mounted, own: mounted.filter((folder) => ofNodeHome.has(folder)), hidden };
}

/**
 * Of the paths in a config, which root does not trust, returns the subdirectories of closed homes that really have the
 * miner's files. If one of them has a storage.json, the stores that it lists are tested too.
 */
export async function confirmedFolders(paths: readonly string[], user: Account): Promise<string[]> {
	const named = await withLinkTargets(paths.flatMap((path) => (extname(path) === '' ? [path] : [path, dirname(path)])));
	const folders = await foldersToShow(named, user);
	const repos = named.filter((path) => folders.includes(subdirectoryOf(path) ?? ''));
	const listed = (await probeStorage('listedStores', [repos])).flatMap((stores) => stores ?? []);
	return [...new Set([...folders, ...(await foldersToShow(await withLinkTargets(listed), user))])];
}

/** The subdirectories of closed homes that contain these paths, if they are trusted or have the miner's files. */
async function foldersToShow(
	paths: readonly string[],
	user: Account,
	trustedFolders: ReadonlySet<string | undefined> = new Set(),
): Promise<string[]> {
	const folders: string[] = [];
	for (const [folder, inside] of Map.groupBy(paths, subdirectoryOf)) {
		if (folder === undefined || !(await isClosed(dirname(folder), user))) continue;
		if (trustedFolders.has(folder) || (await hasMinerFiles(dirname(folder), inside, user))) folders.push(folder);
	}
	return folders;
}

/**
 * A home directory is closed if not everyone may enter it. That holds for the user poster-node even if a group admits
 * it. For any other user, a home that this user may enter is not closed.
 */
export async function isClosed(home: string, user: Account): Promise<boolean> {
	const found = await stat(home).catch(() => undefined);
	if (found === undefined || (found.mode & 0o001) !== 0) return false;
	return user.name === SERVICE_USER || (await succeedsAs(user, ['test', '-x', home])) === false;
}

/** A link such as /srv/sectors can lead into a home directory. */
async function withLinkTargets(paths: readonly string[]): Promise<string[]> {
	const traces = await probeStorage('trace', [paths]);
	return [...paths.map((path) => resolve(path)), ...traces.flatMap((trace) => trace?.target ?? [])];
}

/** Asks as the home's owner, because a network mount may refuse root. */
async function hasMinerFiles(home: string, paths: readonly string[], user: Account): Promise<boolean> {
	const owner = await findAccount((await stat(home)).uid);
	const test = ['sh', '-c', HAS_MINER_FILES, String(user.uid), ...paths];
	return owner !== undefined && (await succeedsAs(owner, test)) === true;
}

/**
 * Every home is a candidate, whatever the config names, because the service may join the group of its owner. One that
 * is a network mount of its own is left out: it could hang, and keep the service from starting.
 */
async function localHomes(): Promise<string[]> {
	const table = await readMountTable();
	const names: string[] = await readdir('/home').catch(() => []);
	return ['/root', ...names.sort().map((name) => `/home/${name}`)].filter((home) => !table.get(home)?.isNetwork);
}
