/**
 * Configures gossipsub for a small private mesh. Incoming gossip passes two checks: `watchQuota` charges the raw bytes
 * to the peer before gossipsub parses them, and the validator in `joinTopics` decides whether each message is relayed.
 */
import { createHash } from 'node:crypto';
import type { GossipSub, GossipSubComponents, TopicValidatorFn } from '@chainsafe/libp2p-gossipsub';
import { gossipsub, StrictNoSign, TopicValidatorResult } from '@chainsafe/libp2p-gossipsub';
import type { Connection, Stream, StreamMiddleware } from '@libp2p/interface';
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { GossipVerdict, Topic } from '../../../ports/mesh.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import { EntryCounter } from '../limits/entry-counter.ts';
import { guarded } from '../limits/registrar-guard.ts';
import { type StreamWatch, watchFrames } from '../limits/stream-watch.ts';
import { TokenBucket } from '../limits/token-bucket.ts';
import type { Violations } from '../limits/violations.ts';

/** Size of a gossip RPC. An IWANT response carries several messages, and a larger frame resets the stream. */
const GOSSIP_RPC_BYTES = 1024 * 1024;
/** Messages, subscriptions or control entries per gossip RPC. A heartbeat in a mesh of 30 has about 60. */
const GOSSIP_RPC_ENTRIES = 512;
/** Unsent gossip per peer, about ten seconds of a busy mesh. Above it the stream is reopened. */
const GOSSIP_OUTBOUND_BYTES = 8 * 1024 * 1024;
/**
 * Gossip relayed for other members. It stays well below `limits.quotas`, so that their combined traffic cannot get the
 * relay banned. Anti-entropy delivers the rest.
 */
export const RELAYED_MESSAGES = { perSecond: 300, burst: 1_500 } as const;
const RELAYED_BYTES = { perSecond: 2 * 1024 * 1024, burst: 16 * 1024 * 1024 } as const;

export const GOSSIP_PROTOCOLS: readonly string[] = ['/meshsub/1.0.0', '/meshsub/1.1.0', '/meshsub/1.2.0'];

export type TopicNames = Readonly<Record<Topic, string>>;

export function topicNames(network: string): TopicNames {
	return { base: `poster/${network}/1`, extensions: `poster/${network}/ext/1` };
}

export interface GossipOptions {
	readonly topics: TopicNames;
	readonly metrics: Metrics;
	readonly violations: Violations;
	readonly watch: StreamWatch;
}

/** The protocol label in metrics. */
const GOSSIP = 'gossip';

export function gossip(options: GossipOptions): (components: GossipSubComponents) => GossipSub {
	const create = gossipsub({
		// Envelopes are already signed. Gossipsub signatures would cost 2 to 4 times the CPU.
		globalSignaturePolicy: StrictNoSign,
		// Equal bytes are one message, whoever publishes them.
		msgIdFn: ({ data }) => createHash('sha256').update(data).digest(),
		ignoreDuplicatePublishError: true,
		allowPublishToZeroTopicPeers: true,
		emitSelf: false,
		fallbackToFloodsub: false,
		floodPublish: true,
		allowedTopics: Object.values(options.topics),
		D: 8,
		Dlo: 6,
		// The hub of a small star must keep every peer. Above Dhi it prunes peers, with a one-minute backoff.
		Dhi: 32,
		// For a small message, IDONTWANT costs as much as the duplicate that it may prevent.
		idontwantMinDataSize: 4096,
		// The tags serve only libp2p's own choice of connections to close.
		tagMeshPeers: false,
		maxInboundDataLength: GOSSIP_RPC_BYTES,
		maxOutboundBufferSize: GOSSIP_OUTBOUND_BYTES,
		decodeRpcLimits: {
			maxSubscriptions: GOSSIP_RPC_ENTRIES,
			maxMessages: GOSSIP_RPC_ENTRIES,
			maxControlMessages: GOSSIP_RPC_ENTRIES,
			maxIhaveMessageIDs: GOSSIP_RPC_ENTRIES,
			maxIwantMessageIDs: GOSSIP_RPC_ENTRIES,
			maxIdontwantMessageIDs: GOSSIP_RPC_ENTRIES,
			maxPeerInfos: 16,
		},
		// Many nodes may share an IP address, and the default penalizes more than ten. There are no topic scores, because
		// the default mesh delivery threshold penalizes peers on a quiet topic.
		scoreParams: { IPColocationFactorWeight: 0 },
	});
	return guarded((components) => limitAdvertised(create(components)), {
		watch: options.watch,
		opened: (stream, connection) => {
			const counter = new EntryCounter(GOSSIP_RPC_BYTES);
			watchQuota(stream, connection, counter, options.violations);
			watchFrames(stream, connection, counter, options.watch);
		},
	});
}

