/** Collects what the given files, the environment and the usual repos say about this machine. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { Caller } from '../../../compat/adapter-list.ts';
import { PosterError } from '../../../domain/errors.ts';
import { endpointsFromEnv, fromEnv } from '../../base/config/environment.ts';
import { expandPath } from '../../base/config/paths.ts';
import { readCurioLayer } from './curio.ts';
import { readDamoclesFile } from './damocles.ts';
import type { Findings, Source } from './findings.ts';
import { readLotusRepo } from './lotus.ts';

/** Each repo's default location, and the variables that move it (lotus `cli/`, curio `cmd/curio/main.go`, damocles `internal/global.go`). */
const DAEMON_REPO = ['~/.lotus', 'LOTUS_PATH'] as const;
const MINER_REPOS = {
	lotus: [
		['~/.lotusminer', 'LOTUS_MINER_PATH', 'LOTUS_STORAGE_PATH'],
		['~/.lotusworker', 'LOTUS_WORKER_PATH', 'WORKER_PATH'],
	],
	curio: [['~/.curio', 'CURIO_REPO_PATH']],
	damocles: [['~/.damocles-manager', 'DAMOCLES_PATH', 'VENUS_SECTOR_MANAGER_PATH', 'VSM_PATH']],
} as const;
const DAMOCLES_FILES = ['sector-manager.cfg', 'ext-prover.cfg'];

/** Rejects `config-…` if a path in `from` or a variable is unusable. A problem with a default repo is only recorded. */
export async function addSources(
	findings: Findings,
	{ from = [], attach }: { readonly from?: readonly string[]; readonly attach?: Caller },
	env: NodeJS.ProcessEnv,
): Promise<void> {
	for (const path of from) {
		const layer = attach === 'curio' && isConfigFile(path) ? await readCurioLayer(resolve(path)) : undefined;
		const sources = layer === undefined ? await readPath(resolve(path), findings) : [layer];
		if (sources.length === 0) {
			throw new PosterError(
				'config-missing',
				`--from ${path} ${existsSync(path) ? 'is not a Lotus or Damocles config' : 'does not exist'}`,
				{
					advice:
						'Give a Lotus repo, its config.toml or storage.json, a Damocles home, its sector-manager.cfg or ext-prover.cfg, or a damocles-worker config. With --attach curio, give a Curio repo or a layer that names the miners.',
				},
			);
		}
		findings.add(...sources);
	}
	// The machine's default miner may not be the one that --from names. A Curio layer lacks the repo's storage paths.
	const named = attach === 'lotus' ? findings.get('minerApi') : (findings.get('miners') ?? findings.get('minerApi'));
	const hasMiner = named !== undefined && from.length > 0 && attach !== 'curio';
	const systems = attach === undefined ? (['lotus', 'damocles'] as const) : [attach];
	findings.add({
		origin: 'FULLNODE_API_INFO',
		fullNodes: findings.get('fullNodes') ?? endpointsFromEnv(env, 'FULLNODE_API_INFO'),
	});
	for (const origin of hasMiner || (attach ?? 'lotus') !== 'lotus' ? [] : ['MINER_API_INFO', 'STORAGE_API_INFO'])
		findings.add({ origin, minerApi: endpointsFromEnv(env, origin)?.[0] });
	findings.add({
		origin: 'FIL_PROOFS_PARAMETER_CACHE',
		params: fromEnv(env, 'FIL_PROOFS_PARAMETER_CACHE', expandPath),
	});
	const repos = [
		...(findings.get('fullNodes') === undefined ? [DAEMON_REPO] : []),
		...(hasMiner ? [] : systems.flatMap((system) => [...MINER_REPOS[system]])),
	];
	for (const [usual, ...variables] of repos) {
		const repo = variables.map((name) => fromEnv(env, name, expandPath)).find(Boolean) ?? expandPath(usual);
		const read = (): Promise<Source[]> => readPath(repo, findings);
		const sources = await (usual === DAEMON_REPO[0] ? findings.optional(repo, read) : findings.storageFile(repo, read));
		findings.add(...(sources ?? []));
	}
}

function isConfigFile(path: string): boolean {
	return (
		existsSync(path) && !statSync(path).isDirectory() && !['api', 'token', 'storage.json'].includes(basename(path))
	);
}

/** A file implies the other files of its repo. */
async function readPath(path: string, findings: Findings): Promise<Source[]> {
	if (!existsSync(path)) return [];
	const isFolder = statSync(path).isDirectory();
	const folder = isFolder ? path : dirname(path);
	const config = isConfigFile(path) ? path : undefined;
	const siblings =
		isFolder || DAMOCLES_FILES.includes(basename(path)) ? DAMOCLES_FILES.map((name) => join(folder, name)) : [];
	const files = siblings.length === 0 && config !== undefined ? [config] : siblings;
	const damocles = (await Promise.all(files.map((file) => readDamoclesFile(file, findings)))).filter(
		(source) => source !== undefined,
	);
	return damocles.length > 0 ? damocles : [(await readLotusRepo(folder, findings, config)) ?? []].flat();
}
