/** Collects what the given files, the environment and the repos say about this machine. */
import { minerAddress } from '../../../codec/chain/address.ts';
import { PROGRAM_KINDS, type ProgramKind } from '../../../domain/program-kinds.ts';
import type { Role } from '../../../domain/roster.ts';
import { minersText } from '../../../text/lists.ts';
import { endpointsFromEnv, fromEnv } from '../../base/config/environment.ts';
import { expandPath } from '../../base/config/paths.ts';
import { type Endpoint, Findings, type Source } from '../../programs/common/findings.ts';
import { type MinerProcess, serversOf } from '../../programs/common/processes.ts';
import { addFleet } from './fleet.ts';
import { SECTOR_FILES } from './probes.ts';
import { readPath } from './read-path.ts';
import { DAEMON_REPO, LOTUS_MINER_REPO, MINER_REPOS, repoOf, repoPath, reposInUse, serverWith } from './repos.ts';

export const STORAGE_ADVICE =
	'Correct the file or its permissions, name the directories with --storage, or leave storage out of --roles.';

export interface SourceFlags {
	readonly from?: readonly string[];
	readonly attach?: ProgramKind;
	readonly roles?: readonly Role[];
	readonly join?: string;
}

/** The full nodes of FULLNODE_API_INFO and of the Lotus daemon's repo. */
export async function localFullNodes(
	env: NodeJS.ProcessEnv,
	processes: readonly MinerProcess[] = [],
): Promise<readonly Endpoint[]> {
	return [
		...(endpointsFromEnv(env, 'FULLNODE_API_INFO') ?? []),
		...(await daemonIn(repoPath(DAEMON_REPO, env, processes))),
	];
}

/** The full nodes of a running lotus-miner. Its variable wins over its --repo (`GetAPIInfoMulti` in lotus `cli/util`). */
export async function daemonsOf(server: MinerProcess): Promise<readonly Endpoint[]> {
	const repo = repoOf(server, DAEMON_REPO);
	return endpointsFromEnv(server.env ?? {}, 'FULLNODE_API_INFO') ?? (repo === undefined ? [] : daemonIn(repo));
}

async function daemonIn(repo: string): Promise<readonly Endpoint[]> {
	const findings = new Findings();
	const { sources = [] } = (await findings.optional(repo, () => readPath(repo, findings, {}))) ?? {};
	return sources.flatMap(({ fullNodes = [] }) => fullNodes);
}

/** Rejects `config-…` if a path in `from` or a variable is unusable. A problem with a default repo is only recorded. */
export async function addSources(
	findings: Findings,
	{ from = [], attach, roles, join }: SourceFlags,
	env: NodeJS.ProcessEnv,
	processes: readonly MinerProcess[],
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
	const systems = system === undefined ? usualSystems(processes) : [system];
	findings.add({
		origin: 'FULLNODE_API_INFO',
		fullNodes: findings.get('fullNodes') ?? endpointsFromEnv(env, 'FULLNODE_API_INFO'),
	});
	for (const origin of hasMiner || (system ?? 'lotus') !== 'lotus' ? [] : ['MINER_API_INFO', 'STORAGE_API_INFO']) {
		const api = endpointsFromEnv(env, origin)?.slice(0, 1);
		findings.add({ origin, minerApis: api, software: api && { program: 'lotus', api } });
	}
	findings.add({
		origin: 'FIL_PROOFS_PARAMETER_CACHE',
		params: fromEnv(env, 'FIL_PROOFS_PARAMETER_CACHE', expandPath),
	});
	const repos = [
		...(findings.get('fullNodes') === undefined ? [DAEMON_REPO] : []),
		...(hasMiner ? [] : systems.flatMap((name) => [...MINER_REPOS[name]])),
	];
	for (const names of repos) {
		const repo = repoPath(names, env, processes);
		const read = async (): Promise<readonly Source[]> => (await readPath(repo, findings, env)).sources;
		const sources = await (names === DAEMON_REPO ? findings.optional(repo, read) : findings.storageFile(repo, read));
		const isSaved = !names.variables.some((name) => env[name]);
		for (const source of sources ?? []) findings.add({ ...source, isSaved });
	}
	if (systems.includes('lotus')) await addRunningLotus(findings, processes);
}

/** A repo can be left over from a change of programs, so those that run come first. */
function usualSystems(processes: readonly MinerProcess[]): ProgramKind[] {
	const running = PROGRAM_KINDS.filter((name) =>
		MINER_REPOS[name].some(({ namedBy }) => serversOf(processes, namedBy).length > 0),
	);
	return [...new Set<ProgramKind>([...running, 'lotus', 'damocles'])];
}

/** A lotus-miner whose daemon is on another machine names it only in its own environment. */
async function addRunningLotus(findings: Findings, processes: readonly MinerProcess[]): Promise<void> {
	const taken = findings.get('repos') ?? [];
	const origin = 'the running lotus-miner';
	const [server] = taken.flatMap((repo) => serverWith(LOTUS_MINER_REPO, repo, processes) ?? []);
	if (server !== undefined)
		findings.addRunning({ origin, fullNodes: await findings.optional(origin, () => daemonsOf(server)) });
	const others = reposInUse(LOTUS_MINER_REPO, processes).filter((repo) => !taken.includes(repo));
	if (others.length > 0)
		findings.notes.push(
			`Skipped the lotus-miner that runs in ${others.join(', ')}. To include it, name every repo with --from.`,
		);
}
