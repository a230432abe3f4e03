/**
 * With `storage.proxy`, a node reads the sectors that it does not mount through lotus-miner or Curio. Each server gets
 * a source that wraps the previous one. The local storage is innermost, and is read first.
 */
import { join } from 'node:path';
import { clusterToken } from '../../miner-protocols/auth.ts';
import type { RpcTarget } from '../../miner-protocols/rpc-client.ts';
import { vanillaCheck } from '../../miner-protocols/storage/check-vanilla.ts';
import { ProxySource } from '../../miner-protocols/storage/proxy-source.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Http } from '../../ports/http.ts';
import type { VanillaSource } from '../../ports/vanilla.ts';
import type { Config } from '../base/config/config.ts';
import type { LiveConfig } from '../base/config/reload/live-config.ts';
import { followTokens } from '../base/config/reload/live-targets.ts';
import type { StartOptions } from '../base/config/reload/start-options.ts';
import { minerTargets, readClusterSecret } from '../base/config/resolve/software-targets.ts';
import type { Workers } from '../proving/workers/workers.ts';

export async function openProxy(
	{ home, config: { storage } }: Pick<StartOptions, 'home' | 'config'>,
	{ source, checker }: Workers,
	clock: Clock,
	stack: AsyncDisposableStack,
	http?: Http,
): Promise<VanillaSource | undefined> {
	if (storage?.proxy === undefined || checker === undefined) return source;
	const targets = await proxyTargets({ storage });
	const check = await vanillaCheck(checker, join(home.paths.root, 'workers', 'proxy'));
	const proxy = targets.reduce<VanillaSource | undefined>(
		(inner, target) => new ProxySource(target, check, clock, inner, http),
		source,
	);
	stack.defer(() => proxy?.close());
	return proxy;
}

/** Lets a reload renew the tokens of the source that `openProxy` returned. */
export function followProxy(settings: LiveConfig, source: VanillaSource | undefined): void {
	if (source instanceof ProxySource) followTokens(settings, 'storage.proxy', source.targets, proxyTargets);
}

async function proxyTargets({ storage }: Pick<Config, 'storage'>): Promise<RpcTarget[]> {
	const secret = await readClusterSecret(storage?.curioSecretFile);
	return minerTargets('storage.proxy', storage?.proxy ?? [], secret && (await clusterToken(secret)));
}
