/**
 * Finds the storage paths of a miner program, and helps to read its files. All programs lay out a path the same way.
 */

import { TomlError } from 'smol-toml';
import { z } from 'zod';
import { isPosterError } from '../../domain/errors.ts';
import { JsonError } from '../../input/json.ts';
import { probeStorage } from '../../io/native/storage/probe-storage.ts';
import type { RpcClient } from '../rpc-client.ts';

/** The storage paths that match these patterns. */
export function scanStores(patterns: readonly string[]): Promise<string[]> {
	return probeStorage('scan', [patterns, 'sectorstore.json']);
}

/** The paths on the server's own machine. Needs an admin token, and rejects `adapter-…`. */
export async function minerPaths(miner: RpcClient, signal = new AbortController().signal): Promise<string[]> {
	return Object.values(await minerStores(miner, signal));
}

/** The same paths, by the id of their store. */
export async function minerStores(miner: RpcClient, signal: AbortSignal): Promise<Record<string, string>> {
	return (await miner.call('StorageLocal', [], z.record(z.string(), z.string()).nullable(), signal)) ?? {};
}

/** Go's JSON and TOML decoders ignore the case of keys. The names of environment variables keep theirs. */
export function lowerKeys(value: unknown): unknown {
	if (Array.isArray(value)) return value.map(lowerKeys);
	if (typeof value !== 'object' || value === null) return value;
	return Object.fromEntries(
		Object.entries(value).map(([key, item]) => [key.toLowerCase(), /^envs$/i.test(key) ? item : lowerKeys(item)]),
	);
}

/** A parser's own message quotes the file, which may contain tokens. */
export function problemOf(error: unknown, name: string): string {
	if (isPosterError(error)) {
		const { code } = error.meta;
		return code === undefined ? `cannot be used (${error.message})` : `cannot be read (${code})`;
	}
	const { syscall, code } = error as NodeJS.ErrnoException;
	if (syscall !== undefined) return `cannot be read (${code})`;
	const issue = error instanceof z.ZodError ? error.issues[0] : undefined;
	const cause = issue ? `${issue.path.join('.')}: ${issue.message}` : 'syntax error';
	const inLine = error instanceof TomlError || error instanceof JsonError ? ` in line ${error.line}` : '';
	return `is not a valid ${name} (${cause}${inLine})`;
}
