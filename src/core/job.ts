/** One lease of this node: what claiming, gathering and proving keep of it. */
import { Bitfield } from '../domain/bitfield.ts';
import type { Hex32, NodeId, WorkId } from '../domain/ids.ts';
import type { Lease } from '../domain/lease.ts';
import type { Result } from '../domain/result.ts';
import { SortedMap } from './sorted-map.ts';
import type { State, Work } from './state.ts';

/** How attempts at a proof end: its prover died, refused it (ports/prover.ts), stood still, or made one that does not verify. */
export const CRASHED = 'prover-crashed';
export const REFUSED = 'prover-failed';
export const HUNG = 'prover-hung';
export const WRONG = 'own-proof-does-not-verify';

export interface Job {
	readonly work: WorkId;
	readonly term: number;
	readonly backup: boolean;
	readonly replaces: NodeId | null;
	readonly startedAt: number;
	phase: Lease['phase'];
	permille: number;
	/** Gather: sectors in the spool, streams in progress by peer, and how often a holder was asked for a sector. */
	good: Bitfield;
	readonly shares: SortedMap<NodeId, Share>;
	readonly asked: SortedMap<NodeId, Asked>;
	/** The miner's storage nodes according to the DHT. Null until a lookup is needed. */
	providers: readonly NodeId[] | 'pending' | null;
	skipped: Bitfield;
	/** Gather time, then proving: what estimates are learned from. */
	gatheredAt: number | null;
	slot: string | null;
	proveAt: number | null;
	progressAt: number;
	/** The library is or was at it, and our own prover may have made the proofs before. */
	anew: boolean;
	/** What its proof took is a measure for the next ones. */
	timed: boolean;
	result: Result | null;
	hash: Hex32 | null;
	/** When an unavailable verifier is asked again; null while it has the proof. */
	verifyAt: number | null;
}

export interface Share {
	/** Still owed. */
	owed: Bitfield;
	/** When the first of them were asked for. */
	askedAt: number;
	/** When the last sector came, and whether any did. */
	movedAt: number;
	moved: boolean;
	/** Sectors that came since it was asked. */
	brought: number;
	/** The peer was asked only to avoid a skip. Its holdings do not list the sectors. */
	readonly broadcast: boolean;
}

export interface Asked {
	/** Sectors asked in vain once, and twice. */
	once: Bitfield;
	twice: Bitfield;
	/** Not before this time is it asked again. */
	retryAt: number;
	/** The last vain answer was a stream that broke, which says nothing about the sectors. */
	broken: boolean;
}

/** It takes no slot yet. */
export function isAhead({ phase }: Job): boolean {
	return phase === 'gather' || phase === 'ready';
}

export function createJob(state: State, work: Work, term: number, backup: boolean, replaces: NodeId | null): void {
	state.jobs.set(work.item.id, {
		work: work.item.id,
		term,
		backup,
		replaces,
		startedAt: state.now,
		phase: 'gather',
		permille: 0,
		good: Bitfield.empty,
		shares: new SortedMap(),
		asked: new SortedMap(),
		providers: null,
		skipped: Bitfield.empty,
		gatheredAt: null,
		slot: null,
		proveAt: null,
		anew: false,
		timed: true,
		progressAt: state.now,
		result: null,
		hash: null,
		verifyAt: null,
	});
	state.dirty = true;
}
