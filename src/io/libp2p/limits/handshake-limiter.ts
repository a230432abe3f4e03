/**
 * Temporarily blocks IP addresses with too many failed handshakes. A handshake costs milliseconds, and only its end
 * reveals a banned peer or a non-member. Members at a blocked address keep their connections and can still be dialled.
 */
import { BlockList, type SocketAddress } from 'node:net';
import type { Multiaddr } from '@multiformats/multiaddr';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { Clock } from '../../../ports/clock.ts';
import { hostOf } from '../connections/addresses.ts';
import { TokenBucket } from './token-bucket.ts';

/** Failed handshakes per IP address. Above it, new connections from the address are closed at once. */
export const REFUSED_PER_HOST = { perSecond: 5, burst: 50 } as const;
/** IP addresses tracked for `REFUSED_PER_HOST`. The oldest is evicted. */
export const REFUSED_HOSTS = 4096;

export class HandshakeLimiter {
	readonly #clock: Clock;
	/** Ordered by last failure. The size is bounded, because any host can connect. */
	readonly #hosts = new Map<string, TokenBucket>();

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	/** `host` is an IP address. */
	allows(host: string): boolean {
		return this.#hosts.get(host)?.has(1) ?? true;
	}

	/** Records a failed handshake. */
	refused(address: Multiaddr): void {
		const host = hostOf(String(address)) ?? '';
		const bucket = this.#hosts.get(host) ?? new TokenBucket(this.#clock, REFUSED_PER_HOST);
		bucket.take(1);
		setBounded(this.#hosts, host, bucket, REFUSED_HOSTS);
	}
}

/** A dual-stack socket reports IPv4 addresses with this prefix. */
const MAPPED = '::ffff:';

/** Makes the TCP server close connections from blocked hosts as soon as it accepts them. */
export class RefusedHosts extends BlockList {
	readonly #refuses: (host: string) => boolean;

	constructor(refuses: (host: string) => boolean) {
		super();
		this.#refuses = refuses;
	}

	override check(address: string | SocketAddress): boolean {
		const host = typeof address === 'string' ? address : address.address;
		return this.#refuses(host.startsWith(MAPPED) ? host.slice(MAPPED.length) : host);
	}
}
