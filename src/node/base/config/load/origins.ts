/**
 * Finds out where each setting comes from, so that the operator can see why an edit of config.toml has no effect. A
 * flag wins over the files, and the files win over an environment variable or a default.
 *
 * Example: config.toml sets `network.listen`, and the node runs with another --listen. The key's source is then `flag`,
 * its origin is `--listen`, and it overrides config.toml.
 */

import { ENDPOINT_OPTIONS, ENV_REFERENCE } from '../schema/adapters.ts';
import { PUBLIC_GATEWAYS, RETIRED_GATEWAY } from '../schema/fields.ts';
import { endpointsFromEnv, fromEnv } from '../values/environment.ts';
import type { Layer } from './layers.ts';
import { isTable, type Table } from './normalize.ts';

export interface Origin {
	/** A dotted TOML key. */
	readonly key: string;
	readonly source: 'file' | 'variable' | 'flag';
	/** The file, the variable or the flag. */
	readonly origin: string;
	/** Set if a flag replaces a different value in a config file: the path of that file. */
	readonly overrides: string | null;
}

/** The command-line flag that can set each key. */
const FLAGS: Readonly<Record<string, string>> = {
	extends: '--conf-dir',
	epoch_ms: '--epoch',
	'network.listen': '--listen',
	'network.announce': '--announce',
	'chain.url': '--full-node',
	'chain.fallback': '--full-node',
	'chain.token_file': '--token-file',
	'storage.paths': '--storage',
	'prover.slots': '--gpus or --slots',
	'submitter.wallets': '--wallet',
	'submitter.miners': '--wallet',
	'proofs.params': '--params',
	'proofs.test_parameters': '--test-parameters',
	'proofs.sector_sizes': '--sector-size',
};

export function flagOf(key: string): string {
	return FLAGS[key] ?? 'a flag';
}

/** The values of a table by dotted key, such as `chain.url`. */
export function optionsOf(table: Table): Map<string, unknown> {
	const entries = Object.entries(table).flatMap(([name, value]): [string, unknown][] =>
		isTable(value) ? Object.entries(value).map(([key, item]) => [`${name}.${key}`, item]) : [[name, value]],
	);
	return new Map(entries.filter(([, value]) => value !== undefined));
}

export function tomlKey(camelKey: string): string {
	return camelKey.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** `layers` are the files, topmost first. `config` is the result of the layers, the flags and `env`. */
export function originsOf(config: Table, layers: readonly Layer[], flags: Table, env: NodeJS.ProcessEnv): Origin[] {
	const origins = new Map<string, Origin>();
	const values = new Map<string, unknown>();
	const setOrigin = (key: string, source: Origin['source'], origin: string, overrides: string | null = null): void => {
		origins.set(key, { key, source, origin, overrides });
	};
	for (const { file, table } of layers.toReversed()) {
		for (const [key, value] of optionsOf(table)) {
			setOrigin(key, 'file', file);
			values.set(key, value);
		}
	}
	for (const [key, value] of optionsOf(flags)) {
		const differsFromFile = JSON.stringify(value) !== JSON.stringify(values.get(key));
		setOrigin(key, 'flag', flagOf(key), differsFromFile ? origins.get(key)?.origin : null);
		values.set(key, value);
	}
	// The files of Lotus and Damocles add storage paths, so they are named after the config file.
	const options = optionsOf(config);
	const pathFiles = ['storage.lotusStorage', 'storage.damoclesConfig'].flatMap((key) => options.get(key) ?? []);
	const pathsOrigin = origins.get('storage.paths');
	if (pathFiles.length > 0 && pathsOrigin?.source !== 'flag') {
		const files = pathsOrigin === undefined ? pathFiles : [pathsOrigin.origin, ...pathFiles];
		setOrigin('storage.paths', 'file', files.map(String).join(', '));
	}
	for (const [key, variables] of keysFromEnvironment(config, values, env)) setOrigin(key, 'variable', variables);
	return [...origins.values()];
}

/** The keys whose value comes from the environment, wholly or in part. `given` has the values of the files and flags. */
function* keysFromEnvironment(
	config: Table,
	given: ReadonlyMap<string, unknown>,
	env: NodeJS.ProcessEnv,
): Generator<[key: string, variables: string]> {
	const isSet = (name: string): boolean => fromEnv(env, name, String) !== undefined;
	if (config['chain'] !== undefined && !given.has('chain.url')) {
		yield ['chain.url', 'FULLNODE_API_INFO'];
		if (endpointsFromEnv(env, 'FULLNODE_API_INFO')?.[1]) yield ['chain.fallback', 'FULLNODE_API_INFO'];
	}
	if (!given.has('proofs.params') && isSet('FIL_PROOFS_PARAMETER_CACHE'))
		yield ['proofs.params', 'FIL_PROOFS_PARAMETER_CACHE'];
	const sources: unknown[] = [given.get('proofs.sources') ?? PUBLIC_GATEWAYS].flat();
	const usesPublicGateway = [...PUBLIC_GATEWAYS, RETIRED_GATEWAY].some((gateway) => sources.includes(gateway));
	if (usesPublicGateway && isSet('IPFS_GATEWAY')) yield ['proofs.sources', 'IPFS_GATEWAY'];
	for (const [key, references] of Map.groupBy(variableReferences(config), (one) => one.key))
		yield [key, references.map(({ name }) => name).join(', ')];
}

/** Each `$NAME` in a `Config` or in a file's table, with the dotted TOML key of its option. */
export function variableReferences(value: unknown, keys: readonly string[] = []): { key: string; name: string }[] {
	if (Array.isArray(value)) return value.flatMap((item) => variableReferences(item, keys));
	if (isTable(value))
		return Object.entries(value).flatMap(([key, item]) => variableReferences(item, [...keys, tomlKey(key)]));
	const name = typeof value === 'string' ? ENV_REFERENCE.exec(value.trim())?.[1] : undefined;
	if (name === undefined || !ENDPOINT_OPTIONS.some((option) => tomlKey(option) === keys.at(-1))) return [];
	return [{ key: keys.join('.'), name }];
}

/** The settings that the config files do not decide. */
export function overridesOf(origins: readonly Origin[]): Origin[] {
	return origins.filter(({ source }) => source !== 'file');
}

/** It never quotes a value, which can be secret. */
export function overrideText({ key, source, origin, overrides }: Origin): string {
	if (overrides !== null) return `${origin} on the node's command line overrides ${key} in ${overrides}`;
	return `${key} comes from ${origin} ${source === 'flag' ? "on the node's command line" : "in the node's environment"}`;
}
