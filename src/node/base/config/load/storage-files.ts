/** Reads the storage paths from the files that `storage.lotus_storage` and `storage.damocles_config` name. */

import { dirname, join, resolve } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';
import { isPosterError, PosterError } from '../../../../domain/errors.ts';
import { parseEditedJson } from '../../../../input/json.ts';
import { lowerKeys, problemOf, scanStores } from '../../../../miner-protocols/storage/store-paths.ts';
import { mounts } from '../../../../mounts/index.ts';
import { readNamedFile } from '../../home/files.ts';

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
		const text = await readNamedFile(file);
		remedy = `Correct that file, set ${option} to another one`;
		const paths = await parse(text);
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
