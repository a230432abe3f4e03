/**
 * Decides who may connect: roster members that are not banned. The gater refuses other peers after the Noise handshake
 * has authenticated them.
 */
import type { ConnectionGater, PeerId } from '@libp2p/interface';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Ban } from '../../../ports/mesh.ts';
import type { Metrics } from '../../../ports/metrics.ts';

/** The ban length resets this long after the last ban ends. */
export const BAN_FORGET_MS = 6 * 3_600_000;

export type RefusalReason = 'not-member' | 'banned';

interface BanRecord {
	readonly reason: string;
	readonly until: number;
	/** Consecutive bans, including this one. */
	readonly times: number;
}

export class Membership {
	readonly #clock: Clock;
	readonly #metrics: Metrics;
	#members: ReadonlySet<NodeId> = new Set();
	/** Bounded by the roster. An expired ban is kept, because it determines the length of the next one. */
	readonly #bans = new Map<NodeId, BanRecord>();

	constructor(clock: Clock, metrics: Metrics) {
		this.#clock = clock;
		this.#metrics = metrics;
	}

	has(id: NodeId): boolean {
		return this.#members.has(id);
	}

	get size(): number {
		return this.#members.size;
	}

	replace(members: Iterable<NodeId>): void {
		this.#members = new Set(members);
		for (const id of this.#bans.keys()) if (!this.#members.has(id)) this.#bans.delete(id);
	}

	/** Returns undefined if the peer may connect. */
	refusal(id: NodeId): RefusalReason | undefined {
		if (!this.#members.has(id)) return 'not-member';
		const ban = this.#bans.get(id);
		return ban !== undefined && this.#clock.now() < ban.until ? 'banned' : undefined;
	}

	/** Returns the length of the ban in milliseconds. */
	ban(id: NodeId, reason: string): number {
		const now = this.#clock.now();
		const last = this.#bans.get(id);
		const times = last !== undefined && now - last.until < BAN_FORGET_MS ? last.times + 1 : 1;
		const lastsMs = Math.min(limits.banMs * 2 ** (times - 1), limits.banMostMs);
		if (this.#members.has(id)) this.#bans.set(id, { reason, until: now + lastsMs, times });
		return lastsMs;
	}

	/** The bans in force. */
	bans(): readonly Ban[] {
		const now = this.#clock.now();
		return [...this.#bans]
			.filter(([, { until }]) => now < until)
			.map(([peer, { reason, until, times }]) => ({ peer, reason, leftMs: until - now, times }));
	}

	/** Lifts a ban and clears its history. Returns false if the peer is not banned. */
	pardon(id: NodeId): boolean {
		const banned = this.refusal(id) === 'banned';
		if (banned) this.#bans.delete(id);
		return banned;
	}

	gater(): ConnectionGater {
		const deny = (peer: PeerId): boolean => {
			const reason = this.refusal(nodeId(peer.toString()));
			if (reason !== undefined) this.#metrics.count('poster_mesh_refused_total', { reason });
			return reason !== undefined;
		};
		return {
			// Not counted, because the DHT and the peer store keep suggesting removed members.
			denyDialPeer: (peer) => this.refusal(nodeId(peer.toString())) !== undefined,
			denyInboundEncryptedConnection: deny,
			denyOutboundEncryptedConnection: deny,
			denyInboundRelayReservation: () => true,
			denyOutboundRelayedConnection: () => true,
			denyInboundRelayedConnection: () => true,
		};
	}
}
