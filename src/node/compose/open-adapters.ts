/** Starts the adapters for lotus-miner and Damocles that the config enables. */
import { join } from 'node:path';
import { DamoclesWorker } from '../../compat/damocles/worker.ts';
import { serveHttp } from '../../compat/http.ts';
import { minerVerifier, secretVerifier } from '../../compat/lotus/auth.ts';
import { startLotusWorker } from '../../compat/lotus/worker.ts';
import type { CompatPorts } from '../../compat/ports.ts';
import { RpcClient } from '../../compat/rpc-client.ts';
import { vanillaCheck } from '../../compat/storage/check-vanilla.ts';
import { vanillaRoute } from '../../compat/storage/vanilla-route.ts';
import { assert } from '../../domain/errors.ts';
import type { ProofService } from '../../ports/proof-service.ts';
import { minerTargets, readCurioSecret, rpcTargets } from '../base/config/compat-targets.ts';
import type { Context } from './context.ts';

export async function openAdapters(context: Context, service: ProofService): Promise<void> {
	const { options, services, stack, alarms, keeper } = context;
	const { clock, log, workers } = services;
	const { lotusWorker, damoclesWorker, remoteVanilla, storage, winning } = options.config;
	const { id } = options.home.identity;
	const name = keeper.current.roster.peers.find((peer) => peer.id === id)?.name ?? id.slice(-8);
	const ports: CompatPorts = {
		service,
		clock,
		log,
		report: (subject, problem) =>
			problem === undefined
				? alarms.clear('adapter-disconnected', subject)
				: alarms.raise('adapter-disconnected', subject, problem),
	};
	if (lotusWorker !== undefined) {
		assert(workers.checker !== undefined, 'a Lotus worker has a check worker');
		const offers = { window: lotusWorker.window, winning: lotusWorker.winning ?? winning !== undefined };
		const listener = await startLotusWorker(ports, {
			...lotusWorker,
			miners: minerTargets('lotus_worker.api_info', lotusWorker.apiInfo),
			kinds: (['window', 'winning'] as const).filter((kind) => offers[kind]),
			name,
			check: await vanillaCheck(workers.checker, join(options.home.paths.root, 'workers', 'lotus')),
		});
		stack.defer(() => listener.close());
		log.info({ host: listener.host, port: listener.port }, 'the Lotus worker is listening');
	}
	for (const manager of rpcTargets('damocles_worker.managers', damoclesWorker?.managers ?? [])) {
		const worker = new DamoclesWorker(ports, manager, name);
		stack.defer(() => worker.close());
		log.info({ manager: manager.label }, 'polling a Damocles manager for jobs');
	}
	if (remoteVanilla !== undefined && workers.source !== undefined) {
		const secret = await readCurioSecret(storage?.curioSecretFile);
		const miners = minerTargets(
			'remote_vanilla.api_info',
			remoteVanilla.apiInfo ?? (secret ? [] : ['$MINER_API_INFO']),
		);
		const verifiers = [
			...(secret ? [secretVerifier(secret)] : []),
			...miners.map((miner) => minerVerifier(new RpcClient(miner))),
		];
		const route = vanillaRoute({ source: workers.source, verifiers, miners: () => service.miners() });
		const listener = await serveHttp('remote_vanilla.listen', remoteVanilla.listen, route);
		stack.defer(() => listener.close());
		log.info({ host: listener.host, port: listener.port }, 'serving /remote/vanilla/single');
	}
}
