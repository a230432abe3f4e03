/** Checks this node's storage paths. */
import { join } from 'node:path';
import { limits } from '../../../domain/limits.ts';
import { probeStorage } from '../../../io/native/storage/probe-storage.ts';
import type { Listing } from '../../../io/native/storage/storage-probes.ts';
import { permissionAdvice } from '../../proving/storage/path-alarms.ts';
import { type ExaminedNode, type Finding, type Findings, fail, ok } from './finding.ts';

const MOUNT_FIX = 'Mount the disk, or correct the path. A path contains sealed/ and cache/.';

/** A running node samples its files anyway, so most of its paths only have to show their sealed/ directory. */
export async function* checkPaths({ config, isStopped }: ExaminedNode): Findings {
	const paths = config.storage?.paths ?? [];
	const others = isStopped ? [] : paths.slice(limits.doctorOpenedPaths);
	const found = await probeStorage('exist', [others.map((path) => join(path, 'sealed'))]);
	const present = new Set(others.filter((_, i) => found[i] === true));
	const opened = paths.filter((path) => !present.has(path));
	const listings = await probeStorage('inspect', [opened]);
	for (const [i, path] of opened.entries())
		yield { ...pathFinding(path, listings[i] ?? null), path, alarm: { code: 'storage-unavailable', subject: path } };
	for (const path of present) yield { ...ok(`${path} has its sealed/ directory`), path };
}

function pathFinding(path: string, listing: Listing | null): Finding {
	if (listing === null) return fail(`${path} does not answer`, 'Repair the mount or its server.');
	const { entries, failure } = listing;
	if (failure === null) {
		return entries.length > 0 ? ok(`${path} is readable`) : fail(`${path} has no sector directories`, MOUNT_FIX);
	}
	const grant = permissionAdvice('this machine', path);
	return fail(`cannot read ${path}: ${failure.message}`, failure.code === 'EACCES' ? grant : MOUNT_FIX);
}
