/**
 * A target is the URL and token of a server of the miner software. The adapters create their clients once, at the
 * start, so a reload writes a new token into the target that a client already holds.
 *
 * The callback of `settings.follow` only reads the new value. The function that it returns puts the value into force,
 * once every feature has accepted the new config (live-config.ts).
 */

import { isDeepStrictEqual } from 'node:util';
import type { RpcTarget } from '../../../../miner-protocols/rpc-client.ts';
import type { Config } from '../config.ts';
import { minerTargets, readClusterSecret } from '../resolve/software-targets.ts';
import type { LiveConfig } from './live-config.ts';
import type { ReloadableKey } from './reloadable.ts';

type Resolve = (config: Config) => readonly RpcTarget[] | Promise<readonly RpcTarget[]>;

/** Keeps the tokens of `targets` up to date. An `RpcClient` reads its target's token for every call. */
export function followTokens(
	settings: LiveConfig,
	key: ReloadableKey,
	targets: readonly RpcTarget[],
	resolve: Resolve,
): void {
	settings.follow([key], async (next) => {
		const tokens = new Map((await resolve(next)).map(({ href, token }) => [href, token]));
		return () => {
			for (const target of targets) Object.assign(target, { token: tokens.get(target.href) });
		};
	});
}

/** Resolves the servers of an option now, and follows their tokens. */
export function liveTargets(
	settings: LiveConfig,
	key: ReloadableKey,
	resolve: (config: Config) => readonly RpcTarget[],
): readonly RpcTarget[] {
	const targets = resolve(settings.current);
	followTokens(settings, key, targets, resolve);
	return targets;
}

export function lotusWorkerMiners(settings: LiveConfig): readonly RpcTarget[] {
	const key = 'lotus_worker.api_info';
	return liveTargets(settings, key, ({ lotusWorker }) => minerTargets(key, lotusWorker?.apiInfo ?? []));
}

/**
 * Returns a function that gives Curio's current StorageRPCSecret, or undefined if the node uses none. Rejects like
 * `readClusterSecret`.
 */
export async function followClusterSecret(settings: LiveConfig): Promise<(() => Uint8Array) | undefined> {
	const key = 'storage.curio_secret_file';
	const read = async ({ storage, remoteVanilla }: Config): Promise<Uint8Array | undefined> => {
		const isNeeded = storage?.proxy !== undefined || remoteVanilla !== undefined;
		return isNeeded ? readClusterSecret(storage?.curioSecretFile) : undefined;
	};
	const atStart = await read(settings.current);
	let secret = atStart;
	settings.follow([key], async (next) => {
		const before = secret;
		const reloaded = await read(next);
		return () => {
			secret = reloaded;
			return isDeepStrictEqual(before, reloaded) ? [] : [key];
		};
	});
	return atStart && (() => secret ?? atStart);
}
