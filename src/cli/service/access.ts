/**
 * Works out which files of other users a service needs, and what keeps it from reading them.
 *
 * `service` and `doctor` use it through privileges/unit.ts. `planView` chooses what the unit shows and hides (see
 * homes.ts). `accessProblems` then tests each path as the service's user, and gives a fix for each that fails.
 */
import { lstat } from 'node:fs/promises';
import { dirname, extname, join, relative } from 'node:path';
import { probeStorage } from '../../io/native/storage/probe-storage.ts';
import { mountOf, readMountTable } from '../../mounts/mount-table.ts';
import type { Config } from '../../node/entry/config.ts';
import { isWithin, SERVICE_USER, walletsOf } from '../../node/entry/home.ts';
import { secretFiles } from '../../node/entry/programs.ts';
import { shellCommand } from '../../text/shell.ts';
import { type Account, succeedsAs } from './account.ts';
import { isClosed, planHomes, subdirectoryOf } from './homes.ts';
import type { WritableFolder } from './unit.ts';
import type { FileView } from './view.ts';

export interface ServedNode {
	readonly config: Config;
	readonly configFile: string;
	readonly home: string;
	readonly owner: Account;
}

export interface AccessProblem {
	readonly path: string;
	readonly fix: string;
}

/**
 * `shown` are the directories that the installed unit shows. The new unit keeps them without looking for the miner's
 * files, because their disk may be unmounted just now.
 */
export async function planView(
	node: ServedNode,
	writable: readonly WritableFolder[],
	shown: readonly string[] = [],
): Promise<FileView> {
	const { config, configFile, home, owner } = node;
	const named = [...writable.map(({ path }) => path), ...dataFolders(config), ...settingFiles(node).map(dirname)];
	// The operator chose a config outside the home, so its directory is shown. The service could replace one inside the
	// home with a link to anywhere.
	const trusted = isWithin(configFile, home) ? shown : [dirname(configFile), ...shown];
	const homes = await planHomes({ user: owner, home, trusted, named });
	const view = { ...homes, runtime: await runtimeFolders(writable, owner) };
	if (owner.name !== SERVICE_USER) return view;
	const hidden = [...view.hidden, ...secretFiles(reposOf(config))];
	return { ...view, hidden, writableDisks: await writableDisks(writable, config.storage?.paths ?? []) };
}

/** The mount points that have both a storage path and a directory that the node writes to. See `FileView`. */
async function writableDisks(writable: readonly WritableFolder[], stores: readonly string[]): Promise<string[]> {
	const table = await readMountTable();
	const diskOf = (path: string): string => mountOf(table, path)?.point ?? '/';
	const written = new Set(writable.map(({ path }) => diskOf(path)));
	return [...written.intersection(new Set(stores.map(diskOf)))].filter((disk) => disk !== '/');
}

/** The directories in /run that the node writes to and its user owns. The unit creates them again after a reboot. */
async function runtimeFolders(writable: readonly WritableFolder[], { uid }: Account): Promise<string[]> {
	if (uid === 0) return [];
	const folders = new Set(writable.flatMap(({ path }) => /^\/run\/[\w-]+(?=\/|$)/.exec(path)?.[0] ?? []));
	const owned: string[] = [];
	for (const folder of folders) {
		if ((await lstat(folder).catch(() => undefined))?.uid === uid) owned.push(folder);
	}
	return owned;
}

/** What the service cannot read even with these mounts. The node itself tests the files below a storage path. */
export async function accessProblems(node: ServedNode, { mounted }: FileView): Promise<AccessProblem[]> {
	const { config, owner } = node;
	const shownFolderOf = (path: string): string | undefined => mounted.find((folder) => isWithin(path, folder));
	// Each test starts a process, and many paths have the same parents.
	const cache = new Map<string, Promise<boolean>>();
	const denies: Denies = (test, path) =>
		cache.getOrInsertComputed(test + path, () => isDenied(owner, test, path, shownFolderOf(path)));
	const credentials = credentialFiles(config);
	const files = [...settingFiles(node), ...credentials];
	const paths = [...new Set([...files, ...dataFolders(config)])];
	const realPaths = await probeStorage('realPaths', [paths]);
	const table = await readMountTable();
	// Keyed by the file or directory to fix, so that many paths behind one closed directory give one problem.
	const problems = new Map<string, AccessProblem>();
	for (const [index, path] of paths.entries()) {
		const realPath = realPaths[index];
		// The node reports a path that is missing or hangs.
		if (!realPath) continue;
		const isCredential = credentials.includes(path);
		const shownFolder = shownFolderOf(realPath);

		const hidden = shownFolder === undefined ? await hiddenFolder(realPath, owner) : undefined;
		if (hidden !== undefined) {
			if (isCredential) problems.set(realPath, { path, fix: credentialFix(node) });
			else problems.set(hidden, { path, fix: showFix(hidden) });
			continue;
		}

		const closed = await closedFolder(realPath, shownFolder ?? '/', denies);
		const isBlocked = closed !== undefined || (files.includes(path) && (await denies('-r', realPath)));
		if (!isBlocked) continue;
		const obstacle = closed ?? realPath;
		// An ACL cannot help on a network mount. The node's own check of a storage path has the fix.
		if (mountOf(table, obstacle)?.isNetwork && config.storage?.paths.includes(path)) continue;
		problems.set(obstacle, { path, fix: permissionFix(node, realPath, obstacle, isCredential) });
	}
	return [...problems.values()];
}

