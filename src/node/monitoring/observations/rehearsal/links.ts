/**
 * The test of a link to another member. Handshakes, pings and heartbeats fit in small packets, so they pass a tunnel
 * with a wrong MTU. The first full-size packet stalls the whole TCP connection, until a ping times out. The next dial
 * succeeds. So a connection says nothing about its link, and the test moves data.
 */

import { z } from 'zod';
import type { MemberView } from '../../../../core/reader.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import { setBounded } from '../../../../domain/bounded-map.ts';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import type { NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { isLargeMesh } from '../../../../domain/neighbours.ts';
import { shellCommand } from '../../../../text/shell.ts';
import { bytes } from '../../../base/messaging/bounds.ts';
import { query } from '../../../base/messaging/fields.ts';
import type { Needs } from '../../../base/node-base.ts';
import { PROFILE } from '../members/profile.ts';

/** Releases 0.2 to 0.6 read the request and refuse it, which tests one direction. Release 0.1 resets the stream. */
const ECHO = query('echo', 'members', bytes, bytes);
/** A firewall may reset only one end, which dials again before the other notices. So that end tells the other. */
const RESETTING = query('resetting', 'members', z.null(), z.null());
/** More than a jumbo frame. */
const ECHO_BYTES = 10_000;
/** A request can meet two stalled connections, with a dial in between. Their errors say more than a timeout. */
const ECHO_MS = 2 * (limits.pingIntervalMs + limits.pingTimeoutMs) + limits.dialAddressMs + limits.handshakeMs;
/** A request that ends in a reset after this long has met a stalled connection. */
const STALL_MS = limits.pingTimeoutMs / 2;
/** A connection keeps resetting after this many resets, each within `RESET_GAP_EPOCHS` of the previous one. */
const RESETS = 3;
const RESET_GAP_EPOCHS = 5;
/** It counts as repaired after this long without a reset. */
const STEADY_EPOCHS = 10;
const NAMED_ADDRESSES = 3;

type Fault = 'blocked' | 'stalled' | 'reset';
type LinkFacts = Facts<'member-unreachable'>;
type LinkParts = Needs<'clock' | 'core' | 'mesh' | 'queries' | 'roster' | 'values'>;

interface Link {
	/** The tests that are running, and what the last one found. */
	tests: number;
	fault: Fault | undefined;
	resets: number;
	resetMs: number;
	/** The start of the member's process at the last reset. */
	startedWallMs: number | undefined;
}

export class Links {
	readonly #parts: LinkParts;
	readonly #links = new Map<NodeId, Link>();

