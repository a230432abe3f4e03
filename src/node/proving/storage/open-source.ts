/** Opens the vanilla worker on the configured storage paths, and lets a reload change them. */

import { PosterError } from '../../../domain/errors.ts';
import { pathsWithReplicas } from '../../../io/native/storage/probe-storage.ts';
import { NativeVanillaSource } from '../../../io/native/storage/vanilla-source.ts';
import type { NativeComponents } from '../../../io/native/worker/native-child.ts';
import { type Config, checkReadable, storagePaths } from '../../base/config/config.ts';
import { readToken } from '../../base/config/load/token-file.ts';
import type { LiveConfig } from '../../base/config/reload/live-config.ts';
import { PATH_KEYS } from '../../base/config/reload/reloadable.ts';
import { localMinerPaths } from '../../base/config/resolve/software-targets.ts';
import { LocalSource, type LocalSourceParts } from './local-source.ts';
import type { ListPaths } from './wanted-paths.ts';

type StorageConfig = NonNullable<Config['storage']>;
type OpenChild = (
	name: string,
	line: readonly string[],
	options: { readonly isForeign: boolean; readonly isReplaceable: boolean },
) => ConstructorParameters<typeof NativeVanillaSource>[0];

/** `paths` is kept equal to the paths in service. */
export function openSource(
	{ command, sectorIndex }: { readonly command: readonly string[]; readonly sectorIndex?: string },
	storage: StorageConfig,
	paths: string[],
	openChild: OpenChild,
	{ clock, log }: NativeComponents,
): LocalSource {
	const { worker, threads } = storage;
	const place = { isForeign: worker !== undefined, isReplaceable: true };
	const open: LocalSourceParts['open'] = (current, generation) => {
		// A replaced worker removes its scratch folder, so its successor needs another name.
		const name = generation === 0 ? 'vanilla' : `vanilla-${generation}`;
		if (worker !== undefined) return new NativeVanillaSource(openChild(name, worker, place), clock);
		const folders = current.flatMap((path) => ['--storage', path]);
		const line = [...command, 'vanilla', ...folders, ...(threads === undefined ? [] : ['--threads', String(threads)])];
		return new NativeVanillaSource(openChild(name, line, place), clock, sectorIndex);
	};
	return new LocalSource({ open, clock, log }, paths, listerOf(storage));
}

export function followPaths(settings: LiveConfig, source: LocalSource): void {
	settings.follow(PATH_KEYS, async ({ storage }) => {
		await requireReplacements(settings.current.storage?.paths ?? [], storage?.paths ?? []);
		const tokenFile = storage?.lotusMiner?.tokenFile;
		if (tokenFile !== undefined) {
			await checkReadable('storage.lotus_miner.token_file', tokenFile, 'the config');
			await readToken(tokenFile);
		}
		return () => storage && source.configure(storage.paths, listerOf(storage));
	});
}

/**
 * A path that is missing or empty may be added, as at the start, and raises its alarm. It may not replace a working one,
 * because a typo would then take sectors out of service. Rejects `config-path`.
 */
async function requireReplacements(before: readonly string[], after: readonly string[]): Promise<void> {
	const removed = before.filter((path) => !after.includes(path));
	const added = after.filter((path) => !before.includes(path));
	if (removed.length === 0 || added.length === 0) return;
	const usable = await pathsWithReplicas([...removed, ...added]);
	const working = removed.find((path) => usable.includes(path));
	const empty = added.find((path) => !usable.includes(path));
	if (working === undefined || empty === undefined) return;
	throw new PosterError(
		'config-path',
		`the storage path ${empty} has no sealed/ directory, so it cannot replace ${working}`,
		{
			advice: `Nothing was changed. Check the spelling and the mount. If both changes are intended, remove ${working} in a reload of its own.`,
			meta: { option: 'storage.paths', path: empty },
		},
	);
}

/** A `storage.worker` finds its own paths. */
export function listerOf(storage: StorageConfig): ListPaths | undefined {
	const { worker, lotusStorage, lotusMiner, damoclesConfig } = storage;
	if (worker !== undefined || (lotusStorage ?? lotusMiner ?? damoclesConfig) === undefined) return undefined;
	return async () => [
		...(await storagePaths({ ...storage, paths: [] })),
		...(lotusMiner ? await localMinerPaths(lotusMiner) : []),
	];
}
