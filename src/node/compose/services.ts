/** Opens and checks a node's external resources: store, workers, full node and network. */
import { join } from 'node:path';
import { meshKeyOf } from '../../codec/mesh/mesh-key.ts';
import type { PosterError } from '../../domain/errors.ts';
import type { Roster } from '../../domain/roster.ts';
import { fetchReceiver } from '../../internet/connections.ts';
import { SOCKETS } from '../../io/chain/lotus-chain.ts';
import { createLibp2pMesh } from '../../io/libp2p/create-mesh.ts';
import { patientClock } from '../../io/libp2p/patient-clock.ts';
import { systemMachine } from '../../io/machine/system-machine.ts';
import { filesWith } from '../../io/native/storage/probe-storage.ts';
import { createClock } from '../../io/observe/clock.ts';
import { createLog, type NodeLog } from '../../io/observe/log.ts';
import { monitorLoop } from '../../io/observe/loop-delay.ts';
import { createMetrics, type NodeMetrics } from '../../io/observe/metrics.ts';
import { systemRandom } from '../../io/observe/random.ts';
import { listen } from '../../miner-protocols/listener.ts';
import type { Http } from '../../ports/http.ts';
import type { Machine } from '../../ports/machine.ts';
import type { Random } from '../../ports/random.ts';
import type { Store } from '../../ports/store.ts';
import type { Telemetry } from '../../ports/telemetry.ts';
import type { StartOptions } from '../base/config/reload/start-options.ts';
import { addressFile } from '../base/home/address-file.ts';
import { lockHome } from '../base/home/lock.ts';
import { openNodeStore } from '../base/home/store.ts';
import { loadRoster } from '../base/membership/roster-file.ts';
import { SegmentFiles, type SegmentFolder } from '../base/recorder/segment-files.ts';
import { Quarantine } from '../base/runtime/quarantine.ts';
import type { ServeGrpc } from '../programs/common/adapter.ts';
import { ManifestStore } from '../proving/chain/manifest-store.ts';
import { type OpenedFullNode, openFullNode } from '../proving/chain/open-full-node.ts';
import { ProofTimes } from '../proving/prover/proof-times.ts';
import { type OpenedWorkers, openWorkers } from './open-workers.ts';

const STDERR = 2;

interface NodeTelemetry extends Telemetry {
	readonly log: NodeLog;
	readonly metrics: NodeMetrics;
}

interface OpenedNetwork {
	readonly net: Awaited<ReturnType<typeof createLibp2pMesh>>;
	/** Resolves when another process is found to use this node's key. */
	readonly cloned: Promise<PosterError>;
}

/** What a node gets from its process and its machine. */
interface Host {
	readonly random: Random;
	readonly http: Http;
	readonly machine: Machine;
	readonly serveGrpc?: ServeGrpc;
	readonly monitorLoop: typeof monitorLoop;
}

const HOST: Host = {
	random: systemRandom,
	machine: { ...systemMachine, filesWith },
	http: { ...SOCKETS, fetch: fetchReceiver, listen },
	monitorLoop,
};

export interface Services extends Host, NodeTelemetry, OpenedWorkers, OpenedFullNode, OpenedNetwork {
	readonly store: Store;
	readonly manifestStore: ManifestStore;
	readonly quarantine: Quarantine;
	readonly proofTimes: ProofTimes;
	readonly recordings: SegmentFolder;
}

/** Registers each resource with `stack`, so that it is closed if a later step fails. The signal aborts slow steps. */
export async function openServices(
	options: StartOptions,
	stack: AsyncDisposableStack,
	logFile: number = STDERR,
): Promise<Services> {
	const { home, config } = options;
	const clock = createClock();
	const lock = await lockHome(home.paths.lock);
	stack.defer(() => lock.release());
	// Reload under the lock, because a process that just exited may have saved a newer roster.
	const { roster } = await loadRoster(home);
	const name = roster.peers.find(({ id }) => id === home.identity.id)?.name ?? home.identity.id.slice(-8);
	const log = createLog({ level: config.logLevel, base: { node: name }, destination: logFile });
	stack.defer(() => log.flush());
	const telemetry = { clock, log, metrics: createMetrics() };
	const store = await openNodeStore(home.paths.store, home.identity.id, log);
	stack.defer(() => store.close());
	const quarantine = await Quarantine.load(join(home.paths.root, 'quarantine.json'));
	const opened = await openWorkers(options, roster, telemetry, stack);
	const { verifier } = opened.workers;
	const fullNode = await openFullNode(options, roster, { ...HOST, ...telemetry, verifier }, stack);
	const network = await openNetwork(options, roster, telemetry, stack);
	const proofTimes = await ProofTimes.load(store, log);
	const manifestStore = new ManifestStore(store);
	const recordings = new SegmentFiles(home.paths.recorder);
	const stored = { store, manifestStore, quarantine, proofTimes, recordings };
	return { ...HOST, ...telemetry, ...opened, ...fullNode, ...network, ...stored };
}

async function openNetwork(
	{ home, config: { network }, bootstrap }: StartOptions,
	roster: Roster,
	telemetry: NodeTelemetry,
	stack: AsyncDisposableStack,
): Promise<OpenedNetwork> {
	const cloned = Promise.withResolvers<PosterError>();
	// The network's timeouts stretch while this node is overloaded, so that it does not blame its peers for the delay.
	const components = { ...telemetry, clock: patientClock(telemetry.clock) };
	const net = await createLibp2pMesh(components, {
		privateKey: home.identity.toProtobuf(),
		...meshKeyOf(home),
		network: roster.network,
		listen: network.listen,
		announce: network.announce,
		bootstrap,
		addressFile: addressFile(home.paths.knownAddresses),
		dht: network.dht,
		onCloned: (error) => {
			telemetry.log.error({ error, code: error.code }, 'another process uses the identity key of this node');
			cloned.resolve(error);
		},
	});
	stack.defer(() => net.stop());
	return { net, cloned: cloned.promise };
}
