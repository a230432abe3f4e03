/** The copy of the operator's signed settings that a node keeps beside its roster. */
import { existsSync } from 'node:fs';
import { z } from 'zod';
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { expected } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Log } from '../../../ports/log.ts';
import { readSmallFile, writeFileAtomic } from '../home/files.ts';
import type { HomePaths } from '../home/home.ts';
import { bytes } from './bounds.ts';

export interface SettingsFile {
	/** Resolves with undefined if this node has never learned the settings. */
	read(): Promise<readonly Uint8Array[] | undefined>;
	write(settings: readonly Uint8Array[]): Promise<void>;
}

export function settingsFile(paths: HomePaths, log: Log): SettingsFile {
	return {
		async read() {
			try {
				return await readSettings(paths);
			} catch (error) {
				log.warn({ error, code: expected(error).code }, 'cannot read the settings; learning them from a peer');
				return undefined;
			}
		},
		write: (settings) => writeSettings(paths, settings),
	};
}

/** Rejects `file-…` and `bad-cbor`. */
export async function readSettings({ settings: path, operatorKey }: HomePaths): Promise<Uint8Array[] | undefined> {
	const content = await readSmallFile(path, limits.rosterBytes);
	// Settings are made where the operator key is, so that node has nothing to learn at first.
	if (content === undefined) return existsSync(operatorKey) ? [] : undefined;
	return z.array(bytes).safeParse(decodeCbor(content, limits.rosterBytes, path)).data;
}

export function writeSettings(paths: HomePaths, settings: readonly Uint8Array[]): Promise<void> {
	return writeFileAtomic(paths.settings, encodeCbor(settings), 0o644);
}
