/**
 * Makes all outbound connections. Neighbours are the members to which this node stays connected (domain/neighbours.ts).
 * They are retried forever with exponential backoff and jitter. A new address or a lost connection triggers a dial at
 * once. Other members are dialled when a request needs them.
 *
 * A member whose roster no longer lists this node completes the handshake, and then hangs up without a word. Each such
 * refusal costs it CPU time, so requests wait for the backoff too. They do not wait after other failures, because a
 * member that has just restarted must be usable at once.
 *
 * A dial begins in one of two ways, which meet in `#startOrJoinDial`: a request calls `connect`, and a timer that
 * `#schedule` has set calls `#dialInBackground`. gossip/mesh.ts reports the members and their connections.
 */

import type { Connection, Libp2p } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import type { Multiaddr } from '@multiformats/multiaddr';
import { raceSignal } from 'race-signal';
import { PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { MeshMember } from '../../../ports/mesh.ts';
import type { Telemetry } from '../../../ports/telemetry.ts';
import { isUsable } from '../limits/yamux-guard.ts';
import { patientTimeout } from '../patient-clock.ts';
import type { AddressBook } from './address-book.ts';
import { bestFirst, hostOf, isHostOnly, parseAddress, peerOf, signedFirst, withoutPeer } from './addresses.ts';
import { dialFirst, failureText } from './dial-first.ts';
import { isKeyless } from './keyless.ts';
import type { Membership } from './membership.ts';

/** Redials in progress. A request does not wait for them. */
const PARALLEL_DIALS = 8;
/** First and longest redial delay. The delay doubles, with 25 % jitter. */
const REDIAL_FIRST_MS = 250;
export const REDIAL_LAST_MS = 15_000;
/** The node with the higher id waits this long before dialling, to avoid duplicate connections. */
const YIELD_MS = 400;
/** A peer refuses a connection within a round trip of the handshake. One that lasted this long was accepted. */
const SETTLED_MS = 1_000;
/** A peer counts as refusing this node after this many refusals in a row, and then for the time of several redials. */
const REFUSED_AFTER = 3;
const REFUSED_MS = 4 * REDIAL_LAST_MS;
/** Consecutive failed dials after which one warning is logged. */
const WARN_AFTER = 6;
const UNREACHABLE = 'peer cannot be reached, still retrying; check that it runs in this mesh and that its port is open';
/** Pause between DHT lookups of neighbours without any address. Peer exchange is cheaper and usually finds them. */
const LOOK_UP_MS = 30_000;

/** A member or a bootstrap address that this node may dial. */
interface Target {
	/** Undefined for a bootstrap address without a peer id until the first connection. */
	id: NodeId | undefined;
	/** From the config; kept while the roster changes. */
	readonly bootstrap: Multiaddr[];
	/** As last passed to `setMembers`. */
	member?: MeshMember;
	/** From `member` and from the peer exchange, without the peer id. */
	configured: readonly string[];
	learned: readonly string[];
	/** The peer's host in the last connection, whichever side dialled. */
	host?: string | undefined;
	failures: number;
	connectedAt?: number;
	/** How many connections in a row the peer has refused, and when it refused the last one. */
	refusals?: { readonly count: number; readonly at: number } | undefined;
	/** The dial in progress, which all callers share. */
	dial?: Promise<Connection> | undefined;
	/** True during a background dial. A dial for a request sets only `dial`. */
	dialling: boolean;
	/** Cancels the timer of the next background dial. Undefined if none is scheduled. */
	cancel: (() => void) | undefined;
}

export interface DialerComponents extends Telemetry {
	readonly node: Libp2p;
	readonly membership: Membership;
	readonly addressBook: AddressBook;
}

export class Dialer {
	readonly #components: DialerComponents;
	readonly #self: NodeId;
	/** By peer id, or by address for a bootstrap peer without id. Bounded by roster and config. */
	readonly #targets = new Map<string, Target>();
	readonly #stop = new AbortController();
	#nextLookUpAt = 0;
	#backgroundDials = 0;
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
		this.#stop.abort();
		for (const target of this.#targets.values()) this.#unschedule(target);
	}

	setMembers(members: readonly MeshMember[]): void {
		const listed = new Map<string, MeshMember>();
		for (const member of members) if (member.id !== this.#self) listed.set(member.id, member);
		for (const [key, target] of this.#targets) {
			// The address may belong to a different peer by now.
			if (isAnonymous(target) && target.id !== undefined && !listed.has(target.id)) target.id = undefined;
			if (target.bootstrap.length > 0 || listed.has(key)) continue;
			this.#unschedule(target);
			this.#targets.delete(key);
		}
		for (const member of listed.values()) this.#configure(this.#ensureTarget(member.id, member.id), member);
		this.repair();
	}

	linkOf(id: NodeId): NonNullable<MeshMember['link']> {
		return this.#targets.get(id)?.member?.link ?? 'neighbour';
	}

	/** Returns a connection to the member, and dials if there is none. A slow dial goes on after this has rejected. */
	async connect(id: NodeId, signal: AbortSignal): Promise<Connection> {
		const target = this.#targets.get(id);
		if (!this.#running || target === undefined || this.#components.membership.refusal(id) !== undefined) {
			throw new PosterError('mesh-refused', 'the peer is not a member or is banned, or this node is not running');
		}
		signal.throwIfAborted();
		const open = this.#connectionTo(id);
		if (open !== undefined) return open;
		if (this.#hasRefused(target, backoffMs(target.failures))) {
			throw new PosterError('mesh-refused', 'the peer refuses this node');
		}
		using late = patientTimeout(limits.handshakeMs);
		return await raceSignal(this.#startOrJoinDial(target, true), AbortSignal.any([signal, late]));
	}

	/** True if every neighbour keeps refusing this node. */
	isRefused(): boolean {
		const { membership } = this.#components;
		const neighbours = [...this.#targets.values()].filter(
			({ member }) => member !== undefined && membership.has(member.id) && this.linkOf(member.id) === 'neighbour',
		);
		return neighbours.length > 0 && neighbours.every((target) => this.#hasRefused(target, REFUSED_MS));
	}

	#hasRefused({ refusals }: Target, withinMs: number): boolean {
		if (refusals === undefined) return false;
		return refusals.count >= REFUSED_AFTER && this.#components.clock.now() - refusals.at < withinMs;
	}

	/** Makes a new connection, at these addresses only. */
	async dialAt({ id, addresses }: MeshMember): Promise<Connection> {
		const destinations = this.#validAddresses(id, addresses).map((address) => parseAddress(`${address}/p2p/${id}`));
		return await dialFirst(this.#components.node, destinations, this.#stop.signal);
	}

	/** Dials random members in place of missing neighbours. Those that have failed least come first. */
	dialSubstitutes(count: number): void {
		const candidates = [...this.#targets.values()].filter((target) => {
			const { id, dialling } = target;
			if (id === undefined || dialling || this.linkOf(id) === 'neighbour') return false;
			return this.#listedAddresses(target).length > 0 && this.#isMissing(target);
		});
		const ranked = candidates.map((target) => ({ target, rank: target.failures + Math.random() }));
		for (const { target } of ranked.sort((a, b) => a.rank - b.rank).slice(0, count))
			void this.#dialInBackground(target);
	}

	/** Leaves out host-only addresses, unless one is the best. */
	async addressesOf(id: NodeId): Promise<readonly string[]> {
		const target = this.#targets.get(id);
		const known = target === undefined ? [] : await this.#allAddresses(target, id);
		return known.filter((address, index) => index === 0 || !isHostOnly(address));
	}

	/** Schedules a dial for every target that is neither connected nor scheduled. This covers missed events. */
	repair(): void {
		for (const target of this.#targets.values()) this.#schedule(target, this.#firstPauseMs(target));
	}

	connected(id: NodeId, remote: Multiaddr): void {
		for (const target of this.#targetsOf(id)) {
			target.host = hostOf(String(remote));
			this.#unschedule(target);
			target.connectedAt = this.#components.clock.now();
		}
	}

	/** `wasUnanswered`: this node dialled, and the peer hung up without sending anything. */
	disconnected(id: NodeId, wasUnanswered: boolean): void {
		const now = this.#components.clock.now();
		for (const target of this.#targetsOf(id)) {
			// A refused connection opens and closes at once. It must not reset the backoff.
			const lasted = now - (target.connectedAt ?? 0) >= SETTLED_MS;
			target.failures = lasted ? 0 : target.failures + 1;
			const wasRefused = wasUnanswered && !lasted;
			target.refusals = wasRefused ? { count: (target.refusals?.count ?? 0) + 1, at: now } : undefined;
			this.#schedule(target, lasted ? this.#firstPauseMs(target) : this.#retryPauseMs(target));
		}
	}

	/** A peer can have several targets: its own and those of bootstrap addresses without a peer id. */
	#targetsOf(id: NodeId): Target[] {
		return [...this.#targets.values()].filter((target) => target.id === id);
	}

	/** Adds addresses from the peer exchange and dials new ones at once. */
	learned({ id, addresses }: MeshMember): void {
		const target = this.#targets.get(id);
		if (target === undefined) return;
		const known = this.#listedAddresses(target);
		const isNew = (address: string): boolean => !known.includes(address);
		// Parsing removes the peer id, which can turn a new address into a known one.
		const fresh = this.#validAddresses(id, addresses.filter(isNew)).filter(isNew);
		if (fresh.length === 0) return;
		target.learned = [...fresh, ...target.learned].slice(0, limits.peerAddresses);
		this.#resetBackoff(target);
	}

	#configure(target: Target, member: MeshMember): void {
		const { configured, member: before } = target;
		target.member = member;
		if (before?.addresses.join() === member.addresses.join()) return;
		target.configured = this.#validAddresses(member.id, member.addresses);
		if (target.configured.some((address) => !configured.includes(address))) this.#resetBackoff(target);
	}

	/** Resets the backoff, because earlier failures say nothing about a new address. */
	#resetBackoff(target: Target): void {
		this.#unschedule(target);
		target.failures = 0;
		this.#schedule(target, this.#firstPauseMs(target));
	}

	#addBootstrap(address: Multiaddr): void {
		const id = peerOf(address);
		// An address with this node's own id leads to itself or to a clone. Dial it without the id to find out.
		if (id === undefined || id === this.#self) {
			const anonymous = withoutPeer(address);
			this.#ensureTarget(anonymous.toString(), undefined).bootstrap.push(anonymous);
		} else {
			this.#ensureTarget(id, id).bootstrap.push(address);
		}
	}

	#ensureTarget(key: string, id: NodeId | undefined): Target {
		const fresh = { id, bootstrap: [], configured: [], learned: [], failures: 0, dialling: false, cancel: undefined };
		return this.#targets.getOrInsert(key, fresh);
	}

	#schedule(target: Target, pauseMs: number): void {
		if (!this.#running || target.dialling || target.cancel !== undefined || !this.#needsBackgroundDial(target)) return;
		target.cancel = this.#components.clock.after(pauseMs, () => {
			target.cancel = undefined;
			if (this.#backgroundDials >= PARALLEL_DIALS) this.#schedule(target, jitter(REDIAL_FIRST_MS));
			else if (this.#needsBackgroundDial(target)) void this.#dialInBackground(target);
		});
	}

	#unschedule(target: Target): void {
		target.cancel?.();
		target.cancel = undefined;
	}

	#needsBackgroundDial(target: Target): boolean {
		const { id, bootstrap, connectedAt } = target;
		if (id === undefined || this.linkOf(id) === 'neighbour') return this.#isMissing(target);
		// A bootstrap peer is needed only to find the mesh: at the start, and when all connections are lost.
		if (bootstrap.length === 0 || !this.#isMissing(target)) return false;
		return connectedAt === undefined || this.#components.node.getConnections().length === 0;
	}

	/** True if this node may connect to the target, but has no connection. */
	#isMissing(target: Target): boolean {
		const { id } = target;
		if (id === undefined) return !this.#isOwnAddress(target);
		return this.#components.membership.refusal(id) === undefined && this.#connectionTo(id) === undefined;
	}

	async #dialInBackground(target: Target): Promise<void> {
		const { metrics } = this.#components;
		target.dialling = true;
		this.#backgroundDials += 1;
		try {
			const connection = await this.#startOrJoinDial(target, false);
			target.id = nodeId(connection.remotePeer.toString());
			target.connectedAt = this.#components.clock.now();
		} catch (error) {
			target.failures += 1;
			metrics.count('poster_mesh_dial_failures_total');
			this.#logFailure(target, error);
		} finally {
			target.dialling = false;
			this.#backgroundDials -= 1;
			this.#schedule(target, this.#retryPauseMs(target));
		}
	}

	/** Starts a dial, or joins the one in progress. `isRequested` is true if a request waits for it. */
	#startOrJoinDial(target: Target, isRequested: boolean): Promise<Connection> {
		target.dial ??= this.#destinations(target, isRequested)
			.then((addresses) => dialFirst(this.#components.node, addresses, this.#stop.signal))
			.finally(() => {
				target.dial = undefined;
			});
		return target.dial;
	}

	async #destinations(target: Target, isRequested: boolean): Promise<readonly Multiaddr[]> {
		const { id, bootstrap } = target;
		if (id === undefined || isAnonymous(target)) return bootstrap;
		let known = await this.#allAddresses(target, id);
		const now = this.#components.clock.now();
		// Without any address, we ask the DHT: at once for a request, and only now and then for a background dial.
		const mayLookUp = isRequested || (target.failures >= WARN_AFTER && now >= this.#nextLookUpAt);
		if (known.length === 0 && mayLookUp) {
			this.#nextLookUpAt = now + LOOK_UP_MS;
			const signal = AbortSignal.timeout(limits.directoryFindMs);
			const found = await this.#components.node.peerRouting
				.findPeer(peerIdFromString(id), { signal })
				.catch(() => undefined);
			known = this.#validAddresses(id, found?.multiaddrs.map(String) ?? []);
		}
		return known.map((address) => parseAddress(`${address}/p2p/${id}`));
	}

	async #allAddresses(target: Target, id: NodeId): Promise<readonly string[]> {
		const stored = await this.#components.node.peerStore.get(peerIdFromString(id)).catch(() => undefined);
		const identified = signedFirst(stored?.addresses ?? [])
			.map(withoutPeer)
			.map(String);
		return bestFirst([...this.#listedAddresses(target), ...identified], (address) => hostOf(address) === target.host);
	}

	/** The target's addresses from all sources except libp2p's peer store, which `#allAddresses` adds. */
	#listedAddresses({ id, bootstrap, configured, learned }: Target): readonly string[] {
		const saved = id === undefined ? [] : this.#components.addressBook.of(id);
		return [...saved.map(String), ...bootstrap.map(withoutPeer).map(String), ...configured, ...learned];
	}

	#logFailure(target: Target, error: unknown): void {
		const facts = {
			peer: target.id,
			addresses: this.#listedAddresses(target),
			failures: target.failures,
			error: failureText(error instanceof AggregateError ? (error.errors[0] ?? 'no address is known') : error),
		};
		this.#components.log.debug(facts, 'cannot connect to a peer');
		if (target.failures === WARN_AFTER) this.#components.log.warn(facts, UNREACHABLE);
	}

	#connectionTo(id: NodeId): Connection | undefined {
		const connections = this.#components.node.getConnections(peerIdFromString(id));
		return connections.find((connection) => isUsable(connection) && !isKeyless(connection));
	}

	/** True for a bootstrap address that this node listens on. */
	#isOwnAddress({ bootstrap }: Target): boolean {
		const own = this.#components.node.getMultiaddrs().map((address) => withoutPeer(address).toString());
		return bootstrap.every((address) => own.includes(address.toString()));
	}

	#firstPauseMs({ id, bootstrap }: Target): number {
		const yields = bootstrap.length === 0 && id !== undefined && id < this.#self;
		return jitter(yields ? YIELD_MS : REDIAL_FIRST_MS / 10);
	}

	#retryPauseMs({ failures }: Target): number {
		return jitter(backoffMs(failures));
	}

	/** Parses a bounded number of addresses. Drops invalid ones and those of another peer. */
	#validAddresses(id: NodeId, texts: readonly string[]): string[] {
		const valid: string[] = [];
		for (const text of texts.slice(0, limits.peerAddresses)) {
			try {
				const address = parseAddress(text);
				if ((peerOf(address) ?? id) === id) valid.push(String(withoutPeer(address)));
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

function backoffMs(failures: number): number {
	return Math.min(REDIAL_LAST_MS, REDIAL_FIRST_MS * 2 ** Math.max(0, Math.min(failures - 1, 16)));
}

/** Adds +-25 %, so that nodes that disconnected together do not redial together. */
function jitter(ms: number): number {
	return Math.round(ms * (0.75 + Math.random() / 2));
}
