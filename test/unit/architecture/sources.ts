import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const SRC = resolve(import.meta.dirname, '../../../src');

/** The text of every source file without its comments, by path relative to src. */
export const sources: ReadonlyMap<string, string> = new Map(
	readdirSync(SRC, { recursive: true, encoding: 'utf8' })
		.filter((file) => file.endsWith('.ts'))
		.map((file) => [file, readFileSync(join(SRC, file), 'utf8').replace(/^\s*(\/\*[\s\S]*?\*\/|\/\/.*)/gm, '')]),
);

/** The packages and files that a file imports or re-exports, including types. Files are relative to src. */
export function importsOf(file: string): string[] {
	return matchesIn(file, /(?:from\s+|import\s*\(\s*|^import\s+)'([^']+)'/gm);
}

/** What Node loads before it runs these files. Type imports and dynamic imports are left out. */
export function loadedBy(files: readonly string[]): string[] {
	const loaded = new Set(files);
	for (const file of loaded) {
		for (const name of matchesIn(file, /^(?:import|export) (?!type )[^;(=]*? from '([^']+)'/gm)) loaded.add(name);
	}
	return [...loaded];
}

function matchesIn(file: string, pattern: RegExp): string[] {
	const matches = (sources.get(file) ?? '').matchAll(pattern);
	return [...matches].map(([, name = '']) => (name.startsWith('.') ? join(dirname(file), name) : name));
}
