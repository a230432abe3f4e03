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
	const matches = (sources.get(file) ?? '').matchAll(/(?:from\s+|import\s*\(\s*|^import\s+)'([^']+)'/gm);
	return [...matches].map(([, name = '']) => (name.startsWith('.') ? join(dirname(file), name) : name));
}
