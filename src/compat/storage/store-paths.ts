/** Reads storage paths from the config files of Lotus, Curio and Damocles. All three lay out a path the same way. */
import { glob, readFile, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';
import { PosterError } from '../../domain/errors.ts';
import { decodeText } from '../../domain/values.ts';

/** The config template of Damocles has an entry without a path. */
const PATHS = z
	.array(z.object({ Path: z.string().optional() }))
	.transform((all) => all.flatMap(({ Path }) => Path || []));
const LOTUS = z.object({ StoragePaths: PATHS });
const DAMOCLES = z.object({
	Common: z.object({ PersistStores: PATHS.default([]), ScanPersistStores: z.array(z.string()).default([]) }),
});

/** Takes storage.json or the repo that contains it. Rejects `config-path`. */
export function lotusPaths(path: string): Promise<string[]> {
	return readPaths(
		'storage.lotus_storage',
		path,
		'storage.json',
		async (text) => LOTUS.parse(JSON.parse(text)).StoragePaths,
	);
}

/** Takes sector-manager.cfg or the home that contains it. Rejects `config-path`. */
export function damoclesPaths(path: string): Promise<string[]> {
	return readPaths('storage.damocles_config', path, 'sector-manager.cfg', async (text) => {
		const { PersistStores, ScanPersistStores } = DAMOCLES.parse(parseToml(text)).Common;
		const markers = await Array.fromAsync(glob(ScanPersistStores.map((pattern) => join(pattern, 'sectorstore.json'))));
		return [...PersistStores, ...markers.map((marker) => dirname(marker)).sort()];
	});
}

async function readPaths(
	option: string,
	path: string,
	name: string,
	parse: (text: string) => Promise<string[]>,
): Promise<string[]> {
	let file = path;
	let problem = 'lists no storage paths';
	try {
		if ((await stat(path)).isDirectory()) file = join(path, name);
		const paths = await parse(decodeText(await readFile(file)));
		if (paths.length > 0) return paths.map((entry) => resolve(dirname(file), entry));
	} catch (error) {
		// A parser's error quotes the file, which may contain tokens.
		const { syscall, code } = error as NodeJS.ErrnoException;
		problem = syscall === undefined ? `is not a valid ${name}` : `cannot be read (${code})`;
	}
	throw new PosterError('config-path', `${option}: ${file} ${problem}`, {
		advice: `Set ${option} to a ${name} that this user can read, or list the directories in storage.paths.`,
		meta: { option, path: file },
	});
}
