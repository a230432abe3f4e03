/** Reads the storage paths of Lotus, Curio and Damocles. All three lay out a path the same way. */

import { dirname, join, resolve } from 'node:path';
import { parse as parseToml, TomlError } from 'smol-toml';
import { z } from 'zod';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { JsonError, parseEditedJson } from '../../input/json.ts';
import { decodeText } from '../../input/values.ts';
import { probeStorage } from '../../io/native/storage/probe-storage.ts';
import { mounts } from '../../mounts/index.ts';
import type { RpcClient } from '../rpc-client.ts';

/** Go reads null as an empty list. The config template of Damocles has an entry without a path. */
const PATHS = z
	.array(z.object({ path: z.string().optional() }))
	.nullish()
	.transform((all) => all?.flatMap(({ path }) => path || []) ?? []);
const LOTUS = z.object({ storagepaths: PATHS });
const DAMOCLES = z.object({
	common: z.object({ persiststores: PATHS, scanpersiststores: z.array(z.string()).default([]) }).prefault({}),
});

/** Takes storage.json or the repo that contains it. Rejects `config-path`. */
export function lotusPaths(path: string): Promise<string[]> {
	return readPaths(
		'storage.lotus_storage',
		path,
		'storage.json',
		async (text) => LOTUS.parse(lowerKeys(parseEditedJson(text))).storagepaths,
	);
}

/** Takes sector-manager.cfg or the home that contains it. Rejects `config-path`. */
export function damoclesPaths(path: string): Promise<string[]> {
	return readPaths('storage.damocles_config', path, 'sector-manager.cfg', async (text) => {
		const parsed = parseToml(text, { integersAsBigInt: 'asNeeded' });
		const { persiststores, scanpersiststores } = DAMOCLES.parse(lowerKeys(parsed)).common;
		return [...persiststores, ...(await scanStores(scanpersiststores))];
	});
}

/** The storage paths that match Damocles' patterns. */
export function scanStores(patterns: readonly string[]): Promise<string[]> {
	return probeStorage('scan', [patterns, 'sectorstore.json']);
}

/** The paths on a lotus-miner's own machine. Needs an admin token, and rejects `adapter-…`. */
export async function minerPaths(miner: RpcClient, signal = new AbortController().signal): Promise<string[]> {
	return Object.values(await minerStores(miner, signal));
}

/** The same paths, by the id of their store. */
export async function minerStores(miner: RpcClient, signal: AbortSignal): Promise<Record<string, string>> {
	return (await miner.call('StorageLocal', [], z.record(z.string(), z.string()).nullable(), signal)) ?? {};
}

/** Go's JSON and TOML decoders ignore the case of keys. The names of environment variables keep theirs. */
export function lowerKeys(value: unknown): unknown {
	if (Array.isArray(value)) return value.map(lowerKeys);
	if (typeof value !== 'object' || value === null) return value;
	return Object.fromEntries(
		Object.entries(value).map(([key, item]) => [key.toLowerCase(), /^envs$/i.test(key) ? item : lowerKeys(item)]),
	);
}

async function readPaths(
	option: string,
	path: string,
	name: string,
	parse: (text: string) => Promise<string[]>,
): Promise<string[]> {
	let file = path;
	let problem: string | undefined;
	let remedy = `Set ${option} to a ${name} that this user can read`;
	try {
		if ((await mounts.stat(path)).kind === 'directory') file = join(path, name);
		const bytes = await mounts.readFile(file);
		remedy = `Correct that file, set ${option} to another one`;
		const paths = await parse(decodeText(bytes));
		if (paths.length > 0) return paths.map((entry) => resolve(dirname(file), entry));
	} catch (error) {
		if (isPosterError(error, 'storage-probe')) throw error;
		problem = problemOf(error, name);
	}
	throw new PosterError('config-path', `${option}: ${file} ${problem ?? 'lists no storage paths'}`, {
		advice: `${remedy}, or list the directories in storage.paths.`,
		meta: { option, path: file, isEmpty: problem === undefined },
	});
}

/** A parser's own message quotes the file, which may contain tokens. */
export function problemOf(error: unknown, name: string): string {
	const { syscall, code } = error as NodeJS.ErrnoException;
	if (syscall !== undefined) return `cannot be read (${code})`;
	const issue = error instanceof z.ZodError ? error.issues[0] : undefined;
	const cause = issue ? `${issue.path.join('.')}: ${issue.message}` : 'syntax error';
	return `is not a valid ${name} (${cause}${error instanceof TomlError || error instanceof JsonError ? ` in line ${error.line}` : ''})`;
}
