/**
 * Remembers the machine flags that a join has saved in a new config, so that they do not undo later edits of it.
 *
 * For example, a container runs `start --invite … --gpus 0` at every start. The first start writes GPU 0 into the
 * config. If the operator then adds GPU 1 there, the repeated flag would override that. So `start` ignores a flag whose
 * value is still the one that created the home.
 */
import { hash } from 'node:crypto';
import { limits } from '../../domain/limits.ts';
import { compact, isTable, optionsOf, readLayer, type Table } from '../../node/entry/config.ts';
import { type HomePaths, readSmallFile, writeFileAtomic } from '../../node/entry/home.ts';

/** A value can contain a token, so only its digest is kept. */
const lineOf = (key: string, value: unknown): string => `${key} ${hash('sha256', JSON.stringify(value))}`;

/** `flags` are those of the command that has just written the home's config, in the form of config options. */
export async function rememberFlags(paths: HomePaths, flags: Table): Promise<void> {
	const written = optionsOf(await readLayer(paths.config));
	const lines = [...optionsOf(flags)].flatMap(([key, value]) => (written.has(key) ? `${lineOf(key, value)}\n` : []));
	await writeFileAtomic(paths.savedFlags, lines.join(''), 0o600);
}

/** Drops each value that created the home. A flag whose value has changed since then still overrides the config. */
export async function withoutSavedFlags(paths: HomePaths, flags: Table): Promise<Table> {
	const saved = (await readSmallFile(paths.savedFlags, limits.keyFileBytes))?.toString().split('\n') ?? [];
	const unsaved = (table: Table, prefix: string): Table =>
		Object.fromEntries(
			Object.entries(table).flatMap(([key, value]) => {
				if (isTable(value)) return [[key, unsaved(value, `${key}.`)]];
				return saved.includes(lineOf(prefix + key, value)) ? [] : [[key, value]];
			}),
		);
	return compact(unsaved(flags, ''));
}
