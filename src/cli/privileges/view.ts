/**
 * Under sudo, a command runs as the node's user. This file, which runs as root, lets that command see the same files as
 * the service.
 *
 * The node's home, this program or the miner's repo can be stored in a home directory that the node's user cannot
 * enter. We call such a directory closed. In the command's own mount namespace, we cover it with an empty directory,
 * and mount only the needed entries into that. Inside those, the usual permissions apply.
 *
 * Example: the miner's repo is /root/.lotusminer. The command sees a /root that contains only .lotusminer.
 */

import { execFile } from 'node:child_process';
import { lstat, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { limits } from '../../domain/limits.ts';
import { succeedsAs } from '../service/account.ts';
import { confirmedFolders, isClosed, subdirectoryOf } from '../service/homes.ts';
import { findUnit, INSTALLATION } from '../service/installed.ts';
import type { Grant } from './grant.ts';

/** The first call for a closed directory covers it. Each call then shows one of its entries, if it names one. */
const COVER_AND_SHOW = `
closed=$1 entry=$2
# The original stays mounted inside the cover, where only root can reach it.
original=.poster-node-covered/all
if ! [ -d "$closed/$original" ]; then
	cover=$(mktemp -d)
	mount -t tmpfs -o mode=755 none "$cover"
	mkdir -m 700 "$cover/.poster-node-covered" "$cover/$original"
	mount --rbind "$closed" "$cover/$original"
	mount --move "$cover" "$closed"
	rmdir "$cover"
fi
source=$closed/$original/$entry
target=$closed/$entry
if [ -e "$target" ] || [ -L "$target" ]; then exit; fi
# A link is copied, because a mount would follow it with root's rights.
if [ -L "$source" ]; then exec cp -P "$source" "$closed"; fi
if [ -d "$source" ]; then mkdir "$target"; elif [ -f "$source" ]; then touch "$target"; else exit; fi
mount --rbind "$source" "$target"`;

/** Shows the node's home and config, this program, the paths on the command line, and what the installed unit shows. */
export async function showOwnFiles(grant: Grant): Promise<void> {
	const unit = await findUnit(grant.flags.home);
	await show(grant, [...(await nodePaths(grant)), ...(await operatorPaths(grant)), ...(unit?.mounted() ?? [])]);
	// The unit hides some home directories that a group lets the node's user enter. Hide those from the command too.
	for (const path of unit?.words('InaccessiblePaths') ?? []) {
		const hidden = /^-?(\/root|\/home\/[^/]+)$/.exec(path)?.[1];
		if (hidden && grant.owner && (await succeedsAs(grant.owner, ['test', '-x', hidden]))) await cover(grant, hidden);
	}
}

/**
 * The node's user may be able to replace its home or config with a link to someone else's files. So we follow such a
 * link only to a target that belongs to that user.
 */
async function nodePaths({ flags: { home, config }, owner }: Grant): Promise<string[]> {
	const paths = [home, config ?? home];
	return [...paths, ...(await Promise.all(paths.map((path) => followLinks(path, owner?.uid))))];
}

/** The operator has chosen this program and typed these paths, so we follow their links to any target. */
async function operatorPaths({ flags: { dir, params, testParameters, source = [] } }: Grant): Promise<string[]> {
	const program = [INSTALLATION, join(INSTALLATION, 'node_modules'), process.execPath];
	const typed = [dir, params, testParameters, ...source.map((path) => resolve(path))];
	const paths = [...program, ...typed].filter((path) => path !== undefined);
	return [...paths, ...(await Promise.all(paths.map((path) => followLinks(path))))];
}

/** The node's user can write any path into the config. So we show only those that really have a miner's files. */
export async function showMinerFiles(grant: Grant, paths: readonly string[]): Promise<void> {
	if (grant.owner !== undefined) await show(grant, await confirmedFolders(paths, grant.owner));
}

/** For /root/.lotusminer/config.toml, this shows all of /root/.lotusminer. A path outside a closed directory needs nothing. */
async function show(grant: Grant, paths: readonly string[]): Promise<void> {
	for (const folder of new Set(paths.flatMap((path) => subdirectoryOf(path) ?? []))) {
		if (grant.owner && (await isClosed(dirname(folder), grant.owner)))
			await cover(grant, dirname(folder), basename(folder));
	}
}

/**
 * Runs the script in the mount namespace of the command, whose pid is `viewer`. If it fails, the path stays hidden, and
 * the command reports that when it needs the path.
 */
async function cover({ viewer }: Grant, closed: string, shown = ''): Promise<void> {
	if (viewer === undefined) return;
	const words = ['-t', String(viewer), '-m', 'sh', '-ec', COVER_AND_SHOW, 'sh', closed, shown];
	await promisify(execFile)('nsenter', words, { timeout: limits.pathProbeMs }).catch(() => undefined);
}

/** A link such as /opt/poster-node can lead into a home directory. Returns `path` if the target has the wrong owner. */
async function followLinks(path: string, requiredOwner?: number): Promise<string> {
	const target = await realpath(path).catch(() => path);
	if (requiredOwner === undefined) return target;
	const stats = await lstat(target).catch(() => undefined);
	return stats?.uid === requiredOwner ? target : path;
}
