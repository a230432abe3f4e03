/** Reads the paths that an operator names for `init` or `roster miner import`. Their miners and storage paths add up. */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { PosterError } from '../../../domain/errors.ts';
import { parseFil } from '../../../input/values.ts';
import { compact } from '../../base/config/normalize.ts';
import type { Facts, Findings, Source } from '../../programs/common/findings.ts';
import type { ForeignFile } from '../../programs/common/foreign-file.ts';
import { readCurioLayers } from '../../programs/curio/layers.ts';
import { GET_BASE_LAYER } from '../../programs/curio/login.ts';
import { askMiner, listSectorMiners } from './probes.ts';
import { readPath, STDIN } from './read-path.ts';

/** The facts that do not add up. */
const SINGLE_FACTS = [
	['prover', 'provers'],
	['fullNodes', 'full nodes'],
	['params', 'parameters'],
] as const;

const byOrigin = (a: Source, b: Source): number => a.origin.localeCompare(b.origin, 'en');
const has = (source: Source, key: keyof Facts): boolean => [source[key] ?? []].flat().length > 0;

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
	const layers: ForeignFile[] = [];
	for (const path of new Set(paths.map((typed) => (typed === STDIN ? typed : resolve(typed))))) {
		const { sources: found, layer } = await readPath(path, findings, env);
		if (found.length === 0 && layer === undefined) throw unknownPath(path);
		if (layer === undefined && found.every((source) => Object.keys(source).length === 1))
			findings.notes.push(`Nothing is taken from ${path}. Commented-out lines do not count.`);
		sources.push(...found);
		if (layer !== undefined) layers.push(layer);
	}
	// The order of the paths must not decide. Only the miners keep it, because --sender follows them.
	const ranked = sources.toSorted(byOrigin);
	if (layers.length > 0) sources.push(readCurioLayers(layers, findings));
	if (needsMiners) await completeMiners(sources, findings);
	ranked.push(...sources.slice(ranked.length));
	findings.add(...combined(ranked, sources), ...ranked);
	for (const [key, what] of SINGLE_FACTS) {
		const others = ranked.filter((source) => has(source, key) && !isDeepStrictEqual(source[key], findings.get(key)));
		for (const { origin } of others)
			findings.notes.push(
				`The ${what} of ${origin} are not taken, because those of ${findings.origin(key)} come first.`,
			);
	}
	return sources;
}

/** A lotus-miner's files do not name its miner. Other sector files count only if no source names a miner. */
async function completeMiners(sources: Source[], findings: Findings): Promise<void> {
	const isNamed = (): boolean => sources.some(({ miners = [] }) => miners.length > 0);
	const asksAll = !isNamed() && !sources.some(({ kind }) => kind === 'lotus-miner');
	const repos = sources.filter(({ kind, minerApis }) => kind === 'lotus-miner' || (asksAll && minerApis !== undefined));
	const answers = await Promise.all(
		repos.map(async ({ origin, kind, storage, minerApis: [api] = [] }) => {
			const ask = api && (() => askMiner(api, findings, storage === undefined));
			const answer = ask && (await findings.optional(`lotus-miner (${origin})`, ask));
			return answer ?? (kind === undefined ? undefined : listSectorMiners(storage?.paths ?? [], findings));
		}),
	);
	const unknown = repos.filter(({ kind }, i) => kind !== undefined && !answers[i]?.miners?.length);
	// A single repo leaves the search to the other sources of `init`.
	if (unknown.length > 0 && sources.length > 1) {
		throw new PosterError(
			'config-miner',
			`cannot find the miner of ${unknown.map(({ origin }) => origin).join(', ')}`,
			{
				advice:
					'Nothing was changed. Its lotus-miner does not answer, and its storage paths show no sector. Start it, or list the miners with --miner.',
			},
		);
	}
	sources.push(...answers.filter((answer) => answer !== undefined));
	if (isNamed()) return;
	sources.push(await listSectorMiners([...new Set(sources.flatMap(({ storage }) => storage?.paths ?? []))], findings));
}

/** One source for each fact that adds up, so that each names its own origins. */
function combined(sources: readonly Source[], asTyped: readonly Source[]): Source[] {
	const combine = <K extends keyof Facts>(
		key: K,
		merge: (values: Facts[K][]) => Facts[K],
		from = sources,
	): Source[] => {
		const having = from.filter((source) => has(source, key));
		const origin = [...new Set(having.map((source) => source.origin))].join(', ');
		return having.length === 0 ? [] : [{ origin, [key]: merge(having.map((source) => source[key] as Facts[K])) }];
	};
	const repos = sources.filter(({ kind }) => kind === 'lotus-miner');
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

/** The config follows only one manager and one miner API, so the paths of further managers are listed. */
function combineStorage(all: readonly Facts['storage'][]): Facts['storage'] {
	const first = (key: string): unknown => all.map(({ section }) => section[key]).find(Boolean);
	const listed = (lists: readonly unknown[]): unknown[] | undefined => {
		const items = [...new Set(lists.flatMap((list) => list ?? []))];
		return items.length === 0 ? undefined : items;
	};
	const manager = first('damocles_config');
	const section = compact({
		paths: listed(
			all.map(({ section: own, paths }) => ((own['damocles_config'] ?? manager) === manager ? own['paths'] : paths)),
		),
		lotus_storage: listed(all.map(({ section: own }) => own['lotus_storage'])),
		lotus_miner: first('lotus_miner'),
		damocles_config: manager,
	});
	return { section, paths: union(all.map(({ paths }) => paths)) };
}

function unknownPath(path: string): PosterError {
	const stats = existsSync(path) ? statSync(path) : undefined;
	if (stats?.isFile() && stats.size === 0) {
		return new PosterError('config-missing', `${path} is empty`, {
			advice: `The command that wrote it may have failed. Curio needs its database login, as in \`${GET_BASE_LAYER}\`.`,
		});
	}
	const problem = path === STDIN || existsSync(path) ? 'is not a config of Lotus, Curio or Damocles' : 'does not exist';
	return new PosterError('config-missing', `${path === STDIN ? 'standard input' : path} ${problem}`, {
		advice:
			'Give a Lotus repo, a saved Curio layer, a Damocles home or worker config, a storage.json, a storage path, or a file that lists miners.',
	});
}
