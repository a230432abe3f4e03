/**
 * Reads which sectors each partition of a deadline must prove. Each sector list is read once and stored as a manifest.
 * A changed sector set gets a new manifest.
 */

import type { Manifest } from '../../../codec/mesh/manifest.ts';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import { type PartitionState, type SectorOnChain, sectorsToProve, type TipSetKey } from '../../../domain/chain.ts';
import { type PartitionShape, shapeOf, storedRuns } from '../../../domain/gas.ts';
import {
	type ActorId,
	type DeadlineIndex,
	epoch,
	type Hex32,
	type PartitionIndex,
	partitionIndex,
} from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { DuePartition, WorkItem } from '../../../domain/work.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { ManifestStore } from './manifest-store.ts';

/** Partitions whose sectors are loaded in one batch. */
export const CHAIN_PARTITIONS_PER_CALL = 8;

export interface DueQuery {
	readonly miner: ActorId;
	readonly deadline: DeadlineIndex;
	/** The deadline's open epoch, which separates proving periods in the cache. It is -1 for a dry run. */
	readonly openEpoch: number;
	/** Posted partitions keep their earlier sector set. A skip marks sectors faulty, and that must not change the job. */
	readonly posted: Bitfield;
	readonly at: TipSetKey;
	/** Defaults to `sectorsToProve`. */
	readonly select?: (state: PartitionState) => Bitfield;
}

/** A partition whose manifest has been stored. `due` announces its job, and `shape` predicts the gas of its proof. */
interface Known {
	readonly recovering: Bitfield;
	readonly toProve: Bitfield;
	readonly due: DuePartition;
	readonly newSectors: Bitfield;
	readonly shape: PartitionShape;
}

/** A partition as the chain state shows it, before the commitments of its sectors have been read. */
interface Wanted {
	readonly key: string;
	readonly index: PartitionIndex;
	/** `size` and `runs` become the fields of its `PartitionShape`. */
	readonly size: number;
	readonly runs: number;
	readonly recovering: Bitfield;
	readonly toProve: Bitfield;
}

export class DuePartitions {
	readonly #chain: Chain;
	readonly #book: ManifestStore;
	readonly #held: (root: Hex32, sectors: Bitfield) => void;
	/** By `miner/openEpoch/deadline/partition`. */
	readonly #known = new Map<string, Known>();

	/** `held` is called once a manifest is on disk, before any job refers to it. */
	constructor(chain: Chain, book: ManifestStore, held: (root: Hex32, sectors: Bitfield) => void) {
		this.#chain = chain;
		this.#book = book;
		this.#held = held;
	}