/** Whether the service's user may not read (`-r`) or enter (`-x`) the path. */
type Denies = (test: '-r' | '-x', path: string) => Promise<boolean>;

/** If the path is in another user's closed home, the part of that home which the unit would have to show. */
async function hiddenFolder(path: string, user: Account): Promise<string | undefined> {
	const inHome = subdirectoryOf(path);
	return inHome !== undefined && (await isClosed(dirname(inHome), user)) ? inHome : undefined;
}

/** The topmost directory between `top` and the path that the user may not enter. */
async function closedFolder(path: string, top: string, denies: Denies): Promise<string | undefined> {
	for (const folder of foldersAbove(path)) {
		if (isWithin(folder, top) && (await denies('-x', folder))) return folder;
	}
	return undefined;
}

/** `obstacle` is the path itself, or a directory above it. */
function permissionFix(node: ServedNode, path: string, obstacle: string, isCredential: boolean): string {
	const { home, owner } = node;
	if (isWithin(path, home)) return `Run ${sudo('chown', `${owner.name}:`, obstacle)}.`;
	if (isCredential) return credentialFix(node);
	return `Run ${sudo('setfacl', '-m', `u:${owner.name}:${obstacle === path ? 'r' : 'x'}`, obstacle)}.`;
}

function showFix(folder: string): string {
	return `The unit shows ${folder} only if it finds a store, a repo or parameters there. Mount its disk, or add BindPaths=${folder} in a drop-in. Then install the unit again.`;
}

/** A node refuses a key or token that two users can read, and a repo's token is stronger than it needs. */
function credentialFix({ home, owner, configFile }: ServedNode): string {
	const copy = sudo('install', '-o', owner.name, '-m', '600', 'FILE', home);
	return `Give the node a file of its own with ${copy}, and name that in ${configFile}. docs/setup.md#tokens says which token suffices.`;
}

/** True only if the path exists and the user lacks the permission. */
async function isDenied(user: Account, test: '-r' | '-x', path: string, mount = '/'): Promise<boolean> {
	const script = `test -x . && { test ${test} "$0" || ! test -e "$0"; }`;
	return (await succeedsAs(user, ['sh', '-c', script, `./${relative(mount, path)}`], mount)) === false;
}

/** From the top down, without `/`. */
function foldersAbove(path: string): string[] {
	const parent = dirname(path);
	return parent === '/' ? [] : [...foldersAbove(parent), parent];
}

function dataFolders({ storage, proofs }: Config): string[] {
	return [...(storage?.paths ?? []), proofs.testParameters ?? proofs.params];
}

export function reposOf({ storage, lotusWorker, minerSoftware = [] }: Config): string[] {
	const ofStorage = storage?.lotusStorage?.map((path) => dirname(fileIn(path, 'storage.json'))) ?? [];
	return [
		...new Set([...ofStorage, ...(lotusWorker?.repos ?? []), ...minerSoftware.flatMap(({ repo }) => repo ?? [])]),
	];
}

function settingFiles({ config, configFile }: ServedNode): string[] {
	const { storage, minerSoftware = [] } = config;
	return [
		configFile,
		config.extends,
		...(storage?.lotusStorage ?? []).map((path) => fileIn(path, 'storage.json')),
		storage?.damoclesConfig && fileIn(storage.damoclesConfig, 'sector-manager.cfg'),
		...minerSoftware.map((record) => (record.repo ? join(record.repo, 'config.toml') : record.configFile)),
	].filter((path) => path !== undefined);
}

/** These options name either the file or its directory. */
function fileIn(path: string, name: string): string {
	return extname(path) === extname(name) ? path : join(path, name);
}

function credentialFiles({ chain, storage, lotusWorker, submitter, minerSoftware = [] }: Config): string[] {
	const servers = [
		[chain, chain?.fallback, storage?.lotusMiner, storage?.proxy, lotusWorker?.apiInfo].flat(),
		minerSoftware.flatMap(({ api, fullNodes }) => [...api, ...fullNodes]),
	].flat();
	return [
		...servers.map((server) => (typeof server === 'object' ? server.tokenFile : undefined)),
		...walletsOf(submitter).filter((wallet) => wallet !== 'node'),
		storage?.curioSecretFile,
	].filter((path) => path !== undefined);
}

function sudo(...words: readonly string[]): string {
	return `\`${shellCommand(['sudo', ...words])}\``;
}
