/**
 * Tests the link to another member by sending data over it. Being connected is not enough: handshakes, pings and
 * heartbeats fit in small packets, so they pass a tunnel with a wrong MTU. The first full-size packet then stalls the
 * TCP connection until a ping times out, and the next dial succeeds again.
 *
 * Invariant: a single reset is no fault, because a restart causes one too. Only `RESET_THRESHOLD` resets in short
 * succession are.
 *
 * Example: an empty echo returns, but one of 10,000 bytes ends in a reset after 8 s. The link is `stalled`, and the
 * advice is about the MTU. If the dial fails while the member's heartbeats still arrive, the link is `blocked`.
 */

import { z } from 'zod';
import type { MemberView } from '../../../../core/reader.ts';
import { setBounded } from '../../../../domain/collections/bounded-map.ts';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import type { NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Facts } from '../../../../domain/monitoring/alarms.ts';
import { isLargeMesh } from '../../../../domain/neighbours.ts';
import { isLoopback } from '../../../../io/libp2p/connections/addresses.ts';
import { shellCommand } from '../../../../text/shell.ts';
import { bytes } from '../../../base/messaging/bounds.ts';
import { query } from '../../../base/messaging/fields.ts';
import type { Needs } from '../../../base/node-base.ts';
import { PROFILE } from '../members/profile.ts';

const ECHO = query('echo', 'members', bytes, bytes);
/**
 * Tells the peer that our connection keeps resetting. A firewall may reset only one end, which dials again before the
 * other notices, so the peer may have counted no resets itself.
 */
const RESETTING = query('resetting', 'members', z.null(), z.null());
/** More than a jumbo frame. */
const ECHO_BYTES = 10_000;
/**
 * The timeout of an echo. It leaves time for two connections to stall and be reset, with a dial in between, because
 * their errors say more about the fault than a timeout does.
 */
const ECHO_TIMEOUT_MS = 2 * (limits.pingIntervalMs + limits.pingTimeoutMs) + limits.dialAddressMs + limits.handshakeMs;
/** A request that ends in a reset after this long has met a stalled connection. */
const STALL_MS = limits.pingTimeoutMs / 2;
/** A connection keeps resetting after this many resets, each within `RESET_GAP_EPOCHS` of the previous one. */
const RESET_THRESHOLD = 3;
const RESET_GAP_EPOCHS = 5;
/** It counts as repaired after this long without a reset. */
const STEADY_EPOCHS = 10;
const NAMED_ADDRESSES = 3;

/**
 * `blocked`: nothing gets through. `stalled`: the connection hangs when it carries data. `reset`: it keeps breaking.
 */
type Fault = 'blocked' | 'stalled' | 'reset';
type LinkFacts = Facts<'member-unreachable'>;
type LinkParts = Needs<'clock' | 'core' | 'mesh' | 'queries' | 'roster' | 'values'>;

class Link {
	/** The number of tests in progress. Several steps and `doctor` can test the same link at once. */
	tests = 0;
	/** What the last test found. Undefined if the link worked, or has not been tested. */
	fault: Fault | undefined;
	/** The length of the current series of resets. `onReset` counts it, and the peer's `RESETTING` sets it. */
	resets = 0;
	/** When this node last saw a reset or was told of one. */
	lastResetMs = -Infinity;
	/** When the member's process had started, as of the last reset. Another value at the next reset shows a restart. */
	startedWallMs: number | undefined;
}

export class Links {
	readonly #parts: LinkParts;
	/** By member. An entry is created by the first test or reset. */
	readonly #links = new Map<NodeId, Link>();

