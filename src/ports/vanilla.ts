import type { SectorFailure, VanillaRequest } from '../codec/mesh/vanilla.ts';
import type { Bitfield } from '../domain/bitfield.ts';
import type { ActorId, SectorNumber } from '../domain/ids.ts';

export interface ReadFailure {
	readonly failure: SectorFailure;
	readonly detail: string;
	/** A file of the sector that is still being copied. */
	readonly arriving?: string;
}

export type VanillaResult =
	| { readonly sector: SectorNumber; readonly proof: Uint8Array }
	| ({ readonly sector: SectorNumber } & ReadFailure);

export interface StorageProblem {
	readonly path: string;
	/** `slow` or `unavailable`. An unknown kind counts as `unavailable`. */
	readonly kind: string;
	readonly reason: string;
	/** `listing`: a listing outlasts the scan. */
	readonly cause?: 'denied' | 'listing';
}

/** What the worker measured in its recent reads from one storage path. */
export interface PathSpeed {
	/** The latency of one read. */
	readonly readMs: number;
	/** The WindowPoSt sectors per second that the path sustains. */
	readonly sectorsPerSecond: number;
}

export interface Holdings {
	/** The sectors, split by number range so that callers can work in short steps. A higher key has higher sectors. */
	readonly pages: ReadonlyMap<number, Bitfield>;
	/** A storage path with a problem keeps its last known sectors. */
	readonly problems: readonly StorageProblem[];
	/** The storage paths with their sectorstore.json ids, if the source reports them. `speed` needs an earlier read. */
	readonly paths?: readonly { readonly path: string; readonly id: string | null; readonly speed?: PathSpeed }[];
	/** By page, three values per run: first offset, last offset, position in `paths`. The runs of copies overlap. */
	readonly copies?: ReadonlyMap<number, Uint16Array>;
}

/** The sealed sectors of this machine. */
export interface VanillaSource {
	/** Generates one vanilla proof or failure per sector, at the consumer's pace. Rejects with `vanilla-unavailable`. */
	generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult>;
	/** The miner's sectors whose files are present. Calls for one miner must not overlap. */
	holdings(miner: ActorId): Promise<Holdings>;
	/** The index of the storage path in which `holdings` last found the sector. */
	folderOf(miner: ActorId, sector: SectorNumber): number | undefined;
	/** Like `folderOf`, but a path keeps its number when the paths change. Otherwise it could inherit hung reads. */
	queueOf?(miner: ActorId, sector: SectorNumber): number | undefined;
	close(): Promise<void>;
}

/** A file of fixed slots, one for each sector of the manifest, that holds only checked vanilla proofs. */
export interface Spool {
	readonly path: string;
	/** Returns the sector's position in the manifest, or -1 if it is absent. */
	slotOf(sector: SectorNumber): number;
}

export type CheckVerdict =
	| { readonly ok: true }
	| { readonly ok: false; readonly code: string; readonly detail: string };

export interface SpoolSession {
	readonly spool: Spool;
	/** Sectors whose checked proofs were already in the spool file. */
	readonly resumed: readonly SectorNumber[];
	/** Checks one vanilla proof in full (structure, challenges, Merkle path) and writes it to its slot if it is good. */
	check(sector: SectorNumber, proof: Uint8Array): Promise<CheckVerdict>;
	/** Waits for pending checks and keeps the file. */
	finish(): Promise<void>;
	/** Removes the file. Idempotent. */
	drop(): Promise<void>;
}

/**
 * Checks vanilla proofs into a spool, resuming an existing file at `path`. Rejects with `check-unavailable`, `spool-io`
 * (such as a full disk) or `check-refused` (an invalid request; meta.code is the worker's error code).
 */
export interface VanillaChecker {
	/** Creates a missing folder, unless `createsFolder` is false. */
	begin(request: VanillaRequest, path: string, createsFolder?: boolean): Promise<SpoolSession>;
	close(): Promise<void>;
}
