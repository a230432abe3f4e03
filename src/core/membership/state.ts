import type { ReleaseReason } from '../../codec/mesh/lease.ts';
import { PosterError } from '../../domain/errors.ts';
import type { ActorId, Hex32, NodeId } from '../../domain/ids.ts';
import type { Roster, RosterPeer } from '../../domain/roster.ts';
import type { CoreConfig } from '../api.ts';
import { type EpochMark, type Runtime, SortedMap, type StatementOf } from '../runtime/index.ts';

export interface RosterIndex {
	roster: Roster;
	hash: Hex32;
	byId: SortedMap<NodeId, RosterPeer>;
	/** The sender address of each miner. */
	senders: SortedMap<ActorId, string>;
}

export interface Identity {
	incarnation: number;
	/** The next sequence number. `reserved` is the first one that is not yet reserved on disk. */
	sequence: number;
	reserved: number;
	/** Another process uses this node's key. The node stops claiming and signing. */
	cloned: boolean;
	/** The node is shutting down gracefully and starts no new work. */
	stopping: boolean;
	started: boolean;
}

export interface Peer {
	record: StatementOf<'rec'> | null;
	/** When `record` was fresh: its arrival time minus its age at the relay. */
	recordAt: number;
	/** When the peer last answered a probe. */
	aliveAt: number;
	/** A quiet peer counts as present until then, although its record is old. */
	trustedUntil: number;
	/** In a roll call, the peer is probed unless a heartbeat arrives by then. */
	dueAt: number | null;
	connected: boolean;
	probing: boolean;
	/** When the last probe started. */
	probedAt: number;
	/** A connection reset, seen here or by another peer, calls for an immediate probe. */
	suspect: boolean;
	/** Direct and indirect probes all failed after the last sign of life. */
	dead: boolean;
	/** When the last connection to the peer ended. */
	disconnectedAt: number;
	/** The peer went silent together with many others, which suggests a network split. */
	splitOff: boolean;
	/** Consecutive leases that expired without a result. */
	expiries: number;
	/** Since when the peer has had an idle slot; null if it has none. */
	idleSince: number | null;
	/** Why the peer last released a lease. Its record sorts releases by partition and does not show this. */
	lastRelease: ReleaseReason | null;
	/** The peer's results are ignored before this epoch. */
	distrustedUntil: number;
	/** Since when the peer's records have named another roster than this node's. */
	otherRosterAt: number | null;
	/** The latest epoch that the peer reported. */
	mark: EpochMark | null;
	/** The start of the current epoch duration sample. `epochMs` is the last completed sample. */
	intervalStart: EpochMark | null;
	epochMs: number | null;
}

export interface FailureDetector {
	lastTickAt: number | null;
	/** Local health score, from 0 (healthy) to `limits.healthMost`. Late ticks raise it, which lengthens timeouts. */
	health: number;
	/** At least one peer may be a suspect, or owe a heartbeat. */
	suspicion: boolean;
	/** When `health` last changed. */
	healthAt: number;
	/** Peers whose connection was reset, and until when this node's record reports that. */
	resets: SortedMap<NodeId, number>;
	/** When peers were last sampled to detect a network split. */
	sampledAt: number;
	/** When the last roll call began. */
	rollCallAt: number;
	/** Between these times, a quiet node sends heartbeats at the usual interval. */
	answersFrom: number;
	answersUntil: number;
}

/** Tracks whether this node has caught up with the mesh since it started or resumed from a pause. */
export interface CatchUp {
	/** Sync exchanges completed since startup. */
	completed: number;
	/** How many of them were completed before the last pause. */
	outdated: number;
	/** When the node started or resumed. */
	startedAt: number;
}

export interface MembershipState {
	readonly identity: Identity;
	readonly roster: RosterIndex;
	readonly peers: SortedMap<NodeId, Peer>;
	readonly liveness: FailureDetector;
	readonly catchUp: CatchUp;
}

/** Everything that this module can see. */
type MembershipContext = Runtime & MembershipState;

/** The part of the context that one function needs. */
export type Uses<K extends keyof MembershipContext> = Runtime & Pick<MembershipContext, K>;

export function createMembershipState(config: CoreConfig): MembershipState {
	if (config.roster.network !== config.network) {
		throw new PosterError(
			'roster-network',
			`the roster is for ${config.roster.network}, the chain is ${config.network}`,
			{ advice: 'Point the node at a full node of the roster’s network.' },
		);
	}
	return {
		identity: {
			incarnation: config.firstIncarnation,
			sequence: 0,
			reserved: 0,
			cloned: false,
			stopping: false,
			started: false,
		},
		roster: indexRoster(config.roster, config.rosterHash),
		peers: new SortedMap(),
		liveness: {
			lastTickAt: null,
			health: 0,
			healthAt: 0,
			suspicion: false,
			resets: new SortedMap(),
			sampledAt: 0,
			rollCallAt: Number.MIN_SAFE_INTEGER,
			answersFrom: 0,
			answersUntil: 0,
		},
		catchUp: { completed: 0, outdated: 0, startedAt: 0 },
	};
}

export function indexRoster(roster: Roster, hash: Hex32): RosterIndex {
	const byId = new SortedMap<NodeId, RosterPeer>();
	for (const peer of roster.peers) byId.set(peer.id, peer);
	const senders = new SortedMap<ActorId, string>();
	for (const { miner, sender } of roster.miners) senders.set(miner, sender);
	return { roster, hash, byId, senders };
}

export function peerOf(state: Uses<'peers'>, id: NodeId): Peer {
	return state.peers.obtain(id, createPeer);
}

function createPeer(): Peer {
	return {
		record: null,
		recordAt: Number.MIN_SAFE_INTEGER,
		aliveAt: Number.MIN_SAFE_INTEGER,
		trustedUntil: Number.MIN_SAFE_INTEGER,
		dueAt: null,
		connected: false,
		probing: false,
		probedAt: Number.MIN_SAFE_INTEGER,
		suspect: false,
		dead: false,
		disconnectedAt: Number.MIN_SAFE_INTEGER,
		splitOff: false,
		expiries: 0,
		idleSince: null,
		lastRelease: null,
		distrustedUntil: -1,
		otherRosterAt: null,
		mark: null,
		intervalStart: null,
		epochMs: null,
	};
}
