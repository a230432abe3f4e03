/** The store of a node's home, a new one in the place of one that is damaged. */
import { appendFile, rename, rm, stat } from 'node:fs/promises';
import { storeError } from '../../adapters/level/errors.ts';
import { openStore } from '../../adapters/level/store.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { NodeId } from '../../domain/ids.ts';
import type { Log } from '../../ports/log.ts';
import type { Store } from '../../ports/store.ts';

/** LevelDB maps its tables: a bad sector under one kills the process that reads it, and no error tells. */
const DEATHS_MOST = 3;

/**
 * Nobody has to come for a damaged store: the peers have what it held, and a node that remembers nothing begins a later
 * incarnation. The last damaged one is kept for whoever looks for the reason. Rejects as `openStore`.
 */
export async function openNodeStore(folder: string, owner: NodeId, log: Log): Promise<Store> {
	const opening = `${folder}.opening`;
	try {
		await countStart(opening, folder);
		return await openStore(folder, owner);
	} catch (error) {
		if (!isPosterError(error, 'store-corrupt')) throw error;
		const aside = `${folder}.damaged`;
		await rm(aside, { recursive: true, force: true });
		await rename(folder, aside);
		log.error({ error, code: error.code, aside }, 'the store is damaged: it is moved aside, and the node begins anew');
		return openStore(folder, owner);
	} finally {
		await rm(opening, { force: true });
	}
}

/** The file has a byte for each start in a row that did not live to remove it. */
async function countStart(file: string, folder: string): Promise<void> {
	try {
		await appendFile(file, '.');
		if ((await stat(file)).size <= DEATHS_MOST) return;
	} catch (error) {
		throw storeError(folder, error);
	}
	throw new PosterError('store-corrupt', `${DEATHS_MOST} starts in a row died while they read the store in ${folder}`, {
		advice: 'Check the disk.',
		meta: { folder },
	});
}
