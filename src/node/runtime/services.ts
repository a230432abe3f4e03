/** Opens and checks everything outside of the program that one node needs: disk, workers, full node, network. */
import { join } from 'node:path';
import { createLibp2pMesh } from '../../adapters/libp2p/create-mesh.ts';
import { createClock } from '../../adapters/observe/clock.ts';
import { createLog, type NodeLog } from '../../adapters/observe/log.ts';
import { createMetrics, type NodeMetrics } from '../../adapters/observe/metrics.ts';
import type { PosterError } from '../../domain/errors.ts';
import type { Roster } from '../../domain/roster.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { ManifestBook } from '../chain/manifest-store.ts';
import { type OpenedFullNode, openFullNode } from '../chain/open-full-node.ts';
import { addressFile } from '../home/address-file.ts';
import { lockHome } from '../home/lock.ts';
import { openNodeStore } from '../home/store.ts';
import { loadRoster } from '../membership/roster-file.ts';
import { ProofTimes } from '../prover/proof-times.ts';
import { type OpenedWorkers, openWorkers } from '../workers/open-workers.ts';
import { Quarantine } from './quarantine.ts';
import type { StartOptions } from './start-options.ts';

const STDERR = 2;

/** What shows how a node does. */
interface Observed {
	readonly clock: Clock;
	readonly log: NodeLog;
	readonly metrics: NodeMetrics;
}

interface OpenedNetwork {
	readonly net: Awaited<ReturnType<typeof createLibp2pMesh>>;
	/** Resolves when another process with this node's key was met. */
	readonly cloned: Promise<PosterError>;
}

/** Outside things of one node, opened and checked. */
export interface Outside extends Observed, OpenedWorkers, OpenedFullNode, OpenedNetwork {
	readonly store: Store;
	readonly book: ManifestBook;
	readonly quarantine: Quarantine;
	readonly proofTimes: ProofTimes;
}

/** What was opened is closed by `stack`, also when a later step rejects. The signal ends every step that may take long. */
export async function openOutside(options: StartOptions, stack: AsyncDisposableStack): Promise<Outside> {
	const { home, config } = options;
	const clock = createClock();
	const lock = await lockHome(home.paths.lock);
	stack.defer(() => lock.release());
	// Read again under the lock: a node that just ended may have stored a newer one.
	const { roster } = await loadRoster(home);
	const name = roster.peers.find(({ id }) => id === home.identity.id)?.name ?? home.identity.id.slice(-8);
	const log = createLog({ level: config.logLevel, base: { node: name }, destination: STDERR });
	stack.defer(() => log.flush());
	const observed = { clock, log, metrics: createMetrics() };
	const store = await openNodeStore(home.paths.store, home.identity.id, log);
	stack.defer(() => store.close());
	const quarantine = await Quarantine.load(join(home.paths.root, 'quarantine.json'));
	const opened = await openWorkers(options, roster, observed, stack);
	const { verifier } = opened.workers;
	const fullNode = await openFullNode(options, roster, { ...observed, verifier }, stack);
	const network = await openNetwork(options, roster, observed, stack);
	const proofTimes = await ProofTimes.load(store, log);
	const book = new ManifestBook(store);
	return { ...observed, ...opened, ...fullNode, ...network, store, book, quarantine, proofTimes };
}

async function openNetwork(
	{ home, config: { network }, bootstrap }: StartOptions,
	roster: Roster,
	observed: Observed,
	stack: AsyncDisposableStack,
): Promise<OpenedNetwork> {
	const cloned = Promise.withResolvers<PosterError>();
	const net = await createLibp2pMesh(observed, {
		privateKey: home.identity.toProtobuf(),
		meshKey: home.meshKey,
		network: roster.network,
		listen: network.listen,
		announce: network.announce,
		bootstrap,
		addressFile: addressFile(home.paths.knownAddresses),
		dht: network.dht,
		onCloned: (error) => {
			observed.log.error({ error, code: error.code }, 'another process runs with the key of this node');
			cloned.resolve(error);
		},
	});
	stack.defer(() => net.stop());
	return { net, cloned: cloned.promise };
}