	constructor(parts: LinkParts) {
		this.#parts = parts;
		parts.queries.handle(ECHO, (data) => data);
		parts.queries.handle(RESETTING, (_, peer) => {
			Object.assign(this.#linkTo(peer), { resets: RESETS, resetMs: parts.clock.now() });
			return null;
		});
	}

	/** A process that is killed resets its connections too, so the count starts again with each of its runs. */
	onReset(peer: NodeId): void {
		const { clock, core, queries, values } = this.#parts;
		const link = this.#linkTo(peer);
		const startedWallMs = values.list(PROFILE).find(({ author }) => author === peer)?.value.startedWallMs;
		const isSoon = clock.now() - link.resetMs <= RESET_GAP_EPOCHS * core.longEpochMs();
		const isRepeat = this.#keepsResetting(link) || (isSoon && startedWallMs === link.startedWallMs);
		Object.assign(link, { resets: isRepeat ? link.resets + 1 : 1, resetMs: clock.now(), startedWallMs });
		if (this.#keepsResetting(link)) void queries.ask(peer, RESETTING, null).catch(expected);
	}

	/** A member behind a bad link looks down after each reset. It counts as running until a dial fails. */
	isRunning({ id, isUp }: MemberView): boolean {
		const { tests = 0, fault = 'blocked' } = this.#links.get(id) ?? {};
		return isUp || tests > 0 || fault !== 'blocked';
	}

	/** A change of these calls for a new test. An idle connection that a large mesh closes changes neither. */
	inputsOf({ id, isReachable }: MemberView): readonly unknown[] {
		return [isReachable, this.#links.get(id)?.resetMs ?? -Infinity];
	}

	/** Undefined if the link works. A member that is `down` has its own alarm. */
	async test(member: MemberView, signal: AbortSignal): Promise<LinkFacts | 'down' | undefined> {
		if (member.self) return undefined;
		const link = this.#linkTo(member.id);
		link.tests++;
		const fault = await this.#transfer(member.id, signal).finally(() => link.tests--);
		// The stalls have caused the resets so far.
		if (link.fault === 'stalled' && fault === undefined) link.resets = 0;
		// One reset proves nothing, so only their count decides.
		const isUndecided = fault === undefined || fault === 'reset';
		link.fault = isUndecided ? (this.#keepsResetting(link) ? 'reset' : undefined) : fault;
		const isUp = (): boolean => this.#parts.core.members().some(({ id, isUp }) => id === member.id && isUp);
		return link.fault === 'blocked' && !isUp() ? 'down' : link.fault && this.#describe(member, link.fault);
	}

	/** A small exchange, and then a large one. A connection that breaks is dialled again. */
	async #transfer(peer: NodeId, signal: AbortSignal): Promise<Fault | undefined> {
		for (let tries = 0; tries < RESETS; tries++) {
			const small = await this.#echo(peer, 0, signal);
			const fault = small ?? (await this.#echo(peer, ECHO_BYTES, signal));
			// A new firewall rule stalls an old connection too. On a new connection, the handshake was the small exchange.
			if (fault !== 'reset' && (small !== 'stalled' || tries > 0)) return fault;
		}
		return 'reset';
	}

	async #echo(peer: NodeId, size: number, signal: AbortSignal): Promise<Fault | undefined> {
		const { clock, queries } = this.#parts;
		const startedMs = clock.now();
		const answer = await queries.ask(peer, ECHO, new Uint8Array(size), { signal, timeoutMs: ECHO_MS }).catch(expected);
		signal.throwIfAborted();
		if (isPosterError(answer, 'stream-not-connected')) return 'blocked';
		if (!isPosterError(answer, 'stream-reset', 'stream-truncated', 'stream-timeout')) return undefined;
		const tookMs = clock.now() - startedMs;
		if (size === 0 && tookMs > ECHO_MS - STALL_MS) return 'blocked';
		return tookMs < STALL_MS ? 'reset' : 'stalled';
	}

	async #describe({ id, name: node, site }: MemberView, fault: Fault): Promise<LinkFacts> {
		const { core, mesh, roster } = this.#parts;
		const [self, addresses, { peers }] = [core.nameOf(core.self), await mesh.addressesOf(id), roster()];
		if (fault === 'blocked') {
			const named = addresses.slice(0, NAMED_ADDRESSES).join(' or ') || 'the listen address';
			return {
				node,
				// A code marks a fault that only the next round finds. A full mesh sees this one at once.
				...(isLargeMesh(peers) && { code: 'stream-not-connected' }),
				reason: `${self} cannot connect to ${node}, although its heartbeats arrive through other members`,
				advice: `Allow connections from ${self} to ${named} of ${node} in the firewall, and check the route. If that address is wrong, correct [network] announce on ${node}.`,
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

	#keepsResetting({ resets, resetMs }: Link): boolean {
		const { clock, core } = this.#parts;
		return resets >= RESETS && clock.now() - resetMs < STEADY_EPOCHS * core.longEpochMs();
	}

	#linkTo(peer: NodeId): Link {
		const untested = { tests: 0, fault: undefined, resets: 0, resetMs: -Infinity, startedWallMs: undefined };
		const link = this.#links.get(peer) ?? untested;
		setBounded(this.#links, peer, link, limits.rosterPeers);
		return link;
	}
}

/** Sends packets of 1,500 bytes that must not be fragmented. The answers are as large, so it tests both directions. */
function pingCommand(address: string | undefined, name: string): string {
	const [, family, host = name] = /^\/(?:ip|dns)([46]?)\/([^/]+)/.exec(address ?? '') ?? [];
	return shellCommand(['ping', '-c', '3', '-M', 'do', '-s', family === '6' ? '1452' : '1472', host]);
}
