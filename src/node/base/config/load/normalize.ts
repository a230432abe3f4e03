/**
 * Rewrites a parsed file into the spelling that the schema expects: letter case, quoted numbers, single values and comma
 * lists for arrays, and absolute paths. Anything else stays as it is, for the schema to report.
 *
 * Example: under [storage], `Paths = "/mnt/a, /mnt/b"` becomes `paths = ["/mnt/a", "/mnt/b"]`.
 */
import { z } from 'zod';
import { isPosterError } from '../../../../domain/errors.ts';
import { findChoice, parseList } from '../../../../input/values.ts';
import { isFilePath } from '../schema/fields.ts';
import { expandPath } from '../values/paths.ts';
import { unwrap } from './issues.ts';

export type Table = Readonly<Record<string, unknown>>;

export function isTable(value: unknown): value is Table {
	return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);
}

/** Relative paths start at `folder`. */
export function normalize(schema: unknown, value: unknown, folder: string): unknown {
	const inner = unwrap(schema, value);
	if (inner instanceof z.ZodObject) return isTable(value) ? normalizeTable(inner, value, folder) : value;
	if (inner instanceof z.ZodArray) {
		const items: unknown[] = typeof value === 'string' ? parseList(value, ',') : [value].flat();
		return items.map((item) => normalize(inner.element, item, folder));
	}
	if (typeof value !== 'string') return value;
	// A tuple is a command with its arguments. A string with spaces could be one path or several words, so it is left for
	// the schema to refuse.
	if (inner instanceof z.ZodTuple) return /\s/.test(value) ? value : [value];
	return isFilePath(inner, value) ? absolute(value, folder) : normalizeWord(inner, value);
}

function normalizeTable({ shape }: z.ZodObject, table: Table, folder: string): Table {
	const result = new Map<string, unknown>();
	for (const [typedKey, value] of Object.entries(table)) {
		const schemaKey = findChoice(typedKey, Object.keys(shape));
		// A second spelling of the same key must not replace the first.
		const canRename = schemaKey !== undefined && !(schemaKey in table) && !result.has(schemaKey);
		const key = canRename ? schemaKey : typedKey;
		result.set(key, normalize(shape[key], value, folder));
	}
	return Object.fromEntries(result);
}

function normalizeWord(schema: unknown, text: string): unknown {
	if (schema instanceof z.ZodEnum) return findChoice(text, schema.options.map(String)) ?? text;
	if (schema instanceof z.ZodNumber && /^\s*\d+\s*$/.test(text)) return Number(text);
	if (!(schema instanceof z.ZodBoolean)) return text;
	return z.stringbool().safeParse(text.trim()).data ?? text;
}

function absolute(text: string, folder: string): string {
	try {
		return expandPath(text, folder);
	} catch (error) {
		if (isPosterError(error, 'bad-value')) return text;
		throw error;
	}
}

/** Drops undefined values and empty tables. An empty section would enable its role. */
export function compact(table: Table): Table {
	const entries = Object.entries(table).map(([key, value]) => [key, isTable(value) ? compact(value) : value] as const);
	const isSet = (value: unknown): boolean => (isTable(value) ? Object.keys(value).length > 0 : value !== undefined);
	return Object.fromEntries(entries.filter(([, value]) => isSet(value)));
}
