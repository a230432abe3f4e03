/** Maps LevelDB errors, which carry only the operating system's text, to errors with codes and advice. */
import { PosterError } from '../../domain/errors.ts';

const NO_SPACE = /No space left on device|Disk quota exceeded|ENOSPC|EDQUOT/;
/** Corruption that LevelDB reports as an I/O error: a truncated table or a missing manifest. */
const TORN = /\.(ldb|sst): Invalid argument|MANIFEST[^/]*: No such file/;

export function storeError(folder: string, error: unknown): unknown {
	if (error instanceof PosterError || !(error instanceof Error)) return error;
	const root = error.cause instanceof Error ? error.cause : error;
	if (NO_SPACE.test(root.message)) return storeFull(folder, error);
	if ('code' in root && root.code === 'LEVEL_LOCKED') return lockedError(folder, error);
	if (!('code' in root)) return error;
	if (root.code === 'LEVEL_CORRUPTION' || TORN.test(root.message)) return corruptError(folder, error, root.message);
	return new PosterError('store-io', `the store in ${folder} failed: ${root.message}`, {
		cause: error,
		advice: 'Check the disk and the permissions of the folder.',
		meta: { folder, code: String(root.code) },
	});
}

export function storeFull(folder: string, cause?: unknown): PosterError {
	return new PosterError('store-full', `no space left for the store in ${folder}`, {
		cause,
		advice: 'Free some space. The node announces nothing until then, and resumes automatically.',
		meta: { folder },
	});
}

function corruptError(folder: string, cause: Error, why: string): PosterError {
	return new PosterError('store-corrupt', `the store in ${folder} is damaged: ${why}`, {
		cause,
		advice: 'Check the disk and restart the node. It moves the damaged store aside and creates an empty one.',
		meta: { folder },
	});
}

export function schemaError(folder: string, found: string, wanted: string): PosterError {
	return new PosterError('store-schema', `${folder} holds data of schema ${found}, this program needs ${wanted}`, {
		advice: 'Run the version of poster-node that wrote it, or move the folder away to start empty.',
		meta: { folder, found, wanted },
	});
}

export function foreignError(folder: string, found: string, wanted: string): PosterError {
	return new PosterError('store-foreign', `${folder} belongs to node ${found}, but this node is ${wanted}`, {
		advice: 'Restore the identity.key that belongs to this store, or use another --home.',
		meta: { folder, found, wanted },
	});
}

function lockedError(folder: string, cause: unknown): PosterError {
	return new PosterError('store-locked', `another node uses this home: ${folder} is locked`, {
		cause,
		advice: 'Stop the other process, or give this one its own --home.',
		meta: { folder },
	});
}
