/**
 * A complete node that serves every protocol, including vanilla proofs of zero-filled sectors and dry runs on a paused
 * embedded chain.
 */

import { startDevnet } from '../../src/devnet/devnet.ts';
import { LotusChain } from '../../src/io/chain/lotus-chain.ts';
import { loadConfig } from '../../src/node/base/config/config.ts';
import type { Home } from '../../src/node/base/home/home.ts';
import { loadRoster } from '../../src/node/base/membership/roster-file.ts';
import { openServices } from '../../src/node/compose/services.ts';
import { runNode } from '../../src/node/compose/start-node.ts';
import { NO_WALLETS, Wallets } from '../../src/node/proving/chain/wallets.ts';
import { BENCH_MINER, SHORT_POLICY } from './devnet-bench.ts';
import { FakeChecker } from './fakes/fake-vanilla.ts';
import { TagVerifier } from './fakes/tag-verifier.ts';
import { silentLog } from './silent-log.ts';
import { ZeroSectorSource } from './zero-sectors.ts';

export type ServingNode = Awaited<ReturnType<typeof startServingNode>>;

/** Expects a bootstrap node's config. Resolves once the node listens. A later failure rejects `ended`. */
export async function startServingNode(home: Home, bootstrap: readonly string[] = []) {
	const stack = new AsyncDisposableStack();
	const end = new AbortController();
	const roster = await loadRoster(home);
	// Serves the WinningPoSt protocol without needing verifying keys.
	const config = { ...(await loadConfig(home.paths.config)), winning: { perEpoch: 4 } };
	const options = { home, config, bootstrap, version: 'test', signal: end.signal };
	const services = await openServices({ ...options, config: { ...config, winning: undefined } }, stack);
	const { clock, metrics } = services;
	const log = silentLog;
	const devnet = await startDevnet(
		{ miners: [BENCH_MINER], policy: SHORT_POLICY, running: false, networkName: roster.roster.network },
		{ clock, log, verifier: new TagVerifier() },
	);
	stack.defer(() => devnet.close());
	const chain = new LotusChain(
		{ clock, log, metrics },
		{ endpoints: [{ url: devnet.url, token: devnet.tokens.read }] },
	);
	stack.defer(() => chain.close());
	const workers = {
		...services.workers,
		source: new ZeroSectorSource(),
		checker: new FakeChecker(),
		verifier: new TagVerifier(),
	};
	const winningTypes = { provable: [], verifiable: [0] };
	const wallet = await Wallets.open(NO_WALLETS, roster.roster, home.identity.id, { ...workers, chain, log });
	const node = await runNode(options, { ...services, workers, winningTypes, chain, wallet }, stack);
	return { ...node, stop: () => end.abort(), id: home.identity.id, net: services.net, metrics };
}
