/** Finds the running processes of lotus-miner, lotus-worker, Curio and Damocles. */
import { readdir, readFile } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { existingPaths } from '../../../adapters/native/probe-storage.ts';
import type { Source } from './findings.ts';

/** Linux keeps 15 characters of a program's name. */
const PROGRAMS = /^(lotus-miner|lotus-worker|curio|damocles-worker|damocles-manage)/;
/** Other variables may hold secrets. */
const VARIABLES =
	/^(TMPDIR|CUDA_VISIBLE_DEVICES|BELLMAN_NO_GPU|BELLPERSON_GPUS_PER_LOCK|FIL_PROOFS_PARAMETER_CACHE)=(.*)$/s;

export interface MinerProcess {
	readonly pid: number;
	readonly program: string;
	/** Undefined if this user cannot read it. */
	readonly env: NodeJS.ProcessEnv | undefined;
}

/** `proc` is the proc filesystem, which may hide the processes of other users. `known` adds program names by pid. */
export async function minerProcesses(
	proc: string,
	known: ReadonlyMap<number, string> = new Map(),
): Promise<MinerProcess[]> {
	const pids = (await readdir(proc).catch(() => [])).map(Number).filter(Number.isInteger);
	const found: MinerProcess[] = [];
	for (const pid of new Set([...known.keys(), ...pids])) {
		const read = (name: string): Promise<string | undefined> =>
			readFile(join(proc, String(pid), name), 'utf8').catch(() => undefined);
		const program = [known.get(pid), (await read('comm'))?.trim()].find((name) => PROGRAMS.test(name ?? ''));
		if (program === undefined) continue;
		const matches = (await read('environ'))?.split('\0').map((line) => VARIABLES.exec(line));
		const env =
			matches && Object.fromEntries(matches.flatMap((match) => (match ? [[String(match[1]), match[2]] as const] : [])));
		found.push({ pid, program, env });
	}
	return found;
}

/** The parameter directories that the programs' units set. A worker may have only the parameters for sealing. */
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
