/** Builds node configs from the examples in bootstrap/, so that the demo and the tests keep those examples working. */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { parse, stringify, type TomlTable, type TomlValue } from 'smol-toml';
import { isTable } from '../../node/entry/config.ts';

export type ExampleName = 'bootstrap' | 'storage' | 'prover' | 'chain-submitter' | 'all-in-one';

/** Tables are merged and other values are replaced. Null removes a key. */
export interface ConfigChanges {
	readonly [key: string]: TomlValue | ConfigChanges | null;
}

const FOLDER = resolve(import.meta.dirname, '../../../bootstrap');

/** Applies `changes` in order and returns TOML. */
export async function exampleConfig(name: ExampleName, ...changes: readonly ConfigChanges[]): Promise<string> {
	const example = parse(await readFile(resolve(FOLDER, `${name}.toml`), 'utf8'));
	return stringify(changes.reduce(merge, example));
}

function merge(table: TomlTable, changes: ConfigChanges): TomlTable {
	const merged: TomlTable = { ...table };
	for (const [key, value] of Object.entries(changes)) {
		if (value === null) delete merged[key];
		else if (isTable(value)) merged[key] = merge(asTable(merged[key]), value);
		else merged[key] = value as TomlValue;
	}
	return merged;
}

function asTable(value: TomlValue | undefined): TomlTable {
	return isTable(value) ? (value as TomlTable) : {};
}