/** The part of gossipsub's private message cache that `limitAdvertised` uses. */
interface MessageCache {
	get(id: Uint8Array): { readonly data?: Uint8Array } | undefined;
	getGossipIDs(topics: Set<string>): Map<string, Uint8Array[]>;
}

/**
 * gossipsub advertises up to 5,000 recent messages per topic, and sends all that a peer asks for in one frame. That peer
 * would drop either frame, or ban us for its size. The library has no option for this. So each topic advertises only
 * its newest messages, as many as fill a third of a frame. Anti-entropy delivers the others.
 */
function limitAdvertised(pubsub: GossipSub): GossipSub {
	const { mcache } = pubsub as unknown as { mcache: MessageCache };
	const recentIds = mcache.getGossipIDs.bind(mcache);
	const newest = (ids: Uint8Array[]): Uint8Array[] => {
		let bytes = 0;
		return ids.slice(0, GOSSIP_RPC_ENTRIES / 3).filter((id) => {
			bytes += mcache.get(id)?.data?.byteLength ?? 0;
			return bytes <= GOSSIP_RPC_BYTES / 3;
		});
	};
	mcache.getGossipIDs = (topics) => new Map([...recentIds(topics)].map(([topic, ids]) => [topic, newest(ids)]));
	return pubsub;
}

/**
 * gossipsub forgets its outbound stream on the `close` event. It misses that event if the reset arrives together with the
 * negotiation, and then opens no other stream while the peer is connected.
 */
export const refuseClosedGossip: StreamMiddleware = (stream, connection, next) => {
	if (stream.direction === 'outbound' && stream.status !== 'open' && GOSSIP_PROTOCOLS.includes(stream.protocol)) {
		throw new PosterError('stream-reset', 'the gossip stream closed during its negotiation');
	}
	next(stream, connection);
};

/** Enforces quotas before parsing, because gossipsub queues incoming data without a bound. */
function watchQuota(stream: Stream, connection: Connection, counter: EntryCounter, violations: Violations): void {
	const peer = nodeId(connection.remotePeer.toString());
	stream.addEventListener('message', (event) => {
		const malformedBefore = counter.malformed;
		const entries = counter.count(event.data);
		const isWellFormed = counter.malformed === malformedBefore;
		if (!isWellFormed) violations.garbage(peer, GOSSIP, 'unparsable');
		if (entries === undefined) violations.flooded(peer, GOSSIP, 'stream-too-long');
		const allowed =
			entries !== undefined &&
			isWellFormed &&
			violations.spend(peer, GOSSIP, 'gossip-bytes', event.data.byteLength) &&
			violations.spend(peer, GOSSIP, 'gossip-entries', entries);
		if (allowed) return;
		event.stopImmediatePropagation();
		stream.abort(new PosterError('mesh-refused', 'the peer sent malformed gossip or exceeded its quota'));
	});
}

const RESULTS: Readonly<Record<GossipVerdict, TopicValidatorResult>> = {
	accept: TopicValidatorResult.Accept,
	ignore: TopicValidatorResult.Ignore,
	reject: TopicValidatorResult.Reject,
	flood: TopicValidatorResult.Ignore,
};

/** Subscribes to all topics. `judge` validates each new message once, before it is relayed. */
export function joinTopics(
	pubsub: GossipSub,
	{ topics, metrics, violations, clock }: Omit<GossipOptions, 'watch'> & { readonly clock: Clock },
	judge: (relay: NodeId, bytes: Uint8Array) => GossipVerdict,
): void {
	const messageBudget = new TokenBucket(clock, RELAYED_MESSAGES);
	const byteBudget = new TokenBucket(clock, RELAYED_BYTES);
	const takeRelayBudget = (bytes: number): boolean => messageBudget.take(1) && byteBudget.take(bytes);
	const validate: TopicValidatorFn = (from, message) => {
		const relay = nodeId(from.toString());
		const tooLong = message.data.byteLength > limits.gossipBytes;
		const verdict = tooLong ? 'reject' : judge(relay, message.data);
		metrics.count('poster_gossip_received_total', { verdict });
		// An honest relay validates by the same rules, so it never forwards a message that this node rejects.
		if (verdict === 'reject') violations.garbage(relay, GOSSIP, tooLong ? 'stream-too-long' : 'rejected');
		if (verdict === 'flood') violations.flooded(relay, GOSSIP, 'flood-statements');
		if (verdict === 'accept' && !takeRelayBudget(message.data.byteLength)) {
			metrics.count('poster_gossip_not_relayed_total');
			return TopicValidatorResult.Ignore;
		}
		return RESULTS[verdict];
	};
	for (const topic of Object.values(topics)) {
		pubsub.topicValidators.set(topic, validate);
		pubsub.subscribe(topic);
	}
}
