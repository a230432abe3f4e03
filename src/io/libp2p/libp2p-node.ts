/**
 * Configures libp2p for a private mesh (docs/development/architecture.md#network). create-mesh.ts builds the ports on
 * the resulting node. The gossipsub options are in gossip/gossip.ts.
 *
 * We turn off libp2p's own reconnects and pings, and the DHT's dials, because connections/ manages the connections. Each
 * built-in protocol is wrapped with `guarded`, which charges its traffic to the peer's quota and reports malformed input.
 */
import type { ServerOpts } from 'node:net';
import type { GossipSub } from '@chainsafe/libp2p-gossipsub';
import { privateKeyFromProtobuf } from '@libp2p/crypto/keys';
import { type Identify, type IdentifyComponents, identify, identifyPush } from '@libp2p/identify';
import type { Connection, Ed25519PrivateKey, Libp2p, PeerId } from '@libp2p/interface';
import { type KadDHT, type KadDHTComponents, kadDHT, passthroughMapper } from '@libp2p/kad-dht';
import { type Ping, type PingComponents, ping } from '@libp2p/ping';
import { type TCPSocketOptions, tcp } from '@libp2p/tcp';
import { createLibp2p } from 'libp2p';
import type { MeshKey } from '../../codec/mesh/mesh-key.ts';
import { assert, PosterError } from '../../domain/errors.ts';
import { nodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Telemetry } from '../../ports/telemetry.ts';
import type { CloneWatch } from './connections/clone-watch.ts';
import { timeUpgrades, watchUpgrades } from './connections/connection-guard.ts';
import type { Guests } from './connections/guests.ts';
import { encrypterOf, type HandshakeKeys } from './connections/handshake-keys.ts';
import type { Membership } from './connections/membership.ts';
import { boundPeerStore } from './connections/peer-store-guard.ts';
import type { ProviderRecords } from './dht/provider-records.ts';
import { gossip, refuseClosedGossip, type TopicNames } from './gossip/gossip.ts';
import { type HandshakeLimiter, RefusedHosts } from './limits/handshake-limiter.ts';
import type { Quota } from './limits/peer-quotas.ts';
import { boundBytes, boundFrames, boundPush, guarded } from './limits/registrar-guard.ts';
import type { StreamWatch } from './limits/stream-watch.ts';
import type { Violations } from './limits/violations.ts';
import type { YamuxGuard } from './limits/yamux-guard.ts';
import { componentLogger } from './logger.ts';

/** Size of a DHT request or an identify push. */
const SERVICE_MESSAGE_BYTES = 64 * 1024;
/** Handshakes in progress, and new ones per second per IP address. Many nodes on one host may start together. */
export const PENDING_CONNECTIONS = 128;
const CONNECTIONS_PER_SECOND_PER_HOST = 200;

/**
 * libp2p's adaptive timeouts weigh their samples by the wall clock. If it steps back by an hour, their average overflows
 * to NaN, and every later request fails. An infinite interval gives new samples no weight.
 */
const NOT_ADAPTIVE = { interval: Number.POSITIVE_INFINITY };

const KAD_PROTOCOL = '/poster/kad/1.0.0';
/** Two connections to one peer may identify at once, and gossip repair may add a third request. */
const IDENTIFY_STREAMS = { maxInboundStreams: 4, maxOutboundStreams: 4 };
const PING_STREAMS = { maxInboundStreams: limits.pingStreams, maxOutboundStreams: limits.pingStreams };
/** Node's longest timer, about 24 days. */
const NEVER_MS = 2 ** 31 - 1;

/** The node starts with one mesh key. `HandshakeKeys` changes the keys later. */
export interface NodeOptions extends MeshKey {
	/** An Ed25519 key in libp2p's protobuf encoding. */
	readonly privateKey: Uint8Array;
	/** Multiaddrs. Without any, the node only dials. */
	readonly listen: readonly string[];
	/** Multiaddrs to advertise instead of the listen addresses, for a node behind NAT. */
	readonly announce?: readonly string[];
	/** False disables the DHT. */
	readonly dht?: boolean;
}

export interface NodeComponents extends Telemetry {
	readonly key: Ed25519PrivateKey;
	readonly membership: Membership;
	readonly guests: Guests;
	readonly violations: Violations;
	readonly clones: CloneWatch;
	readonly hosts: HandshakeLimiter;
	readonly yamux: YamuxGuard;
	readonly keys: HandshakeKeys;
}

export interface PosterServices {
	readonly [service: string]: unknown;
	readonly pubsub: GossipSub;
	readonly identify: Identify;
	readonly dht?: KadDHT;
	readonly publicAddresses: PublicAddresses;
}

