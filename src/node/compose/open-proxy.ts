/** Adds `storage.proxy` to the local storage. */
import { join } from 'node:path';
import { curioToken } from '../../compat/lotus/auth.ts';
import { vanillaCheck } from '../../compat/storage/check-vanilla.ts';
import { ProxySource } from '../../compat/storage/proxy-source.ts';
import type { Clock } from '../../ports/clock.ts';
import type { VanillaSource } from '../../ports/vanilla.ts';
import { minerTargets, readCurioSecret } from '../base/config/compat-targets.ts';
import type { StartOptions } from '../base/config/start-options.ts';
import type { Workers } from '../proving/workers/workers.ts';

export async function openProxy(
	{ home, config: { storage } }: Pick<StartOptions, 'home' | 'config'>,
	{ source, checker }: Workers,
	clock: Clock,
	stack: AsyncDisposableStack,
): Promise<VanillaSource | undefined> {
	if (storage?.proxy === undefined || checker === undefined) return source;
	const secret = await readCurioSecret(storage.curioSecretFile);
	const targets = minerTargets('storage.proxy', storage.proxy, secret && curioToken(secret));
	const check = await vanillaCheck(checker, join(home.paths.root, 'workers', 'proxy'));
	const proxy = targets.reduce<VanillaSource | undefined>(
		(inner, target) => new ProxySource(target, check, clock, inner),
		source,
	);
	stack.defer(() => proxy?.close());
	return proxy;
}