	/** Returns the partitions that have sectors to prove, in ascending order. */
	async read(query: DueQuery): Promise<readonly DuePartition[]> {
		const { posted, openEpoch, at } = query;
		const wanted = await this.#wanted(query, at);
		// Use a local copy, because a concurrent call may evict cache entries.
		const found = new Map<string, Known>();
		for (const { key } of wanted) {
			const known = this.#known.get(key);
			if (known !== undefined) found.set(key, known);
		}
		const unseen = Bitfield.of(
			wanted.filter(({ key, index }) => posted.has(index) && !found.has(key)).map(({ index }) => index),
		);
		if (unseen.size > 0) {
			// These partitions were posted before this process saw them. Read their state from before the deadline opened,
			// when their skipped sectors were not yet faulty.
			const { key: before } = await this.#chain.tipSetByHeight(epoch(openEpoch - 1), at);
			const then = await this.#wanted(query, before);
			await this.#load(
				query,
				then.filter(({ index }) => unseen.has(index)),
				before,
				found,
			);
		}
		const changed = wanted.filter(
			({ key, index, toProve }) => !posted.has(index) && found.get(key)?.toProve.equals(toProve) !== true,
		);
		await this.#load(query, changed, at, found);
		return wanted.flatMap(({ key, index, toProve }) =>
			posted.has(index) || toProve.size > 0 ? (found.get(key)?.due ?? []) : [],
		);
	}

	/** True if the partition was read and had no recovering sectors. The chain accepts its proof without verifying it. */
	isOptimistic({ miner, open, deadline, partition }: WorkItem): boolean {
		return this.#known.get(`${miner}/${open}/${deadline}/${partition}`)?.recovering.size === 0;
	}

	/** The recovering sectors, the new sectors and the shapes of the partitions that `read` returned for the deadline. */
	sectorSets(
		{ miner, deadline, openEpoch }: DueQuery,
		due: readonly DuePartition[],
	): Pick<Known, 'recovering' | 'newSectors'> & { readonly shapes: readonly PartitionShape[] } {
		const known = due.flatMap(
			({ partition }) => this.#known.get(`${miner}/${openEpoch}/${deadline}/${partition}`) ?? [],
		);
		return {
			recovering: unionOf(known.map(({ recovering }) => recovering)),
			newSectors: unionOf(known.map(({ newSectors }) => newSectors)),
			shapes: known.map(({ shape }) => shape),
		};
	}

	/** Evicts the miner's deadlines that opened before `openEpoch`. */
	forget(miner: ActorId, openEpoch: number): void {
		for (const key of this.#known.keys()) {
			const [knownMiner, knownOpen] = key.split('/').map(Number);
			if (knownMiner === miner && (knownOpen as number) < openEpoch) this.#known.delete(key);
		}
	}

	/** Records that a manifest was deleted, so the next read stores it again if it is still due. */
	lost(root: Hex32): void {
		for (const [key, { due }] of this.#known) if (due.sectorRoot === root) this.#known.delete(key);
	}

	async #wanted(
		{ miner, deadline, openEpoch, select = sectorsToProve }: DueQuery,
		at: TipSetKey,
	): Promise<readonly Wanted[]> {
		const partitions = await this.#chain.partitions(miner, deadline, at);
		return partitions.map((state, index) => ({
			key: `${miner}/${openEpoch}/${deadline}/${index}`,
			index: partitionIndex(index),
			size: state.all.size,
			runs: storedRuns(partitions, index),
			recovering: state.recovering,
			toProve: select(state),
		}));
	}

	/** Adds the partitions to `found`. It loads them in batches, because a deadline can have thousands. */
	async #load(
		{ miner, openEpoch }: DueQuery,
		wanted: readonly Wanted[],
		at: TipSetKey,
		found: Map<string, Known>,
	): Promise<void> {
		const partitions = wanted.filter(({ toProve }) => toProve.size > 0);
		for (let from = 0; from < partitions.length; from += CHAIN_PARTITIONS_PER_CALL) {
			const some = partitions.slice(from, from + CHAIN_PARTITIONS_PER_CALL);
			const union = some.reduce((all, { toProve }) => all.union(toProve), Bitfield.empty);
			const sectors = await this.#chain.sectors(miner, union, at);
			for (const { key, index, size, runs, toProve, recovering } of some) {
				const own = sectors.filter(({ number }) => toProve.has(number));
				const manifest = manifestOf(own);
				const root = await this.#book.put(manifest);
				this.#held(root, toProve);
				const known = {
					toProve,
					recovering,
					due: { partition: index, sectorCount: manifest.length, sectorRoot: root },
					newSectors: newSectorsOf(own, openEpoch),
					shape: { ...shapeOf(size, own, recovering), runs },
				};
				this.#known.set(key, known);
				found.set(key, known);
			}
		}
	}
}

/** The sectors whose replica has not been proven before. These include the actor's unproven sectors. */
function newSectorsOf(sectors: readonly SectorOnChain[], openEpoch: number): Bitfield {
	const since = Math.max(0, openEpoch - limits.newSectorEpochs);
	return Bitfield.of(sectors.filter(({ replicaEpoch }) => replicaEpoch > since).map(({ number }) => number));
}

function manifestOf(sectors: readonly SectorOnChain[]): Manifest {
	return sectors.map(({ number, commR, updated }) => ({ number, commR, updated })).sort((a, b) => a.number - b.number);
}
