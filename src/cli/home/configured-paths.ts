/**
 * Lists the paths that a config names. Under sudo, a command cannot see into other users' home directories until it has
 * asked root for the paths that it needs (privileges/view.ts).
 */
import { isAbsolute } from 'node:path';
import { expected, isPosterError } from '../../domain/errors.ts';
import { type Config, isTable, loadConfig, loadWrittenConfig, readLayer, withBases } from '../../node/entry/config.ts';
import { homePaths, isSeparated, parsePath } from '../../node/entry/home.ts';
import { findUnit } from '../service/installed.ts';

/**
 * Yields new paths in up to three rounds: those in the config, those in the configs that it extends, and the storage
 * paths. The caller has root show each round's paths, so that the next round can read those files. A round that fails
 * yields nothing.
 */
export async function* configuredPaths(flags: { home: string; config?: string | undefined }): AsyncGenerator<string[]> {
	const file = flags.config ?? (await findUnit(flags.home))?.path('--config') ?? homePaths(flags.home).config;
	const rounds = [
		() => readLayer(file),
		async () => (await withBases(await readLayer(file), file)).table,
		async () => (await loadConfig(file)).storage?.paths,
	];
	const yielded = new Set<string>();
	for (const round of rounds) {
		const read = await round().catch(expected);
		const paths = read instanceof Error ? [] : [...new Set(pathsIn(read)).difference(yielded)];
		for (const path of paths) yielded.add(path);
		if (paths.length > 0) yield paths;
	}
}

/**
 * Loading a config fails if it names a file that the service's user cannot read. `service` and `doctor` still need that
 * config, to say which file it is. Under sudo, they then get the config as it is written.
 */
export function loadServiceConfig(file: string): Promise<Config> {
	return loadConfig(file).catch((error: unknown) => {
		if (!isSeparated() || !isPosterError(error, 'config-path', 'file-io')) throw error;
		return loadWrittenConfig(file);
	});
}

function pathsIn(value: unknown): string[] {
	if (Array.isArray(value)) return value.flatMap(pathsIn);
	if (isTable(value)) return pathsIn(Object.values(value));
	// A multiaddr starts with a slash too.
	if (typeof value !== 'string' || /^\/(ip|dns)[46]?\//.test(value)) return [];
	try {
		return [parsePath(value)].filter(isAbsolute);
	} catch (error) {
		expected(error);
		return [];
	}
}
