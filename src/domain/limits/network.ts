/** Connections, streams, gossip and the DHT. */
import { KIB } from './units.ts';

export const networkLimits = {
	/**
	 * Inbound rate limits per member, over all its connections. A member that exceeds one is banned. Each burst covers
	 * the backlog that builds up while this node stalls for a ping timeout.
	 */
	quotas: {
		/** A node that announces 200 pages at the challenge epoch sends 8 MiB within seconds. */
		'gossip-bytes': { perSecond: 4 * 1024 * KIB, burst: 32 * 1024 * KIB },
		/** Frames, messages and control entries. Heartbeats are paced to 100 per second for the whole mesh. */
		'gossip-entries': { perSecond: 1_500, burst: 12_000 },
		/** New connections. The dialer backs off to 15 s unless a connection lasts a second. */
		connections: { perSecond: 1, burst: 32 },
		/** New streams. Twice `CALL_PACE`, which leaves room for pings, probes and DHT requests. */
		streams: { perSecond: 100, burst: 500 },
		/** yamux frames under 1 KiB. Each full frame causes about one, or 3,000 per second at 190 MB/s. */
		'mux-frames': { perSecond: 5_000, burst: 20_000 },
		/** yamux pings. A silent connection gets one every `pingIntervalMs`. */
		'mux-pings': { perSecond: 10, burst: 100 },
		/** Data for closed streams. One window may be in flight for each stream that this node aborts. */
		'mux-stray-bytes': { perSecond: 1024 * KIB, burst: 32 * 1024 * KIB },
		/** Ping payload, 32 bytes per ping. */
		'ping-bytes': { perSecond: 16 * KIB, burst: 64 * KIB },
		/** DHT and identify messages. A provide sends each peer two or three, four times per second. */
		'service-frames': { perSecond: 50, burst: 500 },
		/** Call requests. A full digest and pull take 1.3 MiB every 10 s, and the burst allows three. */
		'request-bytes': { perSecond: 1024 * KIB, burst: 4 * 1024 * KIB },
		/**
		 * Bulk pull requests, at 43 bytes per sector. The burst allows ten full partitions of 58.6 MB, which take five
		 * seconds to serve. The rate allows one every two seconds. Senders keep to `PULL_BYTES_PACE`.
		 */
		'pull-bytes': { perSecond: 48 * KIB, burst: 1024 * KIB },
		/**
		 * Calls that take milliseconds to serve. Sync and peer exchange run every 5 to 10 s, with a burst after an outage.
		 */
		costly: { perSecond: 5, burst: 100 },
	},
	/** Connections per node: hundreds of peers, with two each after simultaneous dials. */
	connections: 1024,
	/** Handshake timeout. A handshake takes three round trips. */
	handshakeMs: 5_000,
	/** Timeout for a graceful close, so that a stalled peer cannot delay shutdown. */
	closeMs: 1_000,
	/** How long to wait for the peer to close the socket after GoAway. */
	goodbyeMs: 300,
	/**
	 * A mesh of up to this size is fully connected. A member of a larger one closes idle connections above this number.
	 * A star larger than gossipsub's `Dhi` of 32 takes minutes to settle.
	 */
	fullMeshPeers: 30,
	/** Timeout of a TCP connection attempt. A peer's addresses are tried in parallel. */
	dialAddressMs: 3_000,
	/**
	 * A silent connection is pinged, and dropped if it stays silent. A hung peer is detected within 8.5 s, and a 5 s stall
	 * is tolerated.
	 */
	pingIntervalMs: 2_500,
	pingTimeoutMs: 5_500,
	/** Concurrent ping streams per connection, from the failure detector and from older members. */
	pingStreams: 32,
	/** Addresses kept per peer, and the length of each. */
	peerAddresses: 16,
	multiaddrChars: 256,
	/** Size and timeout of a peer exchange response: 1,024 members with about ten addresses each. */
	peerExchangeBytes: 512 * KIB,
	peerExchangeMs: 5_000,
	/** First and longest ban. Each consecutive ban lasts twice as long. */
	banMs: 60_000,
	banMostMs: 3_600_000,
	/** Streams per protocol, direction and connection. */
	streamsPerProtocol: 32,
	/** Concurrent outbound requests, per peer and in total. */
	outgoingCallsPerPeer: 32,
	outgoingCalls: 512,
	/** The same per peer, so that a stalled reader cannot take every slot. */
	bulkStreamsPerPeer: 2,
	bulkQueuePerPeer: 16,
	/** Timeouts for reading a request and for handling a call. */
	requestReadMs: 10_000,
	callHandlerMs: 30_000,
	/** Sizes of a query and its response. At `CALL_PACE`, queries stay within the `request-bytes` quota. */
	queryBytes: 16 * KIB,
	queryResponseBytes: 4 * 1024 * KIB,
	/** Items in a query's list that has no limit of its own, such as storage paths. */
	queryItems: 16 * KIB,
	/** DHT provider records per member: one per miner, and the rest for the sector blocks that older members look up. */
	directoryKeys: 4 * KIB,
	/** Lifetime of a provider record (kad-dht `PROVIDERS_VALIDITY`), and its renewal interval. */
	directoryValidMs: 48 * 3_600_000,
	directoryRenewMs: 22 * 3_600_000,
} as const;
