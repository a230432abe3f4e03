/** Reads a storage.json. */

import { lotusPaths } from '../../base/config/load/storage-files.ts';
import type { Findings, Source } from './findings.ts';

/** Lotus and Curio have the same storage.json. */
export async function readStorageFile(file: string, findings: Findings): Promise<Source> {
	const paths = await findings.storageFile('the storage paths', () => lotusPaths(file));
	return { origin: file, storage: paths && { section: { lotus_storage: [file] }, paths } };
}
