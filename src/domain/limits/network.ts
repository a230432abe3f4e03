/** Connections, streams, gossip and the DHT. */
import { KIB } from './units.ts';

export const networkLimits = {
	/** Size of a gossip RPC. An IWANT response carries several messages, and a larger frame resets the stream. */
	gossipRpcBytes: 1024 * KIB,
	/** Messages, subscriptions or control entries per gossip RPC. A heartbeat in a mesh of 30 has about 60. */
	gossipRpcEntries: 512,
	/** Unsent gossip per peer, about ten seconds of a busy mesh. Above it the stream is reopened. */
	gossipOutboundBytes: 8 * 1024 * KIB,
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
		/** New streams. Twice `callPace`, which leaves room for pings, probes and DHT requests. */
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
		 * seconds to serve. The rate allows one every two seconds. Senders keep to `pullBytesPace`.
		 */
		'pull-bytes': { perSecond: 48 * KIB, burst: 1024 * KIB },
		/**
		 * Calls that take milliseconds to serve. Sync and peer exchange run every 5 to 10 s, with a burst after an outage.
		 */
		costly: { perSecond: 5, burst: 100 },
	},
	/**
	 * Gossip relayed for other members. It stays well below `quotas`, so that their combined traffic cannot get the relay
	 * banned. Anti-entropy delivers the rest.
	 */
	relayedMessages: { perSecond: 300, burst: 1_500 },
	relayedBytes: { perSecond: 2 * 1024 * KIB, burst: 16 * 1024 * KIB },
	/** How long the result of an indirect probe is cached. */
	probeReuseMs: 500,
	/** Outbound streams per member, half of the peer's quota. */
	callPace: { perSecond: 50, burst: 200 },
	/**
	 * Outbound bulk request bytes per member, below the peer's quota. It allows seven full partitions at once and then
	 * one every three seconds, more than eight GPUs need. Further requests wait.
	 */
	pullBytesPace: { perSecond: 36 * KIB, burst: 768 * KIB },
	/** Connections per member, allowing for simultaneous dials and dead connections that have not timed out. */
	connectionsPerPeer: 8,
	/** Streams per connection, over all protocols. */
	streamsPerConnection: 256,
	/** Failed handshakes per IP address. Above it, new connections from the address are closed at once. */
	refusedPerHost: { perSecond: 5, burst: 50 },
	/** IP addresses tracked for `refusedPerHost`. The oldest is evicted. */
	refusedHosts: 4096,
	/** Size of a DHT request or an identify push. */
	serviceMessageBytes: 64 * KIB,
	/** Connections per node: hundreds of peers, with two each after simultaneous dials. */
	connections: 1024,
	/** Handshakes in progress, and new ones per second per IP address. Many nodes on one host may start together. */
	pendingConnections: 128,
	connectionsPerSecondPerHost: 200,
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
	/** Redials in progress. A request does not wait for them. */
	parallelDials: 8,
	/** Timeout of a TCP connection attempt. A peer's addresses are tried in parallel. */
	dialAddressMs: 3_000,
	/** First and longest redial delay. The delay doubles, with 25 % jitter. */
	redialFirstMs: 250,
	redialLastMs: 15_000,
	/** Interval for reopening gossip streams, and for looking for missing neighbours and their substitutes. */
	meshRepairMs: 5_000,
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
	/** Addresses per member saved for the next start. */
	rememberedAddresses: 4,
	/** Size of the address file: 4,096 members with four addresses of about 100 characters. */
	rememberedBytes: 4 * 1024 * KIB,
	/** Size and timeout of a peer exchange response: 1,024 members with about ten addresses each. */
	peerExchangeBytes: 512 * KIB,
	peerExchangeMs: 5_000,
	/** Protocol violations tolerated per peer before a ban. One is forgiven every `strikeForgiveMs`. */
	strikes: 8,
	strikeForgiveMs: 10_000,
	/** First and longest ban. Each consecutive ban lasts twice as long. */
	banMs: 60_000,
	banMostMs: 3_600_000,
	/** The ban length resets this long after the last ban ends. */
	banForgetMs: 6 * 3_600_000,
	/** Streams per protocol, direction and connection. */
	streamsPerProtocol: 32,
	/** Concurrent outbound requests, per peer and in total. */
	outgoingCallsPerPeer: 32,
	outgoingCalls: 512,
	/** Concurrent queries of one kind to one peer. Further ones wait, and their timeout starts with their turn. */
	queriesAtOnce: 6,
	/** Queries in one `batch`, the time in which they are collected, and the time after which slow ones are asked singly. */
	batchQueries: 48,
	batchCollectMs: 25,
	batchAnswerMs: 1_000,
	/** Concurrent inbound requests. Each buffers at most a few hundred KiB. */
	incomingCalls: 128,
	/** Concurrent inbound requests per peer: `outgoingCallsPerPeer`, plus some that are still closing. */
	incomingCallsPerPeer: 40,
	/** Bulk streams served at once, and queued. Serving more does not raise throughput. */
	bulkStreams: 4,
	bulkQueue: 64,
	/** The same per peer, so that a stalled reader cannot take every slot. */
	bulkStreamsPerPeer: 2,
	bulkQueuePerPeer: 16,
	/** A bulk stream is reset when its reader stalls for this long. */
	bulkStallMs: 60_000,
	/**
	 * While peers with fewer streams wait, the slowest reader is evicted if it has blocked the writer for `bulkSlowMs`
	 * and reads under `bulkSlowBytes` per second. A partition (58.6 MB) then holds a slot for at most a minute, half of
	 * `gatherSilenceMs`. The evicted peer keeps what it received and requests the rest.
	 */
	bulkSlowMs: 30_000,
	bulkSlowBytes: 1024 * KIB,
	/** Interval between checks for a slow reader. */
	bulkLookMs: 1_000,
	/** Timeouts for reading a request and for handling a call. */
	requestReadMs: 10_000,
	callHandlerMs: 30_000,
	/** Sizes of a query and its response. At `callPace`, queries stay within the `request-bytes` quota. */
	queryBytes: 16 * KIB,
	queryResponseBytes: 4 * 1024 * KIB,
	/** A longer text in a query is cut. This is Linux's longest path. */
	queryTextChars: 4096,
	/** Items in a query's list that has no limit of its own, such as storage paths. */
	queryItems: 16 * KIB,
	/** DHT provider records per member: one per miner, and the rest for the sector blocks that older members look up. */
	directoryKeys: 4 * KIB,
	/** Provider records stored for all members, about 300 bytes each. */
	directoryRecords: 128 * KIB,
	/** Lifetime of a provider record (kad-dht `PROVIDERS_VALIDITY`), and its renewal interval. */
	directoryValidMs: 48 * 3_600_000,
	directoryRenewMs: 22 * 3_600_000,
	/** Renewal interval of a miner's key. Peers do not acknowledge provider records and lose them when they restart. */
	directoryMinerRenewMs: 10 * 60_000,
	/** Interval between checks for records to renew. */
	directoryLookMs: 60_000,
	/** With more block keys than this waiting, they are provided at a longer interval: 1.3 million sectors take 2 hours. */
	provideBacklog: 64,
	provideBacklogIntervalMs: 5_000,
	/** Interval between provides, and their timeout. One costs a mesh of 8 nodes about 100 ms of CPU. */
	provideIntervalMs: 250,
	provideMs: 30_000,
	/** Longest backoff while no peer accepts a provider record. */
	provideRetryMaxMs: 30_000,
	/** Blocks per tipset. The expected number is 5. */
	tipSetBlocks: 100,
} as const;
