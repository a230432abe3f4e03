/**
 * Writes the config.toml of a new home. The schema gives the order of the sections and the comment above each. The
 * generator of docs/config.md uses the same list of `sections`.
 */
import { z } from 'zod';
import { unwrap } from '../load/issues.ts';
import { isTable, type Table } from '../load/normalize.ts';
import { sectionDocs } from '../schema/fields.ts';
import { configSchema } from '../schema/schema.ts';

export interface Section {
	/** Empty for top-level options. */
	readonly name: string;
	readonly what: string;
	readonly isOptional: boolean;
	/** The file can repeat it, as `[[name]]`. */
	readonly isList: boolean;
	readonly options: Readonly<Record<string, z.ZodType>>;
}

const HEADER = `# poster-node configuration. docs/config.md describes all options.
# \`poster-node config show\` prints the settings in effect. \`poster-node reload\` applies an edit.`;

/** A longer list gets one line per entry. */
const LINE_CHARS = 110;

/**
 * Renders config.toml with only the values of `layer`. An empty section is written only if it enables something, because
 * TOML would refuse a second one that the operator appends.
 */
export function configText(layer: Table): string {
	const all = sections();
	const lists = all.filter(({ isList }) => isList).map(({ name }) => name);
	const isOption = ([key, value]: [string, unknown]): boolean => !isTable(value) && !lists.includes(key);
	const topLevel = Object.fromEntries(Object.entries(layer).filter(isOption));
	const parts = all.flatMap((section) => {
		const tables = section.name === '' ? [topLevel] : [layer[section.name]].flat().filter(isTable);
		return tables.flatMap((table) => tableText(section, table));
	});
	return `${[HEADER, ...parts].join('\n\n')}\n`;
}

function tableText(section: Section, table: Table): string[] {
	const lines = Object.entries(table)
		.filter(([, value]) => value !== undefined)
		.map(([key, value]) => optionLine(key, value));
	if (lines.length === 0 && !section.isOptional) return [];
	const heading = section.name === '' ? [] : [`# ${section.what}`, headerOf(section)];
	return [[...heading, ...lines].join('\n')];
}

export function headerOf({ name, isList }: Section): string {
	return isList ? `[[${name}]]` : `[${name}]`;
}

export function optionLine(key: string, value: unknown): string {
	const line = `${key} = ${toml(value)}`;
	if (line.length <= LINE_CHARS || !Array.isArray(value) || value.length < 2) return line;
	return [`${key} = [`, ...value.map((item) => `  ${toml(item)},`), ']'].join('\n');
}

export function sections(): Section[] {
	const topLevelOptions: Record<string, z.ZodType> = {};
	const named: Section[] = [];
	for (const [name, schema] of Object.entries(configSchema.shape)) {
		const unwrapped = unwrap(schema);
		const isList = unwrapped instanceof z.ZodArray;
		const table = isList ? unwrapped.element : unwrapped;
		if (table instanceof z.ZodObject) {
			const { what } = registered(table, sectionDocs);
			named.push({ name, what, isOptional: schema instanceof z.ZodOptional, isList, options: table.shape });
		} else {
			topLevelOptions[name] = schema;
		}
	}
	return [{ name: '', what: '', isOptional: false, isList: false, options: topLevelOptions }, ...named];
}

export function registered<Doc extends object>(schema: z.ZodType, registry: z.core.$ZodRegistry<Doc>): Doc {
	const doc = registry.get(schema);
	if (doc === undefined) throw new Error('a config option has no documentation');
	return doc as Doc;
}

/** Formats an inline TOML value. JSON strings and numbers are valid TOML. */
export function toml(value: unknown): string {
	if (Array.isArray(value)) return `[${value.map(toml).join(', ')}]`;
	if (typeof value !== 'object' || value === null) return JSON.stringify(value);
	const pairs = Object.entries(value)
		.filter(([, item]) => item !== undefined)
		.map(([key, item]) => `${/^[\w-]+$/.test(key) ? key : JSON.stringify(key)} = ${toml(item)}`);
	return `{ ${pairs.join(', ')} }`;
}
