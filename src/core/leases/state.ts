import type { Lease, ReleaseReason } from '../../codec/mesh/lease.ts';
import type { Result } from '../../codec/mesh/result.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, Hex32, NodeId, WorkId } from '../../domain/ids.ts';
import type { DeadlinesState, Partition } from '../deadlines/index.ts';
import type { ExtensionsState } from '../extensions/index.ts';
import type { MembershipState } from '../membership/index.ts';
import type { ProofsState } from '../proofs/index.ts';
import { del, keys, type Runtime, SortedMap } from '../runtime/index.ts';
import type { FailedAttempts, SectorsState } from '../sectors/index.ts';
import type { SlotsState } from '../slots/index.ts';
import type { SubmissionState } from '../submission/index.ts';

export interface PeerLease {
	readonly lease: Lease;
	/** Since when the peer has held a lease on the partition, in any term or phase. */
	readonly heldAt: number;
	/** When this node first saw the current term and phase. */
	readonly phaseAt: number;
}

/** This node's claim timers and attempt history for one partition. It outlives individual jobs. */
export interface Claim {
	/** Since when this node could claim the partition if it ranked first. */
	availableAt: number | null;
	/** Since when the partition has needed a backup. */
	hedgeAt: number | null;
	/** The highest lease term that this node has used or seen for the partition. Its next lease takes one more. */
	term: number;
	/** The last peer that held a live lease. */
	lastHolder: NodeId | null;
	/** How long each peer held leases that it released. Claiming again does not reset that time. */
	readonly heldMs: SortedMap<NodeId, number>;
	/** Peers that gave up after proving for longer than T. The partition may be slow everywhere. */
	slowProvers: readonly NodeId[];
	/** Failed local attempts. The partition is left to peers until `retryAt`. */
	failures: number;
	retryAt: number;
	/** How many of those attempts were cancelled as hung. */
	hangs: number;
	/** This node's latest job was in a reserve slot. */
	inReserve: boolean;
	/** The slot of each failed or invalid proof since startup. */
	failedIn: readonly string[];
	/** The slot of each prover crash. */
	crashes: readonly string[];
	/** The sectors that the last incomplete gather lacked. */
	missing: Bitfield | null;
	/** Since when those sectors, or those of a peer's gather, have been missing without any of them arriving. */
	missingAt: number | null;
	/** Holders that failed to deliver them, and when each may be asked again. */
	readonly exhausted: SortedMap<NodeId, number>;
	/** The number of incomplete gathers. */
	incomplete: number;
	/** No sector arrived at all, so do not retry even at the latest start time. */
	nothingGathered: boolean;
	/** The remaining fields are for requests. The sectors that this node reports once it has the evidence. */
	unreadable: Bitfield | null;
	/** This node failed to get sectors from storage, and no prover has gathered them since. */
	stalled: boolean;
	/** Since when any prover has been stalled. */
	stalledAt: number | null;
	/** A requester supplies the vanilla proofs. */
	supplied: boolean;
}

/** This node's work on a partition that it has leased: gather, ready, prove, verify. */
export interface Job {
	readonly work: WorkId;
	readonly term: number;
	/** The job runs beside a peer's lease, or in a reserve slot. `replaces` is the peer from which it took over. */
	readonly backup: boolean;
	readonly replaces: NodeId | null;
	/** The reserve slot that took the job. Such a job needs no other slot. */
	readonly reserve: string | null;
	readonly startedAt: number;
	phase: Lease['phase'];
	permille: number;
	/** Sectors whose vanilla proofs are in the spool. */
	gathered: Bitfield;
	/** Sectors for which a peer answered with a definite failure or an invalid vanilla proof. */
	rejected: Bitfield;
	readonly shares: SortedMap<NodeId, Share>;
	readonly attempts: SortedMap<NodeId, FailedAttempts>;
	/** Since when the job has had a free slot for a proof with skips (gather-again.ts). */
	lastCallAt: number | null;
	skipped: Bitfield;
	/** The job skips sectors before it has to, so it gives way to other partitions. */
	early: boolean;
	/** A stream broke. The fault may lie in this node's link rather than in the storage. */
	streamBroke: boolean;
	gatheredAt: number | null;
	slot: string | null;
	/** When the prover first reported progress. */
	proveAt: number | null;
	progressAt: number;
	/** The slot has fallen back to the stock prover, so earlier timings do not apply. */
	engineChanged: boolean;
	/** The proof's duration is a valid sample. */
	timed: boolean;
	result: Result | null;
	hash: Hex32 | null;
	/** When to retry an unavailable verifier. Null while a verification is running. */
	verifyAt: number | null;
}

