/** Locates local sectors' replicas and caches, for provers that read the files themselves. */
import { join } from 'node:path';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { mounts } from '../../../mounts/index.ts';
import type { ProvenSector } from '../../../ports/verifier.ts';
import { probeStorage } from './probe-storage.ts';

/** Timeout for listing a path's sectors for an external prover. */
const PATH_SEARCH_MS = 60_000;

export interface Replica extends ProvenSector {
	readonly sealedFile: string;
	readonly cacheDir: string;
}

/**
 * Returns each sector with its files, on the first path that can be read. `folders` have sealed/ and cache/, or update/
 * and update-cache/. Rejects with `prover-failed`.
 */
export async function findReplicas(
	folders: readonly string[],
	miner: ActorId,
	sectors: readonly ProvenSector[],
): Promise<readonly Replica[]> {
	const wanted = sectors.flatMap((sector) =>
		subfoldersOf(sector).map((subfolder) => possibleEntries(subfolder, miner, sector)),
	);
	const listings = await probeStorage('locate', [folders, wanted], PATH_SEARCH_MS).catch((cause: unknown) => {
		throw new PosterError('prover-failed', 'cannot search the storage paths', { cause });
	});
	// A failed test read may concern only one sector, so such a path stays as the last choice.
	const places = folders
		.map((folder, i) => ({ folder, entries: new Set(listings[i]?.entries), hasFailed: Boolean(listings[i]?.failure) }))
		.filter(({ entries }) => entries.size > 0)
		.sort((a, b) => Number(a.hasFailed) - Number(b.hasFailed));
	const find = (subfolder: string, sector: ProvenSector): string => {
		const names = possibleEntries(subfolder, miner, sector);
		for (const { folder, entries } of places) {
			const entry = names.find((one) => entries.has(one));
			if (entry !== undefined) return join(folder, entry);
		}
		const hung = folders.filter((_, i) => listings[i] === null);
		if (hung.length === 0) throw notHere(sector, subfolder);
		const named = hung.slice(0, limits.sectorsNamed).join(', ');
		const more = hung.length > limits.sectorsNamed ? ' and others' : '';
		throw notHere(sector, subfolder, ` (no answer from ${named}${more})`);
	};
	return sectors.map((sector) => {
		const [sealed, cache] = subfoldersOf(sector);
		return { ...sector, sealedFile: find(sealed, sector), cacheDir: find(cache, sector) };
	});
}

/**
 * Finds one sector whose replica is known to be in `folder`, without listing a directory. A WinningPoSt request does
 * not say whether the sector was snapped, so an update wins over a sealed replica. Rejects with `prover-failed`.
 */
export async function findReplicaIn(
	folder: string | undefined,
	folders: readonly string[],
	miner: ActorId,
	given: ProvenSector,
): Promise<Replica> {
	if (folder === undefined) throw notHere(given, 'replica');
	for (const updated of [true, false]) {
		const sector = { ...given, updated };
		const [sealedFile, cacheDir] = await Promise.all(
			subfoldersOf(sector).map((subfolder) => firstPresent(folder, possibleEntries(subfolder, miner, sector))),
		);
		if (sealedFile === undefined) continue;
		if (cacheDir !== undefined) return { ...sector, sealedFile, cacheDir };
		// The cache can be in another storage path than its replica.
		const [found] = await findReplicas(folders, miner, [sector]);
		if (found !== undefined) return found;
	}
	throw notHere(given, 'replica');
}

async function firstPresent(folder: string, entries: readonly string[]): Promise<string | undefined> {
	for (const path of entries.map((entry) => join(folder, entry))) {
		const isPresent = await mounts.access(path).then(
			() => true,
			() => false,
		);
		if (isPresent) return path;
	}
	return undefined;
}

function subfoldersOf({ updated }: ProvenSector): [string, string] {
	return updated ? ['update', 'update-cache'] : ['sealed', 'cache'];
}

function possibleEntries(subfolder: string, miner: ActorId, { number }: ProvenSector): string[] {
	return ['s-t0', 's-f0'].map((prefix) => `${subfolder}/${prefix}${miner}-${number}`);
}

function notHere({ number }: ProvenSector, what: string, hint = ''): PosterError {
	return new PosterError('prover-failed', `sector ${number} has no ${what} on this machine${hint}`, {
		meta: { code: 'not-held-here', sector: number },
	});
}
