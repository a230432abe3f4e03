/**
 * The ports for vanilla proofs, which are the Merkle paths from which a SNARK is computed. A storage node reads them
 * from a `VanillaSource`. A prover checks each one with a `VanillaChecker`, and keeps it in a `Spool`.
 */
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
	{ readonly sector: SectorNumber; readonly proof: Uint8Array } | ({ readonly sector: SectorNumber } & ReadFailure);

export interface StorageProblem {
	readonly path: string;
	/** `slow` or `unavailable`. An unknown kind counts as `unavailable`. */
	readonly kind: string;
	readonly reason: string;
	/** Set if the source knows the fix. `reason` then ends with it too, for the reports that show nothing else. */
	readonly advice?: string | undefined;
	/** `denied`: the node has no permission. `listing`: a directory takes longer to list than a scan may take. */
	readonly cause?: 'denied' | 'listing';
	/** The operator has removed the path from its list. The node keeps it until a reload, or until its worker is replaced. */
	readonly removal?: 'needs-reload' | 'under-way';
}

/** What the worker measured in its recent reads from one storage path. */
export interface PathSpeed {
	/** The latency of one read. */
	readonly readMs: number;
	/** The WindowPoSt sectors per second that the path sustains. */
	readonly sectorsPerSecond: number;
}

export interface Holdings {
	/** The sectors, by page. Page n covers 65,536 sector numbers from n * 65,536, so callers can work in short steps. */
	readonly pages: ReadonlyMap<number, Bitfield>;
	/** A storage path with a problem keeps its last known sectors. */
	readonly problems: readonly StorageProblem[];
	/** The storage paths with their sectorstore.json ids, if the source reports them. `speed` needs an earlier read. */
	readonly paths?: readonly { readonly path: string; readonly id: string | null; readonly speed?: PathSpeed }[];
	/**
	 * Which storage path has which sectors, by page. Each run of consecutive sectors takes three values: its first and
	 * last offset in the page, and a position in `paths`. A sector with several copies is in several runs.
	 */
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
	/**
	 * The number of the read queue for the sector's storage path. Unlike its index, a path keeps this number when the
	 * list of paths changes. Otherwise a healthy path could get the queue of another one, whose reads hang.
	 */
	queueOf?(miner: ActorId, sector: SectorNumber): number | undefined;
	close(): Promise<void>;
}

/** A file of checked vanilla proofs. It has one fixed place, called a slot, for each sector of the manifest. */
export interface Spool {
	readonly path: string;
	/** Returns the sector's position in the manifest, or -1 if it is absent. */
	slotOf(sector: SectorNumber): number;
}

export type CheckVerdict =
	{ readonly ok: true } | { readonly ok: false; readonly code: string; readonly detail: string };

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
