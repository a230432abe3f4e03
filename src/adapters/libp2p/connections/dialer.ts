/**
 * Keeps the mesh connected, since libp2p 3 does not dial discovered peers. Members and bootstrap addresses are retried
 * forever with exponential backoff and jitter. A new address or a lost connection triggers a dial at once.
 */
import type { Libp2p, PeerId } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { NodeId } from '../../../domain/ids.ts';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { MeshMember } from '../../../ports/mesh.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { AddressBook } from './address-book.ts';
import { parseAddress, peerOf, signedFirst, withoutPeer } from './addresses.ts';
import type { Membership } from './membership.ts';

/** The node with the higher id waits this long before dialling, to avoid duplicate connections. */
const YIELD_MS = 400;
/** A peer refuses a connection within a round trip of the handshake. One that lasted this long was accepted. */
const SETTLED_MS = 1_000;
/** Consecutive failed dials after which one warning is logged. */
const WARN_AFTER = 6;

interface Target {
	/** Undefined for a bootstrap address without a peer id until the first connection. */
	id: NodeId | undefined;
	/** From the config; kept while the roster changes. */
	readonly bootstrap: Multiaddr[];
	/** From the roster. */
	configured: readonly Multiaddr[];
	failures: number;
	connectedAt: number;
	dialling: boolean;
	cancel: (() => void) | undefined;
}

export interface DialerComponents {
	readonly node: Libp2p;
	readonly membership: Membership;
	readonly addressBook: AddressBook;
	readonly clock: Clock;
	readonly log: Log;
	readonly metrics: Metrics;
}

export class Dialer {
	readonly #components: DialerComponents;
	readonly #self: NodeId;
	/** By peer id, or by address for a bootstrap peer without id. Bounded by roster and config. */
	readonly #targets = new Map<string, Target>();
	#dials = 0;
	#running = false;

	constructor(components: DialerComponents, bootstrap: readonly string[]) {
		this.#components = components;
		this.#self = nodeId(components.node.peerId.toString());
		for (const text of bootstrap) this.#addBootstrap(parseAddress(text));
	}

	start(): void {
		this.#running = true;
		this.repair();
	}

	stop(): void {
		this.#running = false;
		for (const target of this.#targets.values()) this.#cancel(target);
	}

	setMembers(members: readonly MeshMember[]): void {
		const listed = new Map<string, MeshMember>();
		for (const member of members) if (member.id !== this.#self) listed.set(member.id, member);
		for (const [key, target] of this.#targets) {
			// The address may belong to a different peer by now.
			if (isAnonymous(target) && target.id !== undefined && !listed.has(target.id)) target.id = undefined;
			if (target.bootstrap.length > 0 || listed.has(key)) continue;
			this.#cancel(target);
			this.#targets.delete(key);
		}
		for (const { id, addresses } of listed.values()) this.#configure(this.#target(id, id), this.#valid(id, addresses));
		this.repair();
	}

	/** Schedules a dial for every target that is neither connected nor scheduled. This covers missed events. */
	repair(): void {
		for (const target of this.#targets.values()) this.#schedule(target, this.#firstPauseMs(target));
	}

	connected(id: NodeId): void {
		for (const target of this.#of(id)) {
			this.#cancel(target);
			target.connectedAt = this.#components.clock.now();
		}
	}

	disconnected(id: NodeId): void {
		for (const target of this.#of(id)) {
			// A refused connection opens and closes at once. It must not reset the backoff.
			const lasted = this.#components.clock.now() - target.connectedAt >= SETTLED_MS;
			target.failures = lasted ? 0 : target.failures + 1;
			this.#schedule(target, lasted ? this.#firstPauseMs(target) : this.#pauseMs(target));
		}
	}

	/** A peer can have several targets: its own and those of bootstrap addresses without a peer id. */
	#of(id: NodeId): Target[] {
		return [...this.#targets.values()].filter((target) => target.id === id);
	}

	/** Adds addresses from the peer exchange and dials new ones at once. */
	async learned({ id, addresses: texts }: MeshMember): Promise<void> {
		const target = this.#targets.get(id);
		if (target === undefined || this.#isConnected(target)) return;
		const { peerStore } = this.#components.node;
		const peer = peerIdFromString(id);
		const addresses = this.#valid(id, texts);
		const known = (await peerStore.has(peer)) ? (await peerStore.get(peer)).addresses : [];
		const fresh = addresses.filter((address) => !known.some((old) => old.multiaddr.equals(withoutPeer(address))));
		if (fresh.length === 0) return;
		await peerStore.merge(peer, { multiaddrs: fresh });
		this.#resetBackoff(target);
	}

	#configure(target: Target, addresses: readonly Multiaddr[]): void {
		const fresh = addresses.some((address) => !target.configured.some((old) => old.equals(address)));
		target.configured = addresses;
		if (fresh) this.#resetBackoff(target);
	}

	/** Resets the backoff, because earlier failures say nothing about a new address. */
	#resetBackoff(target: Target): void {
		this.#cancel(target);
		target.failures = 0;
		this.#schedule(target, this.#firstPauseMs(target));
	}

	#addBootstrap(address: Multiaddr): void {
		const id = peerOf(address);
		// An address with this node's own id leads to itself or to a clone. Dial it without the id to find out.
		if (id === undefined || id === this.#self) {
			const anonymous = withoutPeer(address);
			this.#target(anonymous.toString(), undefined).bootstrap.push(anonymous);
		} else {
			this.#target(id, id).bootstrap.push(address);
		}
	}

	#target(key: string, id: NodeId | undefined): Target {
		let target = this.#targets.get(key);
		if (target === undefined) {
			target = { id, bootstrap: [], configured: [], failures: 0, connectedAt: 0, dialling: false, cancel: undefined };
			this.#targets.set(key, target);
		}
		return target;
	}

