/** Finds the running processes of the miner software, and how they were started. */

import { readdir, readFile, readlink } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { existingPaths } from '../../../io/native/storage/probe-storage.ts';
import { serviceUid } from '../../base/home/location.ts';
import type { Source } from './findings.ts';

/** Its arguments and variables can hold secrets, such as the password of Curio's database. Never print them. */
export interface MinerProcess {
	readonly pid: number;
	/** Its real user id. Undefined if this user cannot read it. */
	readonly uid?: number | undefined;
	readonly program: string;
	readonly args: readonly string[];
	/** Undefined if this user cannot read it. */
	readonly env: NodeJS.ProcessEnv | undefined;
	/** The working directory. Undefined if this user cannot read it. */
	readonly cwd: string | undefined;
}

/** The names under which a program takes one setting. A flag wins over a variable. */
export interface SettingNames {
	readonly flags: readonly string[];
	readonly variables: readonly string[];
}

/** Where the proc filesystem is mounted. */
export function procFolder(env: NodeJS.ProcessEnv): string {
	return env['POSTER_PROC'] || '/proc';
}

/**
 * Lists the processes whose name begins with one of `names`. `proc` is the proc filesystem, which may hide the
 * processes of other users, so `namesByPid` can add program names by pid. `withDaemons` also lists those named `lotus`.
 */
export async function minerProcesses(
	proc: string,
	names: readonly string[],
	namesByPid: ReadonlyMap<number, string> = new Map(),
	{ withDaemons = false } = {},
): Promise<MinerProcess[]> {
	const pids = (await readdir(proc).catch(() => [])).map(Number).filter(Number.isInteger);
	const isWanted = (name: string | undefined): boolean =>
		names.some((start) => name?.startsWith(start)) || (withDaemons && name === 'lotus');
	const found: MinerProcess[] = [];
	for (const pid of new Set(Iterator.concat(namesByPid.keys(), pids))) {
		const folder = join(proc, String(pid));
		const read = (name: string): Promise<string | undefined> =>
			readFile(join(folder, name), 'utf8').catch(() => undefined);
		const program = [namesByPid.get(pid), (await read('comm'))?.trim()].find(isWanted);
		if (program === undefined) continue;
		const owner = /^Uid:\s+(\d+)/m.exec((await read('status')) ?? '')?.[1];
		const uid = owner === undefined ? undefined : Number(owner);
		// Any process can choose its name, so a compromised poster-node service could pose as the miner software. We
		// therefore ignore the processes of its user.
		if (uid !== undefined && uid === serviceUid()) continue;
		const args = (await read('cmdline'))?.split('\0').slice(1) ?? [];
		const environ = await read('environ');
		const cwd = await readlink(join(folder, 'cwd')).catch(() => undefined);
		found.push({ pid, uid, program, args, env: environ === undefined ? undefined : parseEnviron(environ), cwd });
	}
	return found;
}

function parseEnviron(text: string): NodeJS.ProcessEnv {
	return Object.fromEntries(text.matchAll(/([^\0=]+)=([^\0]*)/g).map(([, name, value]) => [name, value]));
}

/** Each of these programs serves with its `run` command. Other processes of the same name are clients or helpers. */
export function serversOf(processes: readonly MinerProcess[], name: string): MinerProcess[] {
	return processes.filter(({ program, args }) => program.startsWith(name) && args.includes('run'));
}

/** Go takes a flag with one dash or two, and its value after `=` or as the next argument. */
export function settingOf({ args, env }: MinerProcess, { flags, variables }: SettingNames): string | undefined {
	for (const [index, arg] of args.entries()) {
		const [, name = '', value = args[index + 1]] = /^--?([\w-]+)(?:=(.*))?$/s.exec(arg) ?? [];
		if (flags.includes(name)) return value;
	}
	return variables.map((name) => env?.[name]).find(Boolean);
}

/**
 * The parameter directories that the running programs have in their environment. A worker may have only the parameters
 * for sealing, so workers count only if nothing else runs.
 */
export async function parameterSources(processes: readonly MinerProcess[]): Promise<Source[]> {
	const provers = processes.filter(({ program }) => !program.includes('worker'));
	const sources = (provers.length > 0 ? provers : processes)
		.map(({ program, env }) => ({
			origin: `the running ${program}`,
			params: env?.['FIL_PROOFS_PARAMETER_CACHE'] ?? '',
		}))
		.filter(({ params }) => isAbsolute(params));
	if (sources.length === 0) return [];
	// A program in a container names a path of that container.
	const present = await existingPaths(sources.map(({ params }) => params));
	return sources.filter(({ params }) => present.includes(params));
}
