/**
 * Gives a command the view of the files that its service has.
 *
 * The node's home, this program or the miner's repo can be stored in a directory that the node's user cannot enter,
 * such as /root. In the command's own mount namespace, we cover that directory with an empty one, and mount the needed
 * subdirectories into it. Inside those, the usual permissions apply.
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

/**
 * Covers `$1`, and shows `$2` in it. The first call for a directory keeps the original inside the cover, where only
 * root can reach it.
 */
const COVER_AND_SHOW = `
all=.poster-node-covered/all
if ! [ -d "$1/$all" ]; then
	cover=$(mktemp -d)
	mount -t tmpfs -o mode=755 none "$cover"
	mkdir -m 700 "$cover/\${all%/*}" "$cover/$all"
	mount --rbind "$1" "$cover/$all"
	mount --move "$cover" "$1"
	rmdir "$cover"
fi
source=$1/$all/$2
if [ -e "$1/$2" ] || [ -L "$1/$2" ]; then exit; fi
if [ -L "$source" ]; then exec cp -P "$source" "$1"; fi
if [ -d "$source" ]; then mkdir "$1/$2"; elif [ -f "$source" ]; then touch "$1/$2"; else exit; fi
mount --rbind "$source" "$1/$2"`;

/** Shows this program, the paths on the command line, and those that the installed unit shows. */
export async function showOwnFiles(grant: Grant): Promise<void> {
	const { home, config, dir, params, testParameters, source = [] } = grant.flags;
	const program = [INSTALLATION, join(INSTALLATION, 'node_modules'), process.execPath];
	const flagPaths = [dir, params, testParameters, ...source.map((path) => resolve(path))];
	const trusted = [...program, ...flagPaths].filter((path) => path !== undefined);
	// The node's user may be able to replace its home or config with a link. So we follow such a link only to a target
	// that belongs to that user.
	const nodePaths = [home, config ?? home];
	const nodeTargets = await Promise.all(nodePaths.map((path) => followLinks(path, grant.owner?.uid)));
	const trustedTargets = await Promise.all(trusted.map((path) => followLinks(path)));
	const unit = await findUnit(home);
	await show(grant, [...nodePaths, ...nodeTargets, ...trusted, ...trustedTargets, ...(unit?.mounted() ?? [])]);
	// A group may let the node's user enter a home that the unit hides. Hide that one from the command too.
	for (const path of unit?.words('InaccessiblePaths') ?? []) {
		const closed = /^-?(\/root|\/home\/[^/]+)$/.exec(path)?.[1];
		if (closed && grant.owner && (await succeedsAs(grant.owner, ['test', '-x', closed]))) await cover(grant, closed);
	}
}

/** Of the paths in the config, shows those that a new unit would show. */
export async function showMinerFiles(grant: Grant, paths: readonly string[]): Promise<void> {
	if (grant.owner !== undefined) await show(grant, await confirmedFolders(paths, grant.owner));
}

/** A path that cannot be shown stays hidden, and the command reports it if it needs it. */
async function show(grant: Grant, paths: readonly string[]): Promise<void> {
	for (const folder of new Set(paths.flatMap((path) => subdirectoryOf(path) ?? []))) {
		if (grant.owner && (await isClosed(dirname(folder), grant.owner)))
			await cover(grant, dirname(folder), basename(folder));
	}
}

/** Runs the script in the mount namespace of the command, whose pid is `viewer`. */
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