	#schedule(target: Target, pauseMs: number): void {
		if (!this.#running || target.dialling || target.cancel !== undefined || !this.#wanted(target)) return;
		target.cancel = this.#components.clock.after(pauseMs, () => {
			target.cancel = undefined;
			if (this.#dials >= limits.parallelDials) this.#schedule(target, jitter(limits.redialFirstMs));
			else void this.#dial(target);
		});
	}

	#cancel(target: Target): void {
		target.cancel?.();
		target.cancel = undefined;
	}

	#wanted(target: Target): boolean {
		if (this.#isConnected(target) || this.#isOwn(target)) return false;
		if (target.id !== undefined && this.#components.membership.refusal(target.id) !== undefined) return false;
		// A large mesh is not fully connected. Gossip and the DHT reach the other members.
		const full = this.#components.membership.size > limits.fullMeshPeers;
		return target.bootstrap.length > 0 || !full || this.#components.node.getPeers().length < limits.fullMeshPeers;
	}

	async #dial(target: Target): Promise<void> {
		if (!this.#running || !this.#wanted(target)) return;
		const { node, metrics } = this.#components;
		const signal = AbortSignal.timeout(limits.dialMs);
		target.dialling = true;
		this.#dials += 1;
		try {
			const connection = await node.dial(await this.#destination(target), { signal });
			target.id = nodeId(connection.remotePeer.toString());
			target.connectedAt = this.#components.clock.now();
		} catch (error) {
			target.failures += 1;
			metrics.count('poster_mesh_dial_failures_total');
			this.#logFailure(target, error);
		} finally {
			target.dialling = false;
			this.#dials -= 1;
			this.#schedule(target, this.#pauseMs(target));
		}
	}

	/** Returns as many addresses as fit in one dial timeout. Without any, returns the peer id for a DHT lookup. */
	async #destination(target: Target): Promise<PeerId | Multiaddr[]> {
		const { id, bootstrap, configured, failures } = target;
		if (id === undefined || isAnonymous(target)) return bootstrap;
		const peer = peerIdFromString(id);
		const multiaddrs = [...this.#components.addressBook.of(id), ...bootstrap, ...configured];
		// Merge before each dial, because the bounded peer store may have evicted these addresses.
		const { addresses } = await this.#components.node.peerStore.merge(peer, { multiaddrs });
		const all = [...multiaddrs, ...signedFirst(addresses)].map(withoutPeer);
		const known = [...new Map(all.map((address) => [address.toString(), address])).values()];
		return known.length === 0
			? peer
			: rotateAddresses(known, failures).map((address) => address.encapsulate(`/p2p/${id}`));
	}

	#logFailure(target: Target, error: unknown): void {
		const facts = {
			peer: target.id,
			addresses: addressesOf(target).map(String),
			failures: target.failures,
			error,
		};
		this.#components.log.debug(facts, 'dial failed');
		if (target.failures === WARN_AFTER) this.#components.log.warn(facts, 'peer cannot be reached, still retrying');
	}

	#isConnected({ id }: Target): boolean {
		return id !== undefined && this.#components.node.getConnections(peerIdFromString(id)).length > 0;
	}

	/** True for a bootstrap address that this node listens on. */
	#isOwn({ id, bootstrap }: Target): boolean {
		if (id !== undefined) return false;
		const own = this.#components.node.getMultiaddrs().map((address) => withoutPeer(address).toString());
		return bootstrap.every((address) => own.includes(address.toString()));
	}

	#firstPauseMs({ id, bootstrap }: Target): number {
		const yields = bootstrap.length === 0 && id !== undefined && id < this.#self;
		return jitter(yields ? YIELD_MS : limits.redialFirstMs / 10);
	}

	#pauseMs({ failures }: Target): number {
		return jitter(Math.min(limits.redialLastMs, limits.redialFirstMs * 2 ** Math.max(0, Math.min(failures - 1, 16))));
	}

	/** Parses a bounded number of addresses. Drops invalid ones and those of another peer. */
	#valid(id: NodeId, texts: readonly string[]): Multiaddr[] {
		const valid: Multiaddr[] = [];
		for (const text of texts.slice(0, limits.peerAddresses)) {
			try {
				const address = parseAddress(text);
				if ((peerOf(address) ?? id) === id) valid.push(address);
			} catch (error) {
				this.#components.log.debug({ peer: id, address: text, error }, 'ignoring an invalid peer address');
			}
		}
		return valid;
	}
}

/** True for a bootstrap address without a peer id, where any member may answer. */
function isAnonymous({ bootstrap }: Target): boolean {
	return bootstrap.some((address) => peerOf(address) === undefined);
}

const ADDRESSES_PER_DIAL = Math.floor(limits.dialMs / limits.dialAddressMs);

/**
 * Always includes the first address, which worked last. Rotates through the others after each failure, so that dead
 * addresses cannot hide a working one.
 */
function rotateAddresses([best, ...others]: readonly Multiaddr[], failures: number): Multiaddr[] {
	if (best === undefined) return [];
	const count = ADDRESSES_PER_DIAL - 1;
	const start = others.length === 0 ? 0 : (failures * count) % others.length;
	return [best, ...[...others.slice(start), ...others.slice(0, start)].slice(0, count)];
}

function addressesOf({ bootstrap, configured }: Target): readonly Multiaddr[] {
	return [...bootstrap, ...configured];
}

/** Adds +-25 %, so that nodes that disconnected together do not redial together. */
function jitter(ms: number): number {
	return Math.round(ms * (0.75 + Math.random() / 2));
}
