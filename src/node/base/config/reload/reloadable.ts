/**
 * Lists the options that can change while the node runs. `LiveConfig` applies only these in a reload, and
 * docs/config.md marks them.
 *
 * Some have a condition. For example, a reload applies a new token in `storage.proxy`, but a new server there needs a
 * restart.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../config.ts';
import { rpcTargets } from '../resolve/software-targets.ts';
import type { EndpointEntry } from '../schema/adapters.ts';

interface Condition {
	/** Follows "Reloadable," in docs/config.md. */
	readonly text: string;
	readonly holds: (current: Config, wanted: Config, key: string) => boolean;
}

const HAS_LOCAL_PATHS: Condition = {
	text: 'unless the node gains its first local path or loses its last one',
	holds: (current, wanted) => [current, wanted].every(({ storage }) => Boolean(storage?.paths.length)),
};

function onlyTokens(entriesOf: (config: Config) => readonly EndpointEntry[] | undefined): Condition {
	const servers = (config: Config, key: string): readonly string[] | undefined => {
		const entries = entriesOf(config);
		return entries && rpcTargets(key, entries).map(({ href }) => href);
	};
	return {
		text: 'if only tokens change',
		holds: (current, wanted, key) => isDeepStrictEqual(servers(current, key), servers(wanted, key)),
	};
}

/** By key or section. Null means that every change is applied. */
export const RELOADABLE = {
	extends: null,
	log_level: null,
	chain: null,
	submitter: null,
	recovery: null,
	precheck: null,
	rehearsal: null,
	alerts: null,
	miner_software: null,
	'storage.paths': HAS_LOCAL_PATHS,
	'storage.lotus_storage': HAS_LOCAL_PATHS,
	'storage.lotus_miner': HAS_LOCAL_PATHS,
	'storage.damocles_config': HAS_LOCAL_PATHS,
	'storage.proxy': onlyTokens(({ storage }) => storage?.proxy),
	'storage.curio_secret_file': {
		text: 'unless the option is added or removed',
		holds: (current, wanted) => [current, wanted].every(({ storage }) => storage?.curioSecretFile !== undefined),
	},
	'lotus_worker.api_info': onlyTokens(({ lotusWorker }) => lotusWorker?.apiInfo),
	'lotus_worker.repos': null,
	'curio.max_fee_fil': null,
	'curio.maximize_fee_cap': null,
	'curio.addresses': null,
	'damocles_worker.managers': onlyTokens(({ damoclesWorker }) => damoclesWorker?.managers),
	'remote_vanilla.api_info': onlyTokens(({ remoteVanilla }) => remoteVanilla?.apiInfo),
} satisfies Record<string, Condition | null>;

type Listed = keyof typeof RELOADABLE;
/** A listed key, or a key of a listed section. */
export type ReloadableKey = Listed | `${Listed}.${string}`;

/** The options that name local storage paths. */
export const PATH_KEYS = [
	'storage.paths',
	'storage.lotus_storage',
	'storage.lotus_miner',
	'storage.damocles_config',
] as const;

/** Takes a dotted TOML key. Returns undefined if it always needs a restart, and null if it never does. */
export function reloadCondition(key: string): Condition | null | undefined {
	return Object.entries(RELOADABLE).find(([listed]) => covers([listed], key))?.[1];
}

/** True if `keys` has this dotted TOML key or its section. */
export function covers(keys: readonly string[], key: string): boolean {
	return keys.some((listed) => key === listed || key.startsWith(`${listed}.`));
}
