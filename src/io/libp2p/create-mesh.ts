/** Builds the mesh, streams and directory ports on one libp2p node. */
import type { PosterError } from '../../domain/errors.ts';
import { type NodeId, nodeId } from '../../domain/ids.ts';
import type { Directory } from '../../ports/directory.ts';
import type { Mesh } from '../../ports/mesh.ts';
import type { Streams } from '../../ports/streams.ts';
import type { Telemetry } from '../../ports/telemetry.ts';
import { AddressBook, type AddressFile } from './connections/address-book.ts';
import { parseAddress } from './connections/addresses.ts';
import { CloneWatch } from './connections/clone-watch.ts';
import { Dialer } from './connections/dialer.ts';
import { callAsGuest, type GuestHandler, Guests } from './connections/guests.ts';
import { HandshakeKeys } from './connections/handshake-keys.ts';
import { Membership } from './connections/membership.ts';
import { PeerExchange } from './connections/peer-exchange.ts';
import { DhtDirectory } from './dht/directory.ts';
import { ProviderRecords } from './dht/provider-records.ts';
import { dhtRequests } from './dht/requests.ts';
import { topicNames } from './gossip/gossip.ts';
import { Libp2pMesh } from './gossip/mesh.ts';
import { createNode, type NodeOptions, readPrivateKey } from './libp2p-node.ts';
import { HandshakeLimiter } from './limits/handshake-limiter.ts';
import { PeerQuotas } from './limits/peer-quotas.ts';
import { Violations } from './limits/violations.ts';
import { YamuxGuard } from './limits/yamux-guard.ts';
import { StreamServer } from './streams/stream-server.ts';
import { Libp2pStreams } from './streams/streams.ts';

export interface Libp2pMeshOptions extends NodeOptions {
	/** Multiaddrs of the members to dial first, with or without `/p2p/ID`. */
	readonly bootstrap?: readonly string[];
	/** Persists member addresses across restarts. */
	readonly addressFile?: AddressFile;
	/** The roster's network name, which is part of the gossip topics. */
	readonly network: string;
	/** Called, possibly repeatedly, with `mesh-cloned` when another process uses this identity. */
	readonly onCloned: (error: PosterError) => void;
}

export interface Libp2pMeshParts {
	readonly mesh: Mesh;
	readonly streams: Streams;
	readonly directory: Directory;
	readonly keys: Pick<HandshakeKeys, 'use' | 'isRefusedBy'> & {
		/** Sends a join request to a member with which this node has no key in common. Rejects like `callAsGuest`. */
		askWithoutKey(host: NodeId, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
	};
	/** Without a handler, only members can connect. */
	serveGuests(handler: GuestHandler): Promise<void>;
	/** Same as `mesh.stop()`. */
	stop(): Promise<void>;
}

/**
 * The node listens and dials only after `mesh.start()`. Protocols can be registered on `streams` before that. Rejects
 * with `mesh-bad-key` or `mesh-bad-address`.
 */
export async function createLibp2pMesh(components: Telemetry, options: Libp2pMeshOptions): Promise<Libp2pMeshParts> {
	const { listen, announce = [], bootstrap = [] } = options;
	for (const address of [...listen, ...announce, ...bootstrap]) parseAddress(address);

	const { clock, metrics } = components;
	const log = components.log.child({ part: 'libp2p' });
	const membership = new Membership(clock, metrics);
	const guests = new Guests(membership, clock, metrics);
	const key = readPrivateKey(options.privateKey);
	const clones = new CloneWatch(key, clock, options.onCloned);
	const quotas = new PeerQuotas(clock, membership);
	const violations = new Violations({ membership, quotas, metrics, log }, (peer) => mesh.drop(peer));
	const hosts = new HandshakeLimiter(clock);
	const yamux = new YamuxGuard(metrics, violations);
	const keys = new HandshakeKeys(clock);
	const topics = topicNames(options.network);
	const records = new ProviderRecords(clock, metrics);
	const node = await createNode(
		{ key, log, metrics, clock, membership, guests, violations, clones, hosts, yamux, keys },
		options,
		topics,
		records,
	);

	node.addEventListener('peer:connect', ({ detail }) => keys.connected(nodeId(detail.toString())));
	const addressBook = new AddressBook({ node, membership, file: options.addressFile, log });
	const dialer = new Dialer({ node, membership, addressBook, clock, log, metrics }, bootstrap);
	const exchange = new PeerExchange({
		node,
		clones,
		violations,
		log,
		metrics,
		learned: (peer) => dialer.learned(peer),
	});
	const server = new StreamServer({ node, clock, log, metrics, violations });
	const directory = new DhtDirectory({
		records,
		requests: node.services.dht && dhtRequests(node, node.services.dht, dialer),
		self: nodeId(node.peerId.toString()),
		clock,
		log,
		metrics,
	});
	const { pubsub, identify, publicAddresses } = node.services;
	const hooks = {
		announce: () => publicAddresses.confirm(),
		stopping: () => {
			for (const part of [server, directory, clones]) part.stop();
		},
	};
	const mesh = new Libp2pMesh(
		{
			node,
			pubsub,
			identify,
			membership,
			guests,
			violations,
			yamux,
			dialer,
			addressBook,
			exchange,
			clock,
			log,
			metrics,
			...hooks,
		},
		topics,
	);
	const streams = new Libp2pStreams({ dialer, membership, server, clock, metrics });
	return {
		mesh,
		streams,
		directory,
		keys: {
			use: (accepted) => keys.use(accepted),
			isRefusedBy: (peer) => keys.isRefusedBy(peer),
			askWithoutKey: async (host, request, signal) =>
				callAsGuest({ guestKey: options.privateKey, host, addresses: await dialer.addressesOf(host) }, request, signal),
		},
		serveGuests: (handler) => {
			keys.acceptKeyless((id) => membership.has(id));
			return guests.serve(node, handler);
		},
		stop: () => mesh.stop(),
	};
}