	constructor(parts: LinkParts) {
		this.#parts = parts;
		parts.queries.handle(ECHO, (data) => data);
		parts.queries.handle(RESETTING, (_, peer) => {
			Object.assign(this.#linkTo(peer), { resets: RESET_THRESHOLD, lastResetMs: parts.clock.now() });
			return null;
		});
	}

	/**
	 * Counts a reset of the connection. A killed process resets its connections too, so a restart of the member begins a
	 * new count, unless the link already counts as resetting.
	 */
	onReset(peer: NodeId): void {
		const { clock, core, queries, values } = this.#parts;
		const link = this.#linkTo(peer);
		const startedWallMs = values.list(PROFILE).find(({ author }) => author === peer)?.value.startedWallMs;
		const isSoon = clock.now() - link.lastResetMs <= RESET_GAP_EPOCHS * core.longEpochMs();
		const isRepeat = this.#keepsResetting(link) || (isSoon && startedWallMs === link.startedWallMs);
		Object.assign(link, { resets: isRepeat ? link.resets + 1 : 1, lastResetMs: clock.now(), startedWallMs });
		if (this.#keepsResetting(link)) void queries.ask(peer, RESETTING, null).catch(expected);
	}

	/**
	 * Whether the member should still be tested. Behind a bad link it looks down after each reset, and dropping its step
	 * then would clear the link's alarm. So it counts as running during a test, and while the link stalls or resets.
	 */
	isRunning({ id, isUp }: MemberView): boolean {
		if (isUp) return true;
		const link = this.#links.get(id);
		if (link === undefined) return false;
		return link.tests > 0 || link.fault === 'stalled' || link.fault === 'reset';
	}

	/**
	 * The `Step.inputs` of a step that tests this link. They do not change when a large mesh closes an idle connection.
	 */
	inputsOf({ id, isReachable }: MemberView): readonly unknown[] {
		return [isReachable, this.#links.get(id)?.lastResetMs ?? -Infinity];
	}

	/** Returns the facts of the link's fault, or undefined if it works. A member that is `down` has its own alarm. */
	async test(member: MemberView, signal: AbortSignal): Promise<LinkFacts | 'down' | undefined> {
		if (member.self) return undefined;
		const link = this.#linkTo(member.id);
		link.tests++;
		const fault = await this.#transfer(member.id, signal).finally(() => link.tests--);
		// Each stall ends in a reset. Once the stalls are repaired, those resets must not count as a second fault.
		if (link.fault === 'stalled' && fault === undefined) link.resets = 0;
		// A good link can be reset during a test, and a bad one can pass between two resets. So the count decides.
		if (fault === undefined || fault === 'reset') link.fault = this.#keepsResetting(link) ? 'reset' : undefined;
		else link.fault = fault;
		if (link.fault === undefined) return undefined;
		const isUp = (): boolean => this.#parts.core.members().some(({ id, isUp }) => id === member.id && isUp);
		if (link.fault === 'blocked' && !isUp()) return 'down';
		return this.#describe(member, link.fault);
	}

	/** Sends an empty echo and then a large one. If the connection is reset, it tries again on a new one. */
	async #transfer(peer: NodeId, signal: AbortSignal): Promise<Fault | undefined> {
		for (let tries = 0; tries < RESET_THRESHOLD; tries++) {
			const small = await this.#echo(peer, 0, signal);
			const fault = small ?? (await this.#echo(peer, ECHO_BYTES, signal));
			// If even the empty echo stalls, a new firewall rule may have cut an old connection, so try a new connection. If
			// that stalls too, its handshake has shown that small packets pass, and the link is not simply blocked.
			const mayBeBlocked = small === 'stalled' && tries === 0;
			if (fault !== 'reset' && !mayBeBlocked) return fault;
		}
		return 'reset';
	}

	async #echo(peer: NodeId, size: number, signal: AbortSignal): Promise<Fault | undefined> {
		const { clock, queries } = this.#parts;
		const startedMs = clock.now();
		const answer = await queries
			.ask(peer, ECHO, new Uint8Array(size), { signal, timeoutMs: ECHO_TIMEOUT_MS })
			.catch(expected);
		signal.throwIfAborted();
		if (isPosterError(answer, 'stream-not-connected')) return 'blocked';
		if (!isPosterError(answer, 'stream-reset', 'stream-truncated', 'stream-timeout')) return undefined;
		const tookMs = clock.now() - startedMs;
		// Even the empty echo has used up nearly the whole timeout, so nothing gets through.
		if (size === 0 && tookMs > ECHO_TIMEOUT_MS - STALL_MS) return 'blocked';
		return tookMs < STALL_MS ? 'reset' : 'stalled';
	}

	async #describe({ id, name: node, site }: MemberView, fault: Fault): Promise<LinkFacts> {
		const { core, mesh, roster } = this.#parts;
		const self = core.nameOf(core.self);
		const known = await mesh.addressesOf(id);
		const addresses = known.filter((address) => !isLoopback(address));
		const { peers } = roster();
		if (fault === 'blocked') {
			const named = addresses.slice(0, NAMED_ADDRESSES).join(' or ') || 'the listen address';
			return {
				node,
				// `code` marks a fault that shows only when the link is next tested. A blocked link is such a fault only in a
				// large mesh: in a small one all members stay connected, and notice it at once.
				...(isLargeMesh(peers) && { code: 'stream-not-connected' }),
				reason: `${self} cannot connect to ${node}, although its heartbeats arrive through other members`,
				advice:
					addresses.length === 0 && known.length > 0
						? `Only a loopback address of ${node} is known. Set its [network] listen to an address that ${self} can reach, such as "/ip6/::/tcp/4101" on a network with only IPv6, and restart it.`
						: `Allow connections from ${self} to ${named} of ${node} in the firewall, and check the route. If that address is wrong, correct [network] announce on ${node}.`,
			};
		}
		const ownSite = peers.find((peer) => peer.id === core.self)?.site ?? site;
		const ends = ownSite === site ? `${self} and ${node}` : `the sites ${ownSite} and ${site}`;
		const ping = `\`${pingCommand(addresses[0], node)}\` on ${self}`;
		if (fault === 'stalled') {
			return {
				node,
				code: 'stream-timeout',
				title: 'A link drops large packets',
				reason: `${self} connects to ${node}, but the connection stalls when it carries data. The likely cause is a wrong MTU.`,
				advice: `Confirm that ${ping} gets no answer (with jumbo frames, add 7500 to the size). Then clamp the TCP MSS on the tunnel or router between ${ends}. Or lower the MTU there to 28 more than the largest size that gets an answer, which may interrupt your SSH session.`,
			};
		}
		return {
			node,
			code: 'stream-reset',
			title: 'A connection keeps resetting',
			reason: `The connection between ${self} and ${node} keeps resetting, although both nodes keep running.`,
			advice: `Check the session limits and timeouts of each firewall or NAT between ${ends}. If they are right, check the load of both machines, and the MTU with ${ping}.`,
		};
	}

	#keepsResetting({ resets, lastResetMs }: Link): boolean {
		const { clock, core } = this.#parts;
		return resets >= RESET_THRESHOLD && clock.now() - lastResetMs < STEADY_EPOCHS * core.longEpochMs();
	}

	#linkTo(peer: NodeId): Link {
		const link = this.#links.get(peer) ?? new Link();
		setBounded(this.#links, peer, link, limits.rosterPeers);
		return link;
	}
}

/** Sends packets of 1,500 bytes that must not be fragmented. The answers are as large, so it tests both directions. */
function pingCommand(address: string | undefined, name: string): string {
	const [, family, host = name] = /^\/(?:ip|dns)([46]?)\/([^/]+)/.exec(address ?? '') ?? [];
	// `-s` sets the payload. The IP and ICMP headers add 48 bytes with IPv6, and 28 with IPv4.
	return shellCommand(['ping', '-c', '3', '-M', 'do', '-s', family === '6' ? '1452' : '1472', host]);
}
