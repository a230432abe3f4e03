import type { Result } from '../../codec/mesh/result.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { Epoch, Hex32, NodeId, SectorNumber, WorkId } from '../../domain/ids.ts';
import type { DeadlinesState, Partition } from '../deadlines/index.ts';
import type { ExtensionsState } from '../extensions/index.ts';
import type { MembershipState } from '../membership/index.ts';
import { del, keys, type Runtime, SortedMap, type StatementOf } from '../runtime/index.ts';
import type { SectorsState } from '../sectors/index.ts';

export interface BestResult {
	readonly statement: StatementOf<'res'>;
	readonly result: Result;
	readonly hash: Hex32;
	/**
	 * When a result with this few skips was first stored. Another proof with as many skips does not reset it, because
	 * anyone can rerandomize a valid proof.
	 */
	readonly storedEpoch: Epoch;
}

/** A result that is not verified yet. */
export interface Candidate {
	readonly statement: StatementOf<'res'>;
	readonly result: Result;
	/** It was restored from this node's store. */
	readonly stored: boolean;
	verifying: boolean;
	retryAt: number;
}

/** The results known for one partition. */
export interface Results {
	best: BestResult | null;
	/** By result hash. */
	readonly candidates: SortedMap<Hex32, Candidate>;
	/** Hashes of invalid results, newest first. */
	invalid: readonly Hex32[];
	/** When a peer first advertised a result that this node lacks. */
	advertisedAt: number | null;
	/** How often this node has republished its own result. */
	offers: number;
	offeredAt: number;
	acknowledged: boolean;
	/** Some prover is computing a better proof. */
	improving: boolean;
}

export interface KnownObjection {
	readonly sector: SectorNumber;
	readonly holder: NodeId;
	/** The first member that objected. */
	readonly by: NodeId;
	/** This node failed to fetch the sector and its holders refused it, so the objection no longer counts. */
	spent: boolean;
}

export interface ProofsState {
	readonly results: SortedMap<WorkId, Results>;
	/** The partitions that have had candidates since the rules last ran. */
	readonly unverified: SortedMap<WorkId, true>;
	/** By partition, then by `sector/holder`. */
	readonly objections: SortedMap<WorkId, SortedMap<string, KnownObjection>>;
	/** The list in the last `prefetch` effect. */
	prefetching: readonly { readonly work: WorkId; readonly sectors: Bitfield }[];
}

/** Everything that this module can see. It changes a lower module's state only through that module's functions. */
export type ProofsContext = Runtime &
	Pick<MembershipState, 'identity' | 'roster' | 'peers'> &
	Pick<ExtensionsState, 'extensions'> &
	Pick<DeadlinesState, 'partitions' | 'manifests' | 'watchedMiners'> &
	Pick<SectorsState, 'holdings' | 'localReads' | 'refusals'> &
	ProofsState;

/** The part of the context that one function needs. */
export type Uses<K extends keyof ProofsContext> = Runtime & Pick<ProofsContext, K>;

export function createProofsState(): ProofsState {
	return { results: new SortedMap(), unverified: new SortedMap(), objections: new SortedMap(), prefetching: [] };
}

export function resultsOf(state: Uses<'results'>, { item }: Partition): Results {
	return state.results.obtain(item.id, createResults);
}

function createResults(): Results {
	return {
		best: null,
		candidates: new SortedMap(),
		invalid: [],
		advertisedAt: null,
		offers: 0,
		offeredAt: Number.MIN_SAFE_INTEGER,
		acknowledged: false,
		improving: false,
	};
}

/** The best verified result for the partition. */
export function bestResult(state: Uses<'results'>, { item }: Partition): BestResult | null {
	return state.results.get(item.id)?.best ?? null;
}

export function objectionsOf(state: Uses<'objections'>, { item }: Partition): readonly KnownObjection[] {
	return state.objections.get(item.id)?.values() ?? [];
}

/** Deletes this module's data about a retired partition. */
export function forgetProofs(state: Uses<'results' | 'objections'>, id: WorkId): void {
	del(state, keys.result(id));
	const objections = state.objections.get(id)?.values() ?? [];
	if (objections.some(({ spent }) => spent)) del(state, keys.objections(id));
	state.results.delete(id);
	state.objections.delete(id);
}
