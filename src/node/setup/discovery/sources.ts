/**
 * Collects what the given files, the environment and the repos say about this machine.
 *
 * For each fact, the first source that has it wins. So the order in `addSources` is the precedence: --from, the
 * variables, and then the default repos.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ProgramKind } from '../../../domain/program-kinds.ts';
import type { Role } from '../../../domain/roster.ts';
import { minersText } from '../../../text/lists.ts';
import { endpointsFromEnv, fromEnv } from '../../base/config/values/environment.ts';
import { expandPath } from '../../base/config/values/paths.ts';
import type { Discovery, Search } from '../../programs/common/discovery.ts';
import type { Endpoint, Findings, Source } from '../../programs/common/findings.ts';
import { type MinerProcess, serversOf } from '../../programs/common/processes.ts';
import { repoPath } from '../../programs/common/repos.ts';
import { SECTOR_FILES } from '../../programs/common/sector-files.ts';
import { DISCOVERIES, PROGRAMS } from '../../programs/index.ts';
import { addFleet } from './fleet.ts';
import { readPath } from './read-path.ts';

export const STORAGE_ADVICE =
	'Correct the file or its permissions, name the directories with --storage, or give this machine no storage role.';

export interface SourceFlags {
	readonly from?: readonly string[];
	readonly attach?: ProgramKind;
	readonly roles?: readonly Role[];
	readonly join?: string;
}

const FULL_NODES = DISCOVERIES.flatMap(({ fullNode }) => fullNode ?? []);

/** The full nodes that a command in this environment would use. */
export async function localFullNodes(env: NodeJS.ProcessEnv): Promise<readonly Endpoint[]> {
	return (await Promise.all(FULL_NODES.map(({ ofShell }) => ofShell(env)))).flat();
}

/** The full nodes that the flags and variables of a process name. */
export async function daemonsOf(server: MinerProcess): Promise<readonly Endpoint[]> {
	return (await Promise.all(FULL_NODES.map(({ ofProcess }) => ofProcess(server)))).flat();
}

/** Rejects `config-…` if a path in `from` or a variable is unusable. A problem with a default repo is only recorded. */
export async function addSources(search: Search, { from = [], attach, roles, join }: SourceFlags): Promise<void> {
	const { findings, env, processes } = search;
	const needsStorage = findings.get('storage') === undefined && (roles?.includes('storage') ?? true);
	const needsMiners = findings.get('miners') === undefined && join === undefined;
	const fromPaths = await addFleet(findings, from, { env, needsMiners });
	const taken = findings.get('miners') ?? [];
	const skipped = new Set(fromPaths.flatMap(({ miners = [] }) => miners).filter((miner) => !taken.includes(miner)));
	if (!needsMiners && skipped.size > 0) {
		findings.notes.push(
			`Skipped ${minersText([...skipped].map(minerAddress))} of --from, because the miners come from ${findings.origin('miners')}. To add miners, run \`poster-node roster miner import\`.`,
		);
	}
	if (needsStorage) findings.requireReadable(STORAGE_ADVICE);

	// If --attach or a saved layer names the miner software, look only for that program.
	const program = attach ?? fromPaths.find(({ layerSettings }) => layerSettings)?.software?.program;
	const namedProgram = program && PROGRAMS[program].discovery;
	const candidates = namedProgram === undefined ? usualPrograms(processes) : [namedProgram];
	// If --from already describes a miner, skip the program's variables and default repos. They may be another miner's.
	const isDescribed = from.length > 0 && (namedProgram?.isDescribedBy ?? namesMiner)(findings);
	const searched = isDescribed ? [] : candidates;

	const fullNodes = findings.get('fullNodes') ?? endpointsFromEnv(env, 'FULLNODE_API_INFO');
	findings.add({ origin: 'FULLNODE_API_INFO', fullNodes });
	findings.add(...searched.flatMap(({ readVariables }) => readVariables?.(env) ?? []));
	const params = fromEnv(env, 'FIL_PROOFS_PARAMETER_CACHE', expandPath);
	findings.add({ origin: 'FIL_PROOFS_PARAMETER_CACHE', params });

	const daemonRepos = findings.get('fullNodes') === undefined ? FULL_NODES.map(({ repo }) => repo) : [];
	for (const repo of [...daemonRepos, ...searched.flatMap(({ repos }) => repos)]) {
		const path = repoPath(repo, env, processes);
		const read = async (): Promise<readonly Source[]> => (await readPath(path, findings, env)).sources;
		// An unreadable repo becomes a note. If it may list storage paths, it can also fail `requireReadable` later.
		const sources = await (daemonRepos.includes(repo)
			? findings.optional(path, read)
			: findings.storageFile(path, read));
		// A repo that no variable names may be out of date, so a running program overrules it.
		const isSaved = !repo.variables.some((name) => env[name]);
		for (const source of sources ?? []) findings.add({ ...source, isSaved });
	}
	for (const discovery of candidates) await discovery.readProcesses?.(search);
}

/** True if a source names a miner or its API. A miner that only the names of sector files show does not count. */
function namesMiner(findings: Findings): boolean {
	const miners = findings.origin('miners') === SECTOR_FILES ? undefined : findings.get('miners');
	return (miners ?? findings.get('minerApis')) !== undefined;
}

/**
 * The programs to look for if the operator has named none. A repo can be left over from a change of programs, so those
 * that run come first. A stopped program is left out if its settings are in a database instead of its repo.
 */
function usualPrograms(processes: readonly MinerProcess[]): Discovery[] {
	const running = DISCOVERIES.filter(({ repos }) =>
		repos.some(({ namedBy }) => serversOf(processes, namedBy).length > 0),
	);
	return [...new Set([...running, ...DISCOVERIES.filter(({ layers }) => layers === undefined)])];
}
