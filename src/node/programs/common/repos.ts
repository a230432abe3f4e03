/**
 * Finds a program's repo, the directory with its config and tokens. For example, that of lotus-miner is ~/.lotusminer,
 * unless --miner-repo or LOTUS_MINER_PATH names another. A server is a running process of the program.
 */
import { existsSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { fromEnv } from '../../base/config/values/environment.ts';
import { expandPath } from '../../base/config/values/paths.ts';
import { type MinerProcess, type SettingNames, serversOf, settingOf } from './processes.ts';

export interface Repo extends SettingNames {
	/** The program whose flags and variables name the repo. */
	readonly namedBy: string;
	/** The default path, such as `~/.lotus`. */
	readonly usual: string;
	/** The default path of the program's earlier releases. It uses that if its repo does not exist. */
	readonly older?: string;
	/** What names another directory for the settings, which are all that we read from this repo. */
	readonly config?: SettingNames;
}

/** A variable of this shell wins, then the repo that a running program uses, then the usual place. */
export function repoPath(repo: Repo, env: NodeJS.ProcessEnv, processes: readonly MinerProcess[] = []): string {
	const variables = [...(repo.config?.variables ?? []), ...repo.variables];
	const named = variables.map((name) => fromEnv(env, name, expandPath)).find(Boolean);
	if (named !== undefined) return named;
	const usual = orOlder(expandPath(repo.usual), repo.older && expandPath(repo.older));
	const inUse = reposInUse(repo, processes);
	return inUse.includes(usual) ? usual : (inUse[0] ?? usual);
}

function orOlder(path: string, older: string | undefined): string {
	return older !== undefined && !existsSync(path) && existsSync(older) ? older : path;
}

/** Sorted, so that the order in which the programs started decides nothing. */
export function reposInUse(repo: Repo, processes: readonly MinerProcess[]): string[] {
	const paths = serversOf(processes, repo.namedBy).flatMap((server) => repoOf(server, repo) ?? []);
	// A program in a container names a path of that container.
	return [...new Set(paths)].filter((path) => existsSync(path)).sort();
}

/** Undefined if the path depends on something that this user cannot read, as in a process of root. */
export function repoOf(server: MinerProcess, repo: Repo): string | undefined {
	const configFolder = repo.config && settingOf(server, repo.config);
	if (configFolder !== undefined) return resolveFor(server, configFolder);
	const path = resolveFor(server, settingOf(server, repo) ?? repo.usual);
	return path && orOlder(path, repo.older && resolveFor(server, repo.older));
}

function resolveFor(server: MinerProcess, path: string): string | undefined {
	if (isAbsolute(path)) return resolve(path);
	const base = path.startsWith('~/') ? server.env?.['HOME'] : server.cwd;
	return base && resolve(join(base, path.replace(/^~/, '')));
}

/** The running program that uses the repo at `path`. */
export function serverWith(repo: Repo, path: string, processes: readonly MinerProcess[]): MinerProcess | undefined {
	return serversOf(processes, repo.namedBy).find((server) => repoOf(server, repo) === path);
}
