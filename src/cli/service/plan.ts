/** Works out what a home needs from its service. */
import { execFile } from 'node:child_process';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import { type Config, ENV_REFERENCE, isTable, readLayer, withBases } from '../../node/entry/config.ts';
import { shellCommand } from '../../text/shell.ts';
import { isWithin } from './installed.ts';
import type { UnitPlan, WritableFolder } from './unit.ts';

export interface Account {
	readonly name: string;
	readonly uid: number;
	readonly gid: number;
	readonly folder: string;
}

/** Looks up a user by name or id. */
export async function findAccount(user: string | number): Promise<Account | undefined> {
	const found = await promisify(execFile)('getent', ['passwd', String(user)]).catch(() => undefined);
	const [name, , uid, gid, , folder = '/'] = found?.stdout.split(':') ?? [];
	return name ? { name, uid: Number(uid), gid: Number(gid), folder } : undefined;
}

/** The service runs as this user, because nobody else can read the keys. Rejects with `home-owner`. */
export async function ownerOf(home: string): Promise<Account> {
	const { uid } = await stat(join(home, 'identity.key'));
	const account = await findAccount(uid);
	if (account !== undefined) return account;
	throw new PosterError('home-owner', `the keys in ${home} belong to uid ${uid}, which is no user of this machine`, {
		advice: `Give the home to the user that should run the node: sudo chown -R USER: ${shellCommand([home])}`,
	});
}

export function needsOf(config: Config, home: string, owner: Account): Pick<UnitPlan, 'writable' | 'gpu'> {
	const { proofs, spool, native, prover } = config;
	const { slots = [], external = [] } = prover ?? {};
	const gpus = slots.filter(({ kind }) => kind === 'gpu');
	const folders = (use: WritableFolder['use'], ...paths: readonly (string | false | undefined)[]): WritableFolder[] =>
		[...new Set(paths)].flatMap((path) => (path && !isWithin(path, home) ? { path, use } : []));
	const isOpenCl = gpus.length > 0 && native.gpuBackend === 'opencl';
	const writable = [
		...folders('parameters', proofs.fetchOnStart && (proofs.testParameters ?? proofs.params)),
		...folders('spool', spool.path),
		...folders('GPU locks', ...gpus.map(({ lockDir }) => lockDir)),
		// rust-gpu-tools fails if it cannot save the compiled kernels.
		...folders('GPU kernels', isOpenCl && join(owner.folder, '.rust-gpu-tools')),
		...folders('temporary files', ...external.map(({ env }) => env.find(([name]) => name === 'TMPDIR')?.[1])),
	];
	// A program of the operator may use a GPU too.
	const isForeign = external.length > 0 || [config.winning, ...slots].some((part) => part?.worker !== undefined);
	return { writable, gpu: gpus.length > 0 || isForeign };
}

/** The variables without which this config does not start. They hold tokens. */
export async function requiredVariables(file: string): Promise<readonly string[]> {
	const { table } = await withBases(await readLayer(file), file);
	const value = (section: string, key: string, fallback?: string | false): unknown => {
		const found = table[section];
		return isTable(found) ? (found[key] ?? fallback) : undefined;
	};
	const miner = value('storage', 'lotus_miner');
	const entries = [
		value('chain', 'url', '$FULLNODE_API_INFO'),
		value('lotus_worker', 'api_info', '$MINER_API_INFO'),
		value('remote_vanilla', 'api_info', !value('storage', 'curio_secret_file') && '$MINER_API_INFO'),
		value('damocles_worker', 'managers'),
		value('storage', 'proxy'),
		isTable(miner) ? miner['url'] : miner,
	];
	const names = entries.flat().flatMap((entry) => (typeof entry === 'string' && ENV_REFERENCE.exec(entry)?.[1]) || []);
	return [...new Set(names)];
}
