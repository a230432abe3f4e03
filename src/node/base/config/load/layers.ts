/**
 * A config file can extend another, its base, so that many nodes share one config. Each parsed file is a layer.
 * config.ts reads the node's file with `readLayer`, merges it with its bases in `withBases`, and validates the result.
 *
 * Example: the base sets `url` under [chain], and the node's file sets `token_file` there. The result has both.
 */

import { dirname, resolve } from 'node:path';
import { parse, TomlError } from 'smol-toml';
import { z } from 'zod';
import { PosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import { decodeText } from '../../../../input/values.ts';
import { splitApiInfos } from '../../../../io/chain/rpc/endpoint-url.ts';
import { mounts } from '../../../../mounts/index.ts';
import { readSmallFile } from '../../home/files.ts';
import { path } from '../schema/fields.ts';
import { configSchema } from '../schema/schema.ts';
import { unwrap } from './issues.ts';
import { isTable, normalize, type Table } from './normalize.ts';

/** The same relative path works in a checkout and in the package. */
const EXAMPLES = resolve(import.meta.dirname, '../../../../../bootstrap');

/** Rejects `config-missing`, `config-syntax`. */
export async function readLayer(file: string): Promise<Table> {
	const bytes = await readSmallFile(file, limits.configFileBytes, mounts);
	if (bytes !== undefined) return parseLayer(decodeText(bytes), file);
	throw new PosterError('config-missing', `${file} does not exist`, {
		advice: `Check the path, or build the file from the examples in ${EXAMPLES} (they hold only the roles). A backup also has the file: see docs/backup.md#restore-one-file.`,
		meta: { file },
	});
}

export function parseLayer(text: string, file: string): Table {
	return splitFullNodes(normalize(configSchema, parseToml(text, file), dirname(resolve(file))) as Table);
}

export interface Layer {
	readonly file: string;
	readonly table: Table;
}

/** Follows `extends`. Returns the merged table and the layers, topmost first. */
export async function withBases(layer: Table, file: string): Promise<{ table: Table; layers: readonly Layer[] }> {
	const layers = [{ file, table: layer }];
	let table = layer;
	for (let baseFile = baseOf(layer); baseFile !== undefined;) {
		if (layers.some((one) => one.file === baseFile)) {
			throw new PosterError('config-invalid', `${baseFile} extends itself`, {
				advice: 'Remove `extends` from the shared file.',
			});
		}
		const bytes = await readSmallFile(baseFile, limits.configFileBytes, mounts);
		if (bytes === undefined) {
			throw new PosterError('config-path', `the shared config ${baseFile} does not exist`, {
				advice: `Check that it is mounted, or correct its path on the command line or in \`extends\` of ${layers.at(-1)?.file}.`,
			});
		}
		const base = parseLayer(decodeText(bytes), baseFile);
		layers.push({ file: baseFile, table: base });
		table = overlay(base, table);
		baseFile = baseOf(base);
	}
	return { table, layers };
}

function baseOf(layer: Table): string | undefined {
	return path.safeParse(layer['extends']).data;
}

/** Tables merge key by key. Any other value, such as an array, replaces the one below it. */
export function overlay(base: Table, top: Table): Table {
	const merged = Object.entries(top).map(([key, value]) => {
		const below = base[key];
		return [key, isTable(below) && isTable(value) ? overlay(below, value) : (value ?? below)];
	});
	return { ...base, ...Object.fromEntries(merged) };
}

/** `prover = false` removes a section that a shared file has. */
export function withoutDisabled(table: Table): Table {
	const sections: Table = configSchema.shape;
	// A section that is always present would fall back to its defaults, which is not what `false` says.
	const isOptional = (schema: unknown): boolean =>
		schema instanceof z.ZodOptional && unwrap(schema) instanceof z.ZodObject;
	return Object.fromEntries(
		Object.entries(table).filter(([key, value]) => value !== false || !isOptional(sections[key])),
	);
}

/** Throws `config-syntax`. */
export function parseToml(text: string, file: string): Table {
	try {
		return parse(text, { integersAsBigInt: 'asNeeded' });
	} catch (error) {
		if (!(error instanceof TomlError)) throw error;
		// The parser's error quotes the surrounding lines, which may contain a secret. Keep only its first line.
		const reason = error.message.split('\n')[0];
		throw new PosterError('config-syntax', `${file}:${error.line}:${error.column}: ${reason}`, {
			advice: syntaxAdvice(text.split('\n').slice(0, error.line)),
			meta: { file, line: error.line, column: error.column },
		});
	}
}

/** The error is in the last of these lines. */
function syntaxAdvice(lines: string[]): string {
	const line = lines.pop() ?? '';
	const header = /^\s*(\[\w+\])/.exec(line)?.[1];
	const earlierIndex = lines.findIndex((other) => header !== undefined && other.trim().startsWith(header));
	if (earlierIndex >= 0)
		return `${header} is already on line ${earlierIndex + 1}. Move these keys there and delete this header.`;
	if (line.startsWith('```')) return 'This line is a Markdown fence. Delete it.';
	if (/[“”‘’]/.test(line)) return 'This line has typographic quotes. Use straight ones, as in "32 GiB".';
	if (/[^\S \t]|\u200b/.test(line)) return 'This line has a non-breaking or invisible space. Type the line again.';
	if (line.includes('\\')) return "A backslash starts an escape in double quotes. Use single quotes, as in 'a\\b'.";
	return 'Text, paths and values with a unit need quotes, as in "32 GiB". Each section and key can appear only once.';
}

/**
 * As in FULLNODE_API_INFO, `chain.url` can list several full nodes. This keeps the first there, and moves the others to
 * the front of `chain.fallback`. It also turns a fallback that is a plain string into `{ url }`.
 */
function splitFullNodes(layer: Table): Table {
	const { chain } = layer;
	if (!isTable(chain)) return layer;
	const split = (item: unknown): readonly unknown[] => (typeof item === 'string' ? splitApiInfos(item) : [item]);
	const asTable = (item: unknown): unknown => (typeof item === 'string' ? { url: item } : item);
	// The layer is not validated yet, so a value of the wrong type must survive for the schema to report it.
	const [url = chain['url'], ...otherUrls] = [chain['url']].flat().flatMap(split);
	const fallback = [otherUrls, chain['fallback'] ?? []].flat().map(asTable);
	return { ...layer, chain: { ...chain, url, ...(fallback.length > 0 && { fallback }) } };
}
