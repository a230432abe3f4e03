/**
 * Lets `init` carry the provers of Damocles over into our [prover] section. A "processor" is an entry of its config
 * that describes a child process for proofs. One with `bin` runs the operator's own program, and becomes an external
 * prover. One without runs the stock prover of Damocles, and is replaced by built-in slots.
 *
 * Example: an entry without `bin` has CUDA_VISIBLE_DEVICES = "0,1". It becomes two GPU slots, for the devices 0 and 1.
 */
import { existsSync, statSync } from 'node:fs';
import { basename, delimiter, resolve } from 'node:path';
import { parseList } from '../../../../input/values.ts';
import type { Card } from '../../../../io/native/gpu/cards.ts';
import type { Table } from '../../../base/config/load/normalize.ts';
import { hasOwnNumbers, isVisible } from '../../../base/config/resolve/gpus.ts';
import type { Source } from '../../common/findings.ts';

export interface Processor {
	readonly bin?: string | undefined;
	readonly args: readonly string[];
	readonly envs: Readonly<Record<string, string>>;
	readonly concurrent: number;
	readonly weight: number;
	readonly readyTimeout: string;
	/** The keys that slots and external provers share, such as `cpus` and `miners`. */
	readonly options: Table;
}

/** What a built-in slot takes from the environment of the stock prover. */
const TAKEN_VARIABLES = /\.(CUDA_VISIBLE_DEVICES|TMPDIR|FIL_PROOFS_PARAMETER_CACHE)$/;

/** Given the dotted keys of an entry without `bin`, returns those that its built-in slot cannot take over. */
export function keysLostInSlot(keys: readonly string[]): string[] {
	return keys.filter((key) => /\.(envs\.|concurrent$|weight$)/i.test(key) && !TAKEN_VARIABLES.test(key));
}

export function paramsOf(processors: readonly Pick<Processor, 'envs'>[]): string | undefined {
	return processors.map(({ envs }) => envs['FIL_PROOFS_PARAMETER_CACHE']).find(Boolean);
}

/** An entry that calls this mesh must not become one of its provers. */
export function callsMesh({ bin = '', args }: Processor): boolean {
	return basename(bin) === 'poster-node' || args.includes('ext-prover');
}

/** Damocles looks a bare name up in PATH. The result is absolute, because a service has another PATH. */
export function programPath(bin: string, folder: string, env: NodeJS.ProcessEnv): string {
	return (bin.includes('/') ? undefined : findInPath(bin, env)) ?? resolve(folder, bin);
}

function findInPath(name: string, env: NodeJS.ProcessEnv): string | undefined {
	const folders = (env['PATH'] ?? '').split(delimiter).filter(Boolean);
	return folders.map((folder) => resolve(folder, name)).find(isFile);
}

export function isFile(path: string): boolean {
	return existsSync(path) && statSync(path).isFile();
}

/**
 * Undefined if the entries give neither a slot nor an external prover. `folder` is that of the config file. `cards` are
 * this machine's. An entry that has options but names no device gets those that `env` allows.
 */
export function proverOf(
	all: readonly Processor[],
	folder: string,
	env: NodeJS.ProcessEnv,
	cards: readonly Card[] = [],
): Source['prover'] {
	const processors = all.filter((entry) => !callsMesh(entry));
	const stock = processors.filter(({ bin }) => bin === undefined);
	const wanted = stock.flatMap((entry) => slotsOf(entry, cards, env));
	const byDevice = Map.groupBy(wanted, (slot, i) => slot['device'] ?? `cpu-${i}`);
	const slots = [...byDevice.values()].map(mergeSlots);
	const external = processors.flatMap(({ bin, args, envs, concurrent, weight, readyTimeout, options }) => {
		if (bin === undefined) return [];
		const limits = { concurrency: Math.max(1, concurrent), weight, ready_timeout_ms: readyTimeout };
		return [{ bin: programPath(bin, folder, env), protocol: 'damocles', args, env: envs, ...limits, ...options }];
	});
	const locks = slots.map((slot) => slot['lock_dir']);
	// Our config does not allow two GPUs with the same `lock_dir`, so a slot keeps it only if no other has that one.
	const isUnique = (lock: unknown): boolean => lock !== undefined && locks.indexOf(lock) === locks.lastIndexOf(lock);
	const builtIn = slots.map(({ lock_dir: lock, ...slot }) => (isUnique(lock) ? { ...slot, lock_dir: lock } : slot));
	if (builtIn.length + external.length === 0) return undefined;
	return { slots: builtIn, external, ...(stock.some(({ envs }) => hasOwnNumbers(envs)) && { hasOwnNumbers: true }) };
}

/**
 * The built-in slots that replace an entry without `bin`. Damocles locks a GPU through bellperson's file in TMPDIR. A
 * slot uses the same directory, so that both systems can share the card during a migration.
 */
function slotsOf({ envs, options }: Processor, cards: readonly Card[], env: NodeJS.ProcessEnv): Table[] {
	const { CUDA_VISIBLE_DEVICES: visible, TMPDIR: lock = '' } = envs;
	const allowedBy = (variables: NodeJS.ProcessEnv): number[] =>
		cards.filter((card) => isVisible(card, variables)).map(({ index }) => index);
	const named = parseList(visible ?? '').flatMap((id) =>
		/^\d+$/.test(id) ? Number(id) : allowedBy({ CUDA_VISIBLE_DEVICES: id }),
	);
	// The entry has nothing to carry over.
	if (named.length === 0 && Object.keys(options).length === 0) return [];
	// An empty value or -1 hides every GPU from CUDA, so such an entry proves on the CPU.
	const devices = visible === undefined ? allowedBy(env) : named;
	if (devices.length === 0) return [{ kind: 'cpu', ...options }];
	return devices.map((device) => ({ kind: 'gpu', device, ...(existsSync(lock) && { lock_dir: lock }), ...options }));
}

/** Entries that share a GPU become one slot, which may use the cores of each. */
function mergeSlots(sharing: readonly Table[]): Table {
	const { cpus: _, ...slot } = sharing.at(-1) ?? {};
	const cpuSets = [...new Set(sharing.map(({ cpus }) => cpus))];
	return cpuSets.includes(undefined) ? slot : { ...slot, cpus: cpuSets.join() };
}
