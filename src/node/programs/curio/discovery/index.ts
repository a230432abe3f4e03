/** How `init` finds Curio. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Discovery, PathContent, Search } from '../../common/discovery.ts';
import type { Findings, Software } from '../../common/findings.ts';
import { type ForeignFile, readForeignToml } from '../../common/foreign-file.ts';
import type { Repo } from '../../common/repos.ts';
import { readStorageFile } from '../../common/storage-file.ts';
import { attach } from './attach.ts';
import { curioAddresses, SAVE_LAYER } from './cluster.ts';
import { isCurioLayer, readCurioLayers } from './layers.ts';
import { askApi } from './running.ts';

/** cmd/curio/main.go */
const CURIO_REPO: Repo = {
	namedBy: 'curio',
	usual: '~/.curio',
	flags: ['repo-path'],
	variables: ['CURIO_REPO_PATH'],
};

export const discovery: Discovery = {
	processNames: ['curio'],
	// Curio gives each call a new TMPDIR (lib/ffiselect/ffiselect.go).
	sharesGpuLock: false,
	repos: [CURIO_REPO],
	repoFiles: [],
	readFolder,
	readToml,
	layers: { advice: SAVE_LAYER, read: readCurioLayers, areMissing },
	// A layer lacks the storage paths, which only the repo has.
	isDescribedBy: () => false,
	askApi,
	// Every machine has the index of the whole cluster.
	findIndexes: async (findings) => findings.all('clusterAdmin').map((target) => ({ target, localStores: [] })),
	findInstances,
	attach,
};

async function readFolder(folder: string, findings: Findings): Promise<PathContent | undefined> {
	const file = join(folder, 'base.toml');
	return existsSync(file) ? readToml(await readForeignToml(file), folder, { findings }) : undefined;
}

async function readToml(
	file: ForeignFile,
	folder: string | undefined,
	{ findings }: Pick<Search, 'findings'>,
): Promise<PathContent | undefined> {
	if (!isCurioLayer(file)) return undefined;
	const beside = folder && join(folder, 'storage.json');
	const sources = beside && existsSync(beside) ? [await readStorageFile(beside, findings)] : [];
	return { sources, layer: { ...file, program: 'curio' } };
}

function areMissing(search: Search): boolean {
	if (search.findings.get('layerSettings') !== undefined) return false;
	return search.attach === 'curio' || curioAddresses(search.env, search.processes).length > 0;
}

/**
 * Adds the settings from the layers to the [[miner_software]] entry. With --attach they go into [curio] instead, from
 * which the entry takes them, so that the operator has only one copy to maintain.
 */
async function findInstances(found: readonly Software[], search: Search): Promise<Software[]> {
	const settings = search.attach === undefined ? search.findings.get('layerSettings') : undefined;
	return found.map((software) => ({ ...software, settings }));
}
