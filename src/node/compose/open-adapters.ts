/** Starts the adapters for lotus-miner, Curio and Damocles that the config enables. */

import { join } from 'node:path';
import type { AdapterList } from '../../compat/adapter-list.ts';
import { minerVerifier, secretVerifier, type VerifyToken } from '../../compat/auth.ts';
import { serveHttp } from '../../compat/http.ts';
import type { CompatPorts } from '../../compat/ports.ts';
import { RpcClient } from '../../compat/rpc-client.ts';
import { vanillaCheck } from '../../compat/storage/check-vanilla.ts';
import { vanillaRoute } from '../../compat/storage/vanilla-route.ts';
import { assert } from '../../domain/errors.ts';
import type { ProofService } from '../../ports/proof-service.ts';
import { minerTargets, rpcTargets } from '../base/config/compat-targets.ts';
import { followCurioSecret, liveTargets, lotusWorkerMiners } from '../base/config/live-targets.ts';
import { setupsIn, whyNoFallback } from '../programs/common/setup.ts';
import { DamoclesWorker } from '../programs/damocles/adapter/worker.ts';
import { startLotusWorker } from '../programs/lotus-miner/adapter/worker.ts';
import type { Storage } from '../proving/storage/start.ts';
import type { Node } from './open-base.ts';
import { followProxy } from './open-proxy.ts';

export async function openAdapters(
	node: Node,
	adapters: AdapterList,
	service: ProofService,
	local: Storage | undefined,
): Promise<void> {
	const { home, clock, log, http, core, tasks, stack, workers, settings } = node;
	const { lotusWorker, remoteVanilla, curio, winning } = node.config;
	const name = node.roster().peers.find(({ id }) => id === core.self)?.name ?? core.self.slice(-8);
	const ports: CompatPorts = {
		service,
		clock,
		log,
		http,
		tasks,
		adapters,
		whyNoFallback: (miner, kind) => {
			// The setup comes from monitoring, whose errors must not fail a request. After an error it counts as unknown.
			let reason: string | undefined;
			const lookUp = tasks.guard('adapters/fallback', () => {
				reason = whyNoFallback(setupsIn(node.values)('lotus', miner), kind);
			});
			lookUp();
			return reason;
		},
	};
	followProxy(settings, workers.source);
	const curioSecret = await followCurioSecret(settings);
	if (lotusWorker !== undefined) {
		assert(workers.checker !== undefined, 'a Lotus worker has a check worker');
		const offers = { window: lotusWorker.window, winning: lotusWorker.winning ?? winning !== undefined };
		const listener = await startLotusWorker(ports, {
			...lotusWorker,
			miners: lotusWorkerMiners(settings),
			kinds: (['window', 'winning'] as const).filter((kind) => offers[kind]),
			name,
			check: await vanillaCheck(workers.checker, join(home.paths.root, 'workers', 'lotus')),
		});
		stack.defer(() => listener.close());
		log.info({ host: listener.host, port: listener.port }, 'the Lotus worker is listening');
	}
	const managers = liveTargets(settings, 'damocles_worker.managers', ({ damoclesWorker }) =>
		rpcTargets('damocles_worker.managers', damoclesWorker?.managers ?? []),
	);
	for (const manager of managers) {
		const worker = new DamoclesWorker(ports, manager, name);
		stack.defer(() => worker.close());
		log.info({ manager: manager.label }, 'polling a Damocles manager for jobs');
	}
	if (remoteVanilla !== undefined && local !== undefined) {
		const miners = liveTargets(settings, 'remote_vanilla.api_info', (config) =>
			minerTargets(
				'remote_vanilla.api_info',
				config.remoteVanilla?.apiInfo ?? (curioSecret ? [] : ['$MINER_API_INFO']),
			),
		);
		const verifiers: VerifyToken[] = [
			...(curioSecret ? [(token: string, signal: AbortSignal) => secretVerifier(curioSecret())(token, signal)] : []),
			...miners.map((miner) => minerVerifier(new RpcClient(miner, http))),
		];
		const route = vanillaRoute({
			read: (challenge, sector) => local.vanilla.readLeaves(challenge, sector),
			verifiers,
			miners: () => service.miners(),
		});
		const listener = await serveHttp(http, 'remote_vanilla.listen', remoteVanilla.listen, route);
		stack.defer(() => listener.close());
		log.info({ host: listener.host, port: listener.port }, 'this node serves vanilla proofs at /remote/vanilla/single');
	}
	if (curio !== undefined) {
		const adapter = adapters.add('curio', `curio/${curio.listen}`, winning ? ['window', 'winning'] : ['window']);
		stack.use(await node.serveCurio({ ...ports, onRequest: () => adapters.requested(adapter) }, curio));
	}
}
