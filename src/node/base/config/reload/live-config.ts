/**
 * The config in force. When a feature starts, it calls `follow` with the options that it can change while the node
 * runs. A change of any other option needs a restart.
 *
 * A reload has two phases, so that it applies all of its changes or none. First every feature prepares for the new
 * config, and may refuse it. Only then does each one commit.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../config.ts';
import { isTable, type Table } from '../load/normalize.ts';
import { tomlKey } from '../load/origins.ts';
import { covers, type ReloadableKey, reloadCondition } from './reloadable.ts';

/**
 * Puts a prepared config into force, and must not throw. It may return the keys whose text is the same but whose
 * effect has changed, such as a token file with a new token.
 */
// biome-ignore lint/suspicious/noConfusingVoidType: most commits return nothing
export type Commit = () => readonly ReloadableKey[] | void;

/**
 * Runs at every reload, because a file that the config names can change by itself. It may throw a `PosterError`. It must
 * change nothing and leave nothing open, because its commit does not run if another feature refuses the config.
 */
export type Prepare = (next: Config) => Commit | Promise<Commit>;

/** Dotted TOML keys. A section that was added or removed appears under its own name. Values are left out: they can be secret. */
export interface Changes {
	readonly applied: readonly string[];
	readonly needsRestart: readonly string[];
}

export class LiveConfig {
	#current: Config;
	readonly #followedKeys: ReloadableKey[] = [];
	readonly #prepares: Prepare[] = [];

	constructor(config: Config) {
		this.#current = config;
	}

	/** An option that needs a restart keeps its value from the start. */
	get current(): Config {
		return this.#current;
	}

	/** Declares the keys or sections that a feature applies. One that reads `current` at each use needs no `prepare`. */
	follow(keys: readonly ReloadableKey[], prepare?: Prepare): void {
		this.#followedKeys.push(...keys);
		if (prepare !== undefined) this.#prepares.push(prepare);
	}

	/** What `apply` would do, judged by the text of the options alone. */
	compare(wanted: Config): Changes {
		return this.#merge(wanted).changes;
	}

	/** Rejects with the error of a `prepare`, and then nothing has changed. Calls must not overlap. */
	async apply(wanted: Config): Promise<Changes> {
		const { next, changes } = this.#merge(wanted);
		const commits: Commit[] = [];
		for (const prepare of this.#prepares) commits.push(await prepare(next));
		this.#current = next;
		const renewed = commits.flatMap((commit) => commit() ?? []);
		return { ...changes, applied: [...new Set([...changes.applied, ...renewed])].sort() };
	}

	#canApply(key: string, wanted: Config): boolean {
		return covers(this.#followedKeys, key) && (reloadCondition(key)?.holds(this.#current, wanted, key) ?? true);
	}

	/** `next` has the wanted value of each option that a reload can apply, and the current value of all others. */
	#merge(wanted: Config): { readonly next: Config; readonly changes: Changes } {
		const applied: string[] = [];
		const needsRestart: string[] = [];
		const mergeValue = (key: string, old: unknown, value: unknown): unknown => {
			if (isDeepStrictEqual(old, value)) return old;
			const isTopLevel = !key.includes('.');
			if (isTopLevel && isTable(old) && isTable(value)) return mergeTables(`${key}.`, old, value);
			// A section that appears or disappears starts or ends a role. Only the submitter can start in a running node.
			const addsOrRemovesSection = isTopLevel && (isTable(old) || isTable(value));
			const addsSubmitter = key === 'submitter' && old === undefined;
			const isApplied = (!addsOrRemovesSection || addsSubmitter) && this.#canApply(key, wanted);
			(isApplied ? applied : needsRestart).push(key);
			return isApplied ? value : old;
		};
		const mergeTables = (prefix: string, old: Table, table: Table): Table => {
			const names = Object.keys({ ...old, ...table });
			const entries = names.map((name) => [name, mergeValue(prefix + tomlKey(name), old[name], table[name])] as const);
			return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
		};
		const next = mergeTables('', this.#current, wanted) as Config;
		return { next, changes: { applied: applied.sort(), needsRestart: needsRestart.sort() } };
	}
}
