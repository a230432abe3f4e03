/** Reads the files of Lotus, Curio and Damocles. */
import type { z } from 'zod';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { decodeText } from '../../../input/values.ts';
import { lowerKeys } from '../../../miner-protocols/storage/store-paths.ts';
import { parseToml } from '../../base/config/load/layers.ts';
import { isTable, type Table } from '../../base/config/load/normalize.ts';
import { readSmallFile } from '../../base/home/files.ts';

export interface ForeignFile {
	readonly file: string;
	readonly table: Table;
}

export async function readText(file: string): Promise<string | undefined> {
	const bytes = await readSmallFile(file, limits.configFileBytes);
	return bytes && decodeText(bytes);
}

/** A missing file counts as empty. */
export async function readForeignToml(file: string): Promise<ForeignFile> {
	return { file, table: parseToml((await readText(file)) ?? '', file) };
}

/** Go's decoder ignores the case of keys, so `schema` has them in lower case. */
export function decodeAsGo<T>({ file, table }: ForeignFile, schema: z.ZodType<T>): T {
	return decodeAsRust({ file, table: lowerKeys(table) as Table }, schema);
}

/** Keys must match exactly. Throws `config-invalid`. */
export function decodeAsRust<T>({ file, table }: ForeignFile, schema: z.ZodType<T>): T {
	const { data, error } = schema.safeParse(table);
	if (error === undefined) return data;
	throw new PosterError('config-invalid', `${file}: ${error.issues[0]?.path.join('.')}: ${error.issues[0]?.message}`, {
		advice: 'Nothing was changed. Correct the file, or give the values as flags.',
	});
}

/** The dotted keys that have a value. The entries of a list of tables share their keys. */
export function keysOf(value: unknown, key = ''): string[] {
	if (Array.isArray(value) && value.some(isTable)) return [...new Set(value.flatMap((item) => keysOf(item, key)))];
	if (!isTable(value)) return [key];
	return Object.entries(value).flatMap(([name, item]) => keysOf(item, key === '' ? name : `${key}.${name}`));
}

/**
 * The note that tells the operator which of a file's proving settings `init` does not copy into our config. It names
 * only the keys, because a value can be a secret.
 */
export function notTaken(file: string, keys: readonly string[]): string[] {
	return keys.length === 0 ? [] : [`Proving settings of ${file} that are not taken: ${[...new Set(keys)].join(', ')}`];
}
