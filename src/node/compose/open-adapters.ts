/**
 * Opens the two ways in which miner software uses this node. Through an adapter, lotus-miner, Curio or Damocles request
 * proofs from the mesh. With [remote_vanilla], miner software can also fetch the vanilla proofs of this node's sectors.
 */

import { join } from 'node:path';
import { assert } from '../../domain/errors.ts';
import type { AdapterList } from '../../miner-protocols/adapter-list.ts';
import { minerVerifier, secretVerifier, type VerifyToken } from '../../miner-protocols/auth.ts';
import { serveHttp } from '../../miner-protocols/http.ts';
import type { AdapterPorts } from '../../miner-protocols/ports.ts';
import { RpcClient } from '../../miner-protocols/rpc-client.ts';
import { vanillaCheck } from '../../miner-protocols/storage/check-vanilla.ts';
import type { CheckVanilla } from '../../miner-protocols/storage/remote-reader.ts';
import { vanillaRoute } from '../../miner-protocols/storage/vanilla-route.ts';
import type { ProofService } from '../../ports/proof-service.ts';
import { followClusterSecret, liveTargets } from '../base/config/reload/live-targets.ts';
import { minerTargets } from '../base/config/resolve/software-targets.ts';
import { PROGRAMS } from '../programs/index.ts';
import type { Storage } from '../proving/storage/start.ts';
import type { Node } from './open-base.ts';
import { followProxy } from './open-proxy.ts';

export async function openAdapters(
	node: Node,
	adapters: AdapterList,
	service: ProofService,
	storage: Storage | undefined,
): Promise<void> {
	const { home, clock, log, http, core, tasks, stack, workers, settings } = node;
	const { remoteVanilla } = node.config;
	const name = node.roster().peers.find(({ id }) => id === core.self)?.name ?? core.self.slice(-8);
	const ports: AdapterPorts = {
		service,
		clock,
		log,
		http,
		tasks,
		adapters,
	};
	followProxy(settings, workers.source);
	const clusterSecret = await followClusterSecret(settings);
	const openCheck = (folder: string): Promise<CheckVanilla> => {
		assert(workers.checker !== undefined, 'an adapter that fetches vanilla proofs has a check worker');
		return vanillaCheck(workers.checker, join(home.paths.root, 'workers', folder));
	};
	for (const { adapter } of Object.values(PROGRAMS)) await adapter.open({ ...node, name, openCheck }, ports);
	if (remoteVanilla === undefined || storage === undefined) return;

	// A client's token must be signed with Curio's cluster secret, or be accepted by one of these lotus-miners.
	const defaultApiInfo = clusterSecret ? [] : ['$MINER_API_INFO'];
	const miners = liveTargets(settings, 'remote_vanilla.api_info', (config) =>
		minerTargets('remote_vanilla.api_info', config.remoteVanilla?.apiInfo ?? defaultApiInfo),
	);
	const verifiers: VerifyToken[] = [];
	if (clusterSecret) verifiers.push((token, signal) => secretVerifier(clusterSecret())(token, signal));
	for (const miner of miners) verifiers.push(minerVerifier(new RpcClient(miner, http)));
	const route = vanillaRoute({
		read: (challenge, sector) => storage.vanilla.readLeaves(challenge, sector),
		verifiers,
		miners: () => service.miners(),
	});
	const listener = await serveHttp(http, 'remote_vanilla.listen', remoteVanilla.listen, route);
	stack.defer(() => listener.close());
	log.info({ host: listener.host, port: listener.port }, 'this node serves vanilla proofs at /remote/vanilla/single');
}
