/** A storage node's paths as `inventory` lists them. The list is the same for all miners, and seldom changes. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { NetworkMount } from '../../../ports/machine.ts';
import type { Holdings } from '../../../ports/vanilla.ts';
import type { ResponseOf } from '../../base/messaging/fields.ts';
import { sectorsByPath } from './pages.ts';
import type { INVENTORY } from './sector-queries.ts';

export interface PathList {
	/** The last entry has the path null. It stands for the sectors whose path is unknown. */
	readonly paths: ResponseOf<typeof INVENTORY>['paths'];
	/** Lets a client say that it has this list already. */
	readonly digest: string;
	/** True while a path is still being listed, so that it may have sectors that the node does not know yet. */
	readonly listing: boolean;
}

/** By path. Null for a local disk. */
export type PathMounts = ReadonlyMap<string | null, NetworkMount | null>;

/** `scans` are the latest of all miners. */
export function listPaths({ paths = [], problems }: Holdings, scans: Iterable<Holdings>, mounts: PathMounts): PathList {
	const outages = problems.filter(({ kind }) => kind !== 'slow');
	// Reversed, so that a path with several problems keeps the first.
	const reasons = new Map<string | null, string>(outages.toReversed().map(({ path, reason }) => [path, reason]));
	const used = new Set<string | null | undefined>();
	for (const scan of scans) for (const at of sectorsByPath(scan).keys()) used.add(scan.paths?.[at]?.path);
	const rows = [...paths, { path: null, id: null }].map(({ path, id }) => ({
		path,
		id,
		problem: reasons.get(path) ?? null,
		inUse: used.has(path),
		...(mounts.has(path) && { mount: mounts.get(path) ?? null }),
	}));
	return {
		paths: rows,
		digest: hash('sha256', JSON.stringify(rows)),
		listing: problems.some(({ cause }) => cause === 'listing'),
	};
}

/**
 * Whether two scans have the same paths and problems. A speed changes with every read, so we compare only whether a
 * path has one.
 */
export function hasSamePaths({ paths: a = [], problems }: Holdings, { paths: b = [], ...other }: Holdings): boolean {
	const areSame = a.every(
		({ path, id, speed }, at) => path === b[at]?.path && id === b[at].id && !speed === !b[at].speed,
	);
	return a.length === b.length && areSame && isDeepStrictEqual(problems, other.problems);
}
