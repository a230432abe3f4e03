/**
 * Works out what a config needs from its unit: writable directories, access to GPUs, and variables. `service` writes
 * the unit from this, and `doctor` compares the installed one with it.
 */
import { join } from 'node:path';
import { type Config, isTable, readLayer, variableReferences, withBases } from '../../node/entry/config.ts';
import { isWithin } from '../../node/entry/home.ts';
import type { Account } from './account.ts';
import type { UnitPlan, WritableFolder } from './unit.ts';

export function needsOf(config: Config, home: string, owner: Account): Pick<UnitPlan, 'writable' | 'gpu'> {
	const { proofs, spool, native, prover, winning } = config;
	const { slots = [], external = [] } = prover ?? {};
	const gpus = slots.filter(({ kind }) => kind === 'gpu');
	// Leaves out the paths that are not set, and those in the home, which is always writable.
	const folders = (use: WritableFolder['use'], ...paths: readonly (string | false | undefined)[]): WritableFolder[] =>
		[...new Set(paths)].flatMap((path) => (path && !isWithin(path, home) ? { path, use } : []));
	const isOpenCl = gpus.length > 0 && native.gpuBackend === 'opencl';
	const tmpDirs = [...external, winning].map((program) => program?.env?.find(([name]) => name === 'TMPDIR')?.[1]);
	const writable = [
		...folders('parameters', proofs.fetchOnStart && (proofs.testParameters ?? proofs.params)),
		...folders('spool', spool.path),
		...folders('GPU locks', ...gpus.map(({ lockDir }) => lockDir)),
		// rust-gpu-tools fails if it cannot save the compiled kernels.
		...folders('GPU kernels', isOpenCl && join(owner.folder, '.rust-gpu-tools')),
		...folders('temporary files', ...tmpDirs),
	];
	// A program of the operator may use a GPU too.
	const hasCustomProver = external.length > 0 || [winning, ...slots].some((part) => part?.worker !== undefined);
	return { writable, gpu: gpus.length > 0 || hasCustomProver };
}

/** The variables without which this config does not start. They hold tokens. */
export async function requiredVariables(file: string): Promise<readonly string[]> {
	const { table } = await withBases(await readLayer(file), file);
	const { chain, storage, lotus_worker: worker, remote_vanilla: vanilla } = table;
	const omits = (section: unknown, key: string): boolean => isTable(section) && section[key] === undefined;
	const hasSecret = isTable(storage) && storage['curio_secret_file'] !== undefined;
	// A section without an address takes it from the variable that Lotus uses.
	const defaults: string[] = [];
	if (omits(chain, 'url')) defaults.push('FULLNODE_API_INFO');
	if (omits(worker, 'api_info') || (omits(vanilla, 'api_info') && !hasSecret)) defaults.push('MINER_API_INFO');
	return [...new Set([...defaults, ...variableReferences(table).map(({ name }) => name)])];
}
