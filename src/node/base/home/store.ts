/** Opens the home's store and replaces it if it is corrupt. */
import { appendFile, rename, rm, stat } from 'node:fs/promises';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { storeError } from '../../../io/level/errors.ts';
import { openStore } from '../../../io/level/store.ts';
import type { Log } from '../../../ports/log.ts';
import type { Store } from '../../../ports/store.ts';

/** LevelDB memory-maps its tables, so a bad disk block kills the process instead of returning an error. */
const MAX_CRASHES = 3;

/**
 * A corrupt store needs no operator: peers hold the same data, and a node with an empty store starts a newer
 * incarnation. The last corrupt store is kept for diagnosis. Rejects like `openStore`.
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
		log.error(
			{ error, code: error.code, aside },
			'the store is corrupt; moved it aside and starting with an empty one',
		);
		return openStore(folder, owner);
	} finally {
		await rm(opening, { force: true });
	}
}

/** The marker file has one byte for each consecutive start that crashed while opening the store. */
async function countStart(file: string, folder: string): Promise<void> {
	try {
		await appendFile(file, '.');
		if ((await stat(file)).size <= MAX_CRASHES) return;
	} catch (error) {
		throw storeError(folder, error);
	}
	throw new PosterError(
		'store-corrupt',
		`${MAX_CRASHES} consecutive starts crashed while opening the store in ${folder}`,
		{
			advice: 'Check the disk.',
			meta: { folder },
		},
	);
}