/** The sectors requested from one holder. */
export interface Share {
	/** Sectors not delivered yet. */
	pending: Bitfield;
	askedAt: number;
	/** When the last batch arrived. */
	progressAt: number;
	/** At least one sector has been delivered. */
	started: boolean;
	/** The number of sectors delivered since `askedAt`. */
	received: number;
	/** Why the peer is asked: it lists the sectors, no listed holder delivers them, or it may have recovered. */
	readonly kind: 'listed' | 'search' | 'repeat';
	/**
	 * A peer is asked again as soon as its last sector arrives, which is before that stream ends. The end of the earlier
	 * stream must not count as a failure of the new one, so the share lasts until both have ended.
	 */
	openStreams: number;
}

/** How a peer has handled leases so far. */
export interface ProverHistory {
	/** Counts the leases that this node yielded to the peer since the peer's last valid result. */
	yields: number;
	/** Miners for which the peer has held and released a lease. */
	readonly miners: SortedMap<ActorId, true>;
}

export interface ReserveWatch {
	/** When an idle reserve slot next looks for late partitions. */
	checkAt: number;
	/** Since when some partition has been late, or would be if the unreliable slots failed. */
	shortAt: number | null;
	/** The latest partition that each reserve slot took, until its close. */
	readonly taken: SortedMap<string, WorkId>;
}

export interface LeasesState {
	/** This node's leases. */
	readonly jobs: SortedMap<WorkId, Job>;
	/** The leases in the peers' latest records, including expired ones. */
	readonly peerLeases: SortedMap<WorkId, SortedMap<NodeId, PeerLease>>;
	readonly claims: SortedMap<WorkId, Claim>;
	readonly provers: SortedMap<NodeId, ProverHistory>;
	/** This node's leases that ended without a result, newest first. */
	released: readonly { readonly work: WorkId; readonly reason: ReleaseReason }[];
	readonly reserve: ReserveWatch;
	/** The miners that are known to be in shadow mode. */
	shadowMiners: readonly ActorId[];
}

/** Everything that this module can see. It changes a lower module's state only through that module's functions. */
export type LeasesContext = Runtime &
	Pick<MembershipState, 'identity' | 'roster' | 'peers' | 'liveness' | 'catchUp'> &
	Pick<ExtensionsState, 'extensions'> &
	Pick<DeadlinesState, 'partitions' | 'manifests' | 'watchedMiners'> &
	Pick<SectorsState, 'holdings' | 'providers' | 'localReads' | 'refusals'> &
	Pick<ProofsState, 'results' | 'unverified' | 'objections' | 'prefetching'> &
	Pick<SubmissionState, 'messages'> &
	Pick<SlotsState, 'slots' | 'durations'> &
	LeasesState;

/** The part of the context that one function needs. */
export type Uses<K extends keyof LeasesContext> = Runtime & Pick<LeasesContext, K>;

export function createLeasesState(): LeasesState {
	return {
		jobs: new SortedMap(),
		peerLeases: new SortedMap(),
		claims: new SortedMap(),
		provers: new SortedMap(),
		released: [],
		reserve: { checkAt: Number.MIN_SAFE_INTEGER, shortAt: null, taken: new SortedMap() },
		shadowMiners: [],
	};
}

export function claimOf(state: Uses<'claims'>, { item }: Partition): Claim {
	return state.claims.obtain(item.id, createClaim);
}

function createClaim(): Claim {
	return {
		availableAt: null,
		hedgeAt: null,
		term: 0,
		lastHolder: null,
		failures: 0,
		hangs: 0,
		heldMs: new SortedMap(),
		slowProvers: [],
		inReserve: false,
		failedIn: [],
		crashes: [],
		retryAt: Number.MIN_SAFE_INTEGER,
		missing: null,
		missingAt: null,
		exhausted: new SortedMap(),
		incomplete: 0,
		nothingGathered: false,
		unreadable: null,
		stalled: false,
		stalledAt: null,
		supplied: false,
	};
}

/** Forgets what earlier gathers lacked, so that the next one starts afresh. */
export function forgetShortfall(claim: Claim): void {
	claim.missing = null;
	claim.missingAt = null;
	claim.nothingGathered = false;
}

export function historyOf(state: Uses<'provers'>, id: NodeId): ProverHistory {
	return state.provers.obtain(id, () => ({ yields: 0, miners: new SortedMap() }));
}

/** Deletes this module's data about a retired partition. */
export function forgetClaim(state: Uses<'claims' | 'released'>, id: WorkId): void {
	del(state, keys.claim(id));
	if ((state.claims.get(id)?.crashes.length ?? 0) > 0) del(state, keys.crashes(id));
	state.claims.delete(id);
	state.released = state.released.filter(({ work }) => work !== id);
}
