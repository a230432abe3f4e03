/**
 * Reads the paths that an operator names for `init` or `roster miner import`, such as the repos of several miners.
 *
 * A source is what one file or repo says: its miners, storage paths, full nodes and so on. `Findings` takes each of
 * these facts from the first source that has it. But the miners and storage paths of all sources must add up, so they
 * are merged into extra sources, which go first.
 *
 * Example: the repos a and b have the miners f01000 and f01001. The sources are then "a, b" with both miners, a, and b.
 *
 * Layers, the settings that the operator has saved from a program's database, override each other. All layers of one
 * program therefore make one source.
 */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { PosterError } from '../../../domain/errors.ts';
import { parseFil } from '../../../input/values.ts';
import { compact } from '../../base/config/load/normalize.ts';
import type { PathContent } from '../../programs/common/discovery.ts';
import type { Facts, Findings, Source } from '../../programs/common/findings.ts';
import { listSectorMiners } from '../../programs/common/sector-files.ts';
import { DISCOVERIES, LAYER_ADVICE, PROGRAMS } from '../../programs/index.ts';
import { readPath, STDIN } from './read-path.ts';

/** The facts that do not add up. */
const SINGLE_FACTS = [
	['prover', 'provers'],
	['fullNodes', 'full nodes'],
	['params', 'parameters'],
] as const;

const byOrigin = (a: Source, b: Source): number => a.origin.localeCompare(b.origin, 'en');
const hasFact = (source: Source, key: keyof Facts): boolean => [source[key] ?? []].flat().length > 0;

export interface FleetOptions {
	readonly env: NodeJS.ProcessEnv;
	/** False if the miners are known already. */
	readonly needsMiners: boolean;
}

/** Adds to `findings`, and returns the single sources. Rejects with the name of the first path that is unusable. */
export async function addFleet(
	findings: Findings,
	paths: readonly string[],
	{ env, needsMiners }: FleetOptions,
): Promise<readonly Source[]> {
	const sources: Source[] = [];
	const layers: NonNullable<PathContent['layer']>[] = [];
	for (const path of new Set(paths.map((typed) => (typed === STDIN ? typed : resolve(typed))))) {
		const { sources: found, layer } = await readPath(path, findings, env);
		if (found.length === 0 && layer === undefined) throw unknownPath(path);
		const hasOnlyOrigins = found.every((source) => Object.keys(source).length === 1);
		if (layer === undefined && hasOnlyOrigins)
			findings.notes.push(`Nothing is taken from ${path}. Commented-out lines do not count.`);
		sources.push(...found);
		if (layer !== undefined) layers.push(layer);
	}
	// Sort the sources, so that the order of the paths does not decide which one wins. Only the miners keep the typed
	// order, because each --sender belongs to the miner at its position.
	const ranked = sources.toSorted(byOrigin);
	for (const [program, files] of Map.groupBy(layers, (layer) => layer.program)) {
		const stacked = PROGRAMS[program].discovery.layers?.read(files, findings);
		if (stacked !== undefined) sources.push(stacked);
	}
	if (needsMiners) await completeMiners(sources, findings);
	// The sources that were added since the sort come last.
	ranked.push(...sources.slice(ranked.length));
	findings.add(...mergedSources(ranked, sources), ...ranked);
	for (const [key, what] of SINGLE_FACTS) {
		const isOverruled = (source: Source): boolean =>
			hasFact(source, key) && !isDeepStrictEqual(source[key], findings.get(key));
		const winner = findings.origin(key);
		for (const { origin } of ranked.filter(isOverruled))
			findings.notes.push(`The ${what} of ${origin} are not taken, because those of ${winner} come first.`);
	}
	return sources;
}

/** Sector files count only if no source names a miner. */
async function completeMiners(sources: Source[], findings: Findings): Promise<void> {
	for (const { findMiners } of DISCOVERIES) sources.push(...((await findMiners?.(sources, findings)) ?? []));
	if (sources.some(({ miners = [] }) => miners.length > 0)) return;
	sources.push(await listSectorMiners([...new Set(sources.flatMap(({ storage }) => storage?.paths ?? []))], findings));
}

/** One source for each fact that adds up, so that each names its own origins. */
function mergedSources(sources: readonly Source[], asTyped: readonly Source[]): Source[] {
	const combine = <K extends keyof Facts>(
		key: K,
		merge: (values: Facts[K][]) => Facts[K],
		from = sources,
	): Source[] => {
		const withFact = from.filter((source) => hasFact(source, key));
		const origin = [...new Set(withFact.map((source) => source.origin))].join(', ');
		return withFact.length === 0 ? [] : [{ origin, [key]: merge(withFact.map((source) => source[key] as Facts[K])) }];
	};
	const repos = sources.filter((source) => source.repos !== undefined);
	return [
		...combine('miners', union, asTyped),
		...combine('sectorSizes', union),
		...combine('storage', combineStorage),
		...combine('minerApis', union, repos),
		...combine('repos', union),
		...combine('maxFee', (fees) => fees.reduce((a, b) => (parseFil(b) > parseFil(a) ? b : a))),
	];
}

function union<T>(lists: readonly (readonly T[])[]): T[] {
	return [...new Set(lists.flat())];
}

/** [storage] can name only one Damocles config, so the stores of further managers become plain `paths`. */
function combineStorage(all: readonly Facts['storage'][]): Facts['storage'] {
	const unionIfAny = (lists: readonly unknown[]): unknown[] | undefined => {
		const items = [...new Set(lists.flatMap((list) => list ?? []))];
		return items.length === 0 ? undefined : items;
	};
	const manager = all.map(({ section }) => section['damocles_config']).find(Boolean);
	const plainPaths = ({ section, paths }: Facts['storage']): unknown => {
		const isFurtherManager = (section['damocles_config'] ?? manager) !== manager;
		return isFurtherManager ? paths : section['paths'];
	};
	const section = compact({
		paths: unionIfAny(all.map(plainPaths)),
		lotus_storage: unionIfAny(all.map((storage) => storage.section['lotus_storage'])),
		damocles_config: manager,
	});
	return { section, paths: union(all.map(({ paths }) => paths)) };
}

function unknownPath(path: string): PosterError {
	const stats = existsSync(path) ? statSync(path) : undefined;
	if (stats?.isFile() && stats.size === 0) {
		return new PosterError('config-missing', `${path} is empty`, {
			advice: ['The command that wrote it may have failed.', ...LAYER_ADVICE].join(' '),
		});
	}
	const problem = path === STDIN || existsSync(path) ? 'is not a config of known miner software' : 'does not exist';
	return new PosterError('config-missing', `${path === STDIN ? 'standard input' : path} ${problem}`, {
		advice:
			'Give the repo, a config file or a saved layer of your miner software, a storage.json, a storage path, or a file that lists miners.',
	});
}
