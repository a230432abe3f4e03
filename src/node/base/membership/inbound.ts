/**
 * Validates statements from peers before they reach the core: encoding, network, membership, quota and signature. Cheap
 * checks run first. Failures are counted by reason.
 *
 * A statement is a member's signed message to the mesh. Its author signed it, and its relay is the peer that delivered
 * it, who may be the author. The kinds that matter here are a proof's result (`res`), a storage node's refusal of
 * sectors (`ref`), a member's heartbeat record (`rec`), and a list of the sectors that a node holds (`hold`).
 */

import { type DecodedEnvelope, decodeEnvelope, type Envelope } from '../../../codec/mesh/envelope.ts';
import type { EventOf } from '../../../core/api.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import type { Roster } from '../../../domain/roster.ts';
import { type Rate, TokenBucket } from '../../../io/libp2p/limits/token-bucket.ts';
import type { Identity } from '../../../ports/identity.ts';
import type { GossipVerdict } from '../../../ports/mesh.ts';
import type { Needs } from '../node-base.ts';

/**
 * Rate limit per statement author. It allows a record every 3 s, repeated claims, and bursts of announcements and
 * refusals.
 */
export const AUTHOR_STATEMENTS = { perSecond: 100, burst: 4 * 1024 } as const;
/** This many bitfield runs count as one more statement in the rate limit, because they take as long to decode. */
export const STATEMENT_RUNS = 256;
/**
 * Rate limit per relaying member: twice `RELAYED_MESSAGES`, with a burst for the backlog that builds while this node
 * is paused. More traffic is a replay, and each statement costs a signature check. It counts messages, as the relay
 * itself does, so an honest relay never exceeds it. The quota `gossip-bytes` bounds their size.
 */
export const RELAY_STATEMENTS = { perSecond: 600, burst: 4_500 } as const;

export interface InboundPorts extends Needs<'clock' | 'metrics'> {
	readonly identity: Identity;
}

export interface InboundOptions {
	readonly network: string;
	/** True for a statement that crashed the core before. See quarantine.ts. */
	readonly quarantined: (event: EventOf<'statement'>) => boolean;
	readonly enqueue: (event: EventOf<'statement'>) => void;
}

/**
 * Statements that an author sends directly and those that others relay have separate quotas. Otherwise a member could
 * exhaust an author's quota by replaying its old statements.
 */
interface MemberQuota {
	readonly direct: TokenBucket;
	readonly relayed: TokenBucket;
	/** Statements of other authors that this member relays. */
	readonly forwarded: TokenBucket;
}

/** `enclosed` means inside a gossiped result. */
type Delivery = 'gossip' | 'enclosed' | 'pulled';

export class Inbound {
	readonly #ports: InboundPorts;
	readonly #options: InboundOptions;
	#quotas = new Map<NodeId, MemberQuota>();

	constructor(ports: InboundPorts, options: InboundOptions, roster: Roster) {
		this.#ports = ports;
		this.#options = options;
		this.setRoster(roster);
	}

	setRoster(roster: Roster): void {
		const bucket = (rate: Rate): TokenBucket => new TokenBucket(this.#ports.clock, rate);
		const fresh = (): MemberQuota => ({
			direct: bucket(AUTHOR_STATEMENTS),
			relayed: bucket(AUTHOR_STATEMENTS),
			forwarded: bucket(RELAY_STATEMENTS),
		});
		this.#quotas = new Map(roster.peers.map(({ id }) => [id, this.#quotas.get(id) ?? fresh()]));
	}

	/** Validates a gossiped statement. Malformed input returns a verdict and does not throw. */
	take(relay: NodeId, raw: Uint8Array): GossipVerdict {
		return this.#take(relay, raw, 0, 'gossip');
	}

	/**
	 * Validates a statement from anti-entropy that the peer has had for `ageMs`. No quota applies, because this node
	 * asked for it.
	 */
	takePulled(relay: NodeId, raw: Uint8Array, ageMs: number): GossipVerdict {
		return this.#take(relay, raw, ageMs, 'pulled');
	}

	#take(relay: NodeId, raw: Uint8Array, ageMs: number, delivery: Delivery): GossipVerdict {
		const decoded = this.#decode(raw);
		if (decoded === undefined) return 'reject';
		const { envelope, signingBytes, signature } = decoded;
		if (envelope.network !== this.#options.network) return this.#drop('reject', 'network');
		const quota = this.#quotas.get(envelope.from);
		// The relay may have a different roster version, so it is not penalized.
		if (quota === undefined) return this.#drop('ignore', 'not-member');
		const event: EventOf<'statement'> = { type: 'statement', envelope, raw, relay, ageMs };
		if (this.#options.quarantined(event)) return this.#drop('ignore', 'quarantined');
		const direct = relay === envelope.from;
		if (delivery === 'gossip' && !direct && this.#quotas.get(relay)?.forwarded.take(1) === false) {
			return this.#drop('flood', 'relay-quota');
		}
		// Verify first, so that a forged statement is not charged to its claimed author.
		if (!this.#ports.identity.verify(envelope.from, signingBytes, signature)) {
			return this.#drop('reject', 'signature');
		}
		// Enclosed refusals were already charged to the result's author.
		if (delivery === 'gossip' && !(direct ? quota.direct : quota.relayed).take(costOf(envelope))) {
			return this.#drop(direct ? 'flood' : 'ignore', 'quota');
		}
		if (envelope.kind === 'res') {
			for (const refusal of envelope.body.refusals) this.#takeRefusal(relay, refusal, ageMs, delivery);
		}
		this.#options.enqueue(event);
		return 'accept';
	}

	/** A result may enclose only refusals. Each is validated like any other statement. */
	#takeRefusal(relay: NodeId, raw: Uint8Array, ageMs: number, delivery: Delivery): void {
		const kind = this.#decode(raw)?.envelope.kind;
		if (kind === 'ref') this.#take(relay, raw, ageMs, delivery === 'pulled' ? delivery : 'enclosed');
		else if (kind !== undefined) this.#drop('reject', 'not-a-refusal');
	}

	#decode(raw: Uint8Array): DecodedEnvelope | undefined {
		try {
			return decodeEnvelope(raw);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#drop('reject', error.code);
			return undefined;
		}
	}

	#drop(verdict: GossipVerdict, reason: string): GossipVerdict {
		this.#ports.metrics.count('poster_statements_refused_total', { reason });
		return verdict;
	}
}

/** The cost to its author's quota, in units of an ordinary statement. Enclosed signatures and large bitfields cost extra. */
function costOf(envelope: Envelope): number {
	if (envelope.kind === 'res') return 1 + envelope.body.refusals.length;
	let runs = 0;
	if (envelope.kind === 'rec') runs = envelope.body.have.reduce((sum, { partitions }) => sum + partitions.runCount, 0);
	if (envelope.kind === 'hold') runs = envelope.body.sectors.runCount;
	return 1 + Math.floor(runs / STATEMENT_RUNS);
}
