/** Collects what the given files, the environment and the usual repos say about this machine. */
import { existsSync } from 'node:fs';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { Caller } from '../../../compat/adapter-list.ts';
import type { Role } from '../../../domain/roster.ts';
import { minersText } from '../../../text/lists.ts';
import { endpointsFromEnv, fromEnv } from '../../base/config/environment.ts';
import { expandPath } from '../../base/config/paths.ts';
import { type Endpoint, Findings, type Source } from './findings.ts';
import { addFleet } from './fleet.ts';
import { SECTOR_FILES } from './probes.ts';
import { readPath } from './read-path.ts';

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

export const STORAGE_ADVICE =
	'Correct the file or its permissions, name the directories with --storage, or leave storage out of --roles.';

export interface SourceFlags {
	readonly from?: readonly string[];
	readonly attach?: Caller;
	readonly roles?: readonly Role[];
	readonly join?: string;
}

function repoPath([usual, ...variables]: readonly [string, ...string[]], env: NodeJS.ProcessEnv): string {
	return variables.map((name) => fromEnv(env, name, expandPath)).find(Boolean) ?? expandPath(usual);
}

export function hasMinerRepo(env: NodeJS.ProcessEnv): boolean {
	return Object.values(MINER_REPOS).some((repos) => repos.some((names) => existsSync(repoPath(names, env))));
}

/** The full nodes of FULLNODE_API_INFO and of the Lotus daemon's repo. */
export async function localFullNodes(env: NodeJS.ProcessEnv): Promise<readonly Endpoint[]> {
	const [findings, repo] = [new Findings(), repoPath(DAEMON_REPO, env)];
	const { sources = [] } = (await findings.optional(repo, () => readPath(repo, findings, env))) ?? {};
	return [...(endpointsFromEnv(env, 'FULLNODE_API_INFO') ?? []), ...sources.flatMap(({ fullNodes = [] }) => fullNodes)];
}

/** Rejects `config-…` if a path in `from` or a variable is unusable. A problem with a default repo is only recorded. */
export async function addSources(
	findings: Findings,
	{ from = [], attach, roles, join }: SourceFlags,
	env: NodeJS.ProcessEnv,
): Promise<void> {
	const needsStorage = findings.get('storage') === undefined && (roles?.includes('storage') ?? true);
	const needsMiners = findings.get('miners') === undefined && join === undefined;
	const given = await addFleet(findings, from, { env, needsMiners });
	const taken = findings.get('miners') ?? [];
	const skipped = new Set(given.flatMap(({ miners = [] }) => miners).filter((miner) => !taken.includes(miner)));
	if (!needsMiners && skipped.size > 0) {
		findings.notes.push(
			`Skipped ${minersText([...skipped].map(minerAddress))} of --from, because the miners come from ${findings.origin('miners')}. To add miners, run \`poster-node roster miner import\`.`,
		);
	}
	if (needsStorage) findings.requireReadable(STORAGE_ADVICE);
	const system = attach ?? (given.some(({ kind }) => kind === 'curio') ? 'curio' : undefined);
	// The machine's default miner may not be the one that --from names. A Curio layer lacks the repo's storage paths.
	const miners = system === 'lotus' || findings.origin('miners') === SECTOR_FILES ? undefined : findings.get('miners');
	const hasMiner = (miners ?? findings.get('minerApis')) !== undefined && from.length > 0 && system !== 'curio';
	const systems = system === undefined ? (['lotus', 'damocles'] as const) : [system];
	findings.add({
		origin: 'FULLNODE_API_INFO',
		fullNodes: findings.get('fullNodes') ?? endpointsFromEnv(env, 'FULLNODE_API_INFO'),
	});
	for (const origin of hasMiner || (system ?? 'lotus') !== 'lotus' ? [] : ['MINER_API_INFO', 'STORAGE_API_INFO'])
		findings.add({ origin, minerApis: endpointsFromEnv(env, origin)?.slice(0, 1) });
	findings.add({
		origin: 'FIL_PROOFS_PARAMETER_CACHE',
		params: fromEnv(env, 'FIL_PROOFS_PARAMETER_CACHE', expandPath),
	});
	const repos = [
		...(findings.get('fullNodes') === undefined ? [DAEMON_REPO] : []),
		...(hasMiner ? [] : systems.flatMap((name) => [...MINER_REPOS[name]])),
	];
	for (const names of repos) {
		const repo = repoPath(names, env);
		const read = async (): Promise<readonly Source[]> => (await readPath(repo, findings, env)).sources;
		const sources = await (names === DAEMON_REPO ? findings.optional(repo, read) : findings.storageFile(repo, read));
		findings.add(...(sources ?? []));
	}
}
