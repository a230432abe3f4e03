/** Checks this node's storage paths. */
import { join } from 'node:path';
import { limits } from '../../../domain/limits.ts';
import { findDenials } from '../../../io/native/storage/obstacles.ts';
import { probeStorage } from '../../../io/native/storage/probe-storage.ts';
import type { Listing } from '../../../io/native/storage/storage-probes.ts';
import { permissionAdvice } from '../../proving/storage/access-advice.ts';
import { type ExaminedNode, type Finding, type Findings, fail, ok } from './finding.ts';

const MOUNT_FIX = 'Mount the disk, or correct the path. A path contains sealed/ and cache/.';

/**
 * For a stopped node, this opens files on every path. A running node samples its files anyway. So beyond its first
 * `limits.doctorOpenedPaths` paths, one passes if its sealed/ directory exists.
 */
export async function* checkPaths({ config, isStopped }: ExaminedNode): Findings {
	const paths = config.storage?.paths ?? [];
	const others = isStopped ? [] : paths.slice(limits.doctorOpenedPaths);
	const found = await probeStorage('exist', [others.map((path) => join(path, 'sealed'))]);
	const present = new Set(others.filter((_, i) => found[i] === true));
	const opened = paths.filter((path) => !present.has(path));
	for (const finding of await inspectPaths(opened)) {
		yield { ...finding, alarm: { code: 'storage-unavailable', subject: finding.path } };
	}
	for (const path of present) yield { ...ok(`${path} has its sealed/ directory`), path };
}

async function inspectPaths(paths: readonly string[]): Promise<(Finding & { readonly path: string })[]> {
	const listings = await probeStorage('inspect', [paths]);
	const denials = await findDenials(paths, listings);
	return paths.map((path, i) => {
		const denial = denials.get(path);
		if (denial === undefined) return { ...pathFinding(path, listings[i] ?? null), path };
		return { ...fail(`cannot read ${denial}`, permissionAdvice('this machine', path, denial)), path };
	});
}

function pathFinding(path: string, listing: Listing | null): Finding {
	if (listing === null) return fail(`${path} does not answer`, 'Repair the mount or its server.');
	const { entries, failure } = listing;
	if (failure !== null) return fail(`cannot read ${path}: ${failure.message}`, MOUNT_FIX);
	return entries.length > 0 ? ok(`${path} is readable`) : fail(`${path} has no sector directories`, MOUNT_FIX);
}