export async function createNode(
	components: NodeComponents,
	options: NodeOptions,
	topics: TopicNames,
	records: ProviderRecords,
): Promise<Libp2p<PosterServices>> {
	const { key, log, metrics, clock, membership, guests, violations, clones, hosts, yamux, keys } = components;
	const garbage: StreamWatch['garbage'] = ({ remotePeer }, protocol, reason) =>
		violations.garbage(nodeId(remotePeer.toString()), protocol, reason);
	const chargeTo =
		(quota: Quota) =>
		({ remotePeer }: Connection, protocol: string, cost: number): boolean =>
			violations.spend(nodeId(remotePeer.toString()), protocol, quota, cost);
	const late = (): void => metrics.count('poster_stream_failures_total', { side: 'server', reason: 'stream-timeout' });
	const watch: StreamWatch = { clock, late, garbage };
	const blockList = new RefusedHosts((host) => {
		if (hosts.allows(host)) return false;
		metrics.count('poster_mesh_refused_total', { reason: 'host' });
		return true;
	});
	const listenOpts: TCPSocketOptions & Pick<ServerOpts, 'blockList'> = { blockList };
	const chargeFrames = chargeTo('service-frames');
	const dhtGuard = boundFrames(SERVICE_MESSAGE_BYTES, watch, chargeFrames);
	return await createLibp2p({
		start: false,
		privateKey: key,
		logger: componentLogger(log),
		nodeInfo: { userAgent: 'poster-node' },
		addresses: { listen: [...options.listen], announce: [...(options.announce ?? [])] },
		transports: [tcp({ listenOpts })],
		// The mesh key is the Noise prologue. pnet 3.0.27 leaks shared memory per connection and costs 60 % of throughput.
		connectionEncrypters: [encrypterOf(options)],
		streamMuxers: [yamux.muxer],
		connectionGater: guests.gater(),
		// By default an address expires an hour after it was first seen, even on a live connection. The DHT and peer
		// exchange then omit the peer. `boundPeerStore` limits the store's size instead.
		peerStore: { maxAddressAge: Number.POSITIVE_INFINITY, maxPeerAge: Number.POSITIVE_INFINITY },
		connectionManager: {
			maxConnections: limits.connections,
			maxIncomingPendingConnections: PENDING_CONNECTIONS,
			inboundConnectionThreshold: CONNECTIONS_PER_SECOND_PER_HOST,
			connectionCloseTimeout: limits.closeMs,
			// `Dialer` reconnects instead, because libp2p gives up after five attempts.
			reconnectRetries: 0,
		},
		// libp2p's monitor opens a stream for every ping. `Link` watches the connections instead.
		connectionMonitor: { enabled: false },
		services: {
			// This service has no protocol. Its factory gets libp2p's internal components, on which it installs our guards.
			watch: ({ upgrader, peerStore, peerId, privateKey, logger, registrar }) => {
				keys.attach({ upgrader, peerId, privateKey, logger });
				registrar.use(guests.confine);
				registrar.use(refuseClosedGossip);
				timeUpgrades(upgrader);
				watchUpgrades(upgrader, { metrics, clones, hosts, keys });
				boundPeerStore(peerStore, peerId, membership);
				return {};
			},
			identify: guarded<IdentifyComponents, Identify>(
				// Identify starts gossip and the DHT, which an on-demand connection does not need.
				identify({ ...IDENTIFY_STREAMS, runOnConnectionOpen: false, timeout: limits.slowPeerMs }),
				boundBytes(watch, chargeTo('ping-bytes')),
			),
			identifyPush: guarded(identifyPush(IDENTIFY_STREAMS), boundPush(SERVICE_MESSAGE_BYTES, watch, chargeFrames)),
			ping: guarded<PingComponents, Ping>(ping(PING_STREAMS), boundBytes(watch, chargeTo('ping-bytes'))),
			pubsub: gossip({ topics, metrics, violations, watch }),
			publicAddresses: listenAddressAnnouncer,
			...(options.dht === false ? {} : { dht: guarded(dht(records), dhtGuard) }),
		},
	});
}

/** By default, kad-dht drops private addresses, starts in client mode and holds queries until it has a peer. */
function dht(records: ProviderRecords): ReturnType<typeof kadDHT> {
	const create = kadDHT({
		protocol: KAD_PROTOCOL,
		clientMode: false,
		peerInfoMapper: passthroughMapper,
		allowQueryWithZeroPeers: true,
		networkDialTimeout: NOT_ADAPTIVE,
		pingOldContactTimeout: NOT_ADAPTIVE,
		pingNewContactTimeout: NOT_ADAPTIVE,
		// `DhtDirectory` renews the records.
		reprovide: { interval: NEVER_MS },
		querySelfInterval: NEVER_MS,
	});
	return (components) => {
		// kad-dht uses only open connections. Its queries and pings would otherwise connect every member to every other.
		const { connectionManager } = components;
		const reuseConnection = (peer: PeerId): Promise<Connection> => {
			const [connection] = connectionManager.getConnections(peer);
			return connection ? Promise.resolve(connection) : Promise.reject(new Error('the peer is not connected'));
		};
		// kad-dht gets a view of libp2p's components in which these three are replaced.
		const dhtComponents = Object.create(components, {
			datastore: { value: records.datastore },
			connectionManager: { value: Object.create(connectionManager, { openConnection: { value: reuseConnection } }) },
			ping: { value: { ping: reuseConnection } },
		});
		const service = create(dhtComponents);
		// Without dials, a refresh of the routing table cannot add a peer. kad-dht has no option to turn the refresh off,
		// so we remove its component.
		assert('routingTableRefresh' in service, 'kad-dht has the private field routingTableRefresh');
		return Object.assign(service, { routingTableRefresh: undefined });
	};
}

export interface PublicAddresses {
	confirm(): void;
}

interface AddressComponents extends Pick<KadDHTComponents, 'addressManager'> {
	readonly transportManager: { getAddrs(): ReturnType<KadDHTComponents['addressManager']['getAddresses']> };
}

/** libp2p announces a public listen address only after AutoNAT confirms it, and a private mesh has no AutoNAT. */
function listenAddressAnnouncer({ addressManager, transportManager }: AddressComponents): PublicAddresses {
	return {
		confirm: () => {
			for (const address of transportManager.getAddrs()) {
				addressManager.confirmObservedAddr(address, { type: 'transport' });
			}
		},
	};
}

/** Throws `mesh-bad-key`. */
export function readPrivateKey(bytes: Uint8Array): Ed25519PrivateKey {
	try {
		const key = privateKeyFromProtobuf(bytes);
		assert(key.type === 'Ed25519', 'the key is an Ed25519 key');
		return key;
	} catch (cause) {
		throw new PosterError('mesh-bad-key', 'the identity key is not a protobuf-encoded Ed25519 key', { cause });
	}
}
