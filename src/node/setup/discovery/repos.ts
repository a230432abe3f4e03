/** Where the repos of Lotus, Curio and Damocles are (lotus `cli/`, curio `cmd/curio/main.go`, damocles `internal/global.go`). */
import { existsSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { fromEnv } from '../../base/config/environment.ts';
import { expandPath } from '../../base/config/paths.ts';
import {
	type MinerProcess,
	type ProcessName,
	type SettingNames,
	serversOf,
	settingOf,
} from '../../programs/common/processes.ts';

export interface Repo extends SettingNames {
	/** The program whose flags and variables name the repo. */
	readonly namedBy: ProcessName;
	readonly usual: string;
	/** Flags that name another directory for the settings, which are all that we read from this repo. */
	readonly configFlags?: readonly string[];
}

export const DAEMON_REPO: Repo = {
	namedBy: 'lotus-miner',
	usual: '~/.lotus',
	flags: ['repo'],
	variables: ['LOTUS_PATH'],
};
export const LOTUS_MINER_REPO: Repo = {
	namedBy: 'lotus-miner',
	usual: '~/.lotusminer',
	flags: ['miner-repo', 'storagerepo'],
	variables: ['LOTUS_MINER_PATH', 'LOTUS_STORAGE_PATH'],
};
const LOTUS_WORKER_REPO: Repo = {
	namedBy: 'lotus-worker',
	usual: '~/.lotusworker',
	flags: ['worker-repo', 'workerrepo'],
	variables: ['LOTUS_WORKER_PATH', 'WORKER_PATH'],
};
const CURIO_REPO: Repo = {
	namedBy: 'curio',
	usual: '~/.curio',
	flags: ['repo-path'],
	variables: ['CURIO_REPO_PATH'],
};
export const DAMOCLES_REPO: Repo = {
	namedBy: 'damocles-manage',
	usual: '~/.damocles-manager',
	flags: ['home'],
	configFlags: ['conf-dir'],
	variables: ['DAMOCLES_PATH', 'VENUS_SECTOR_MANAGER_PATH', 'VSM_PATH'],
};

export const MINER_REPOS = {
	lotus: [LOTUS_MINER_REPO, LOTUS_WORKER_REPO],
	curio: [CURIO_REPO],
	damocles: [DAMOCLES_REPO],
} as const;

/** A variable of this shell wins, then the repo that a running program uses, then the usual place. */
export function repoPath(repo: Repo, env: NodeJS.ProcessEnv, processes: readonly MinerProcess[] = []): string {
	const named = repo.variables.map((name) => fromEnv(env, name, expandPath)).find(Boolean);
	if (named !== undefined) return named;
	const usual = expandPath(repo.usual);
	const inUse = reposInUse(repo, processes);
	return inUse.includes(usual) ? usual : (inUse[0] ?? usual);
}

/** Sorted, so that the order in which the programs started decides nothing. */
export function reposInUse(repo: Repo, processes: readonly MinerProcess[]): string[] {
	const paths = serversOf(processes, repo.namedBy).flatMap((server) => repoOf(server, repo) ?? []);
	// A program in a container names a path of that container.
	return [...new Set(paths)].filter((path) => existsSync(path)).sort();
}

/** Undefined if the path depends on something that this user cannot read, as in a process of root. */
export function repoOf(server: MinerProcess, repo: Repo): string | undefined {
	const configFolder = settingOf(server, { flags: repo.configFlags ?? [], variables: [] });
	const path = configFolder ?? settingOf(server, repo) ?? repo.usual;
	if (isAbsolute(path)) return resolve(path);
	const base = path.startsWith('~/') ? server.env?.['HOME'] : server.cwd;
	return base && resolve(join(base, path.replace(/^~/, '')));
}

/** The running program that uses the repo at `path`. */
export function serverWith(repo: Repo, path: string, processes: readonly MinerProcess[]): MinerProcess | undefined {
	return serversOf(processes, repo.namedBy).find((server) => repoOf(server, repo) === path);
}

export function hasMinerRepo(env: NodeJS.ProcessEnv): boolean {
	return Object.values(MINER_REPOS).some((repos) => repos.some((repo) => existsSync(repoPath(repo, env))));
}
