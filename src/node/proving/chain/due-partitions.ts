/**
 * Reads which sectors each partition of a deadline must prove. The follower asks at every head, but reading the
 * commitments of thousands of sectors is slow. So they are read once and stored as a manifest, which is the partition's
 * list of sector numbers and commitments. Later heads only compare the sector numbers.
 *
 * Example: a sector of partition 1 is terminated after the challenge. The next `read` stores a new manifest for
 * partition 1, and takes the other partitions from the cache.
 */

import type { Manifest } from '../../../codec/mesh/manifest.ts';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import {
	type PartitionState,
	type SectorOnChain,
	sectorsToProve,
	type TipSet,
	type TipSetKey,
} from '../../../domain/chain/chain.ts';
import { type PartitionShape, shapeOf, storedRuns } from '../../../domain/chain/gas.ts';
import { chunksOf } from '../../../domain/collections/chunks.ts';
import { expected } from '../../../domain/errors.ts';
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
interface LoadedPartition {
	readonly recovering: Bitfield;
	readonly toProve: Bitfield;
	readonly due: DuePartition;
	readonly newSectors: Bitfield;
	readonly shape: PartitionShape;
}

/** A partition as the chain state shows it, before the commitments of its sectors have been read. */
interface ListedPartition {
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
	readonly #manifests: ManifestStore;
	readonly #onStored: (root: Hex32, sectors: Bitfield) => void;
	/** By `miner/openEpoch/deadline/partition`. */
	readonly #cache = new Map<string, LoadedPartition>();

	/** `onStored` is called once a manifest is on disk, before any job refers to it. */
	constructor(chain: Chain, manifests: ManifestStore, onStored: (root: Hex32, sectors: Bitfield) => void) {
		this.#chain = chain;
		this.#manifests = manifests;
		this.#onStored = onStored;
	}

	/** Returns the partitions that have sectors to prove, in ascending order. */
	async read(query: DueQuery): Promise<readonly DuePartition[]> {
		const { posted, openEpoch, at } = query;
		const listed = await this.#list(query, at);
		// Use a local copy, because a concurrent call may evict cache entries.
		const found = new Map<string, LoadedPartition>();
		for (const { key } of listed) {
			const loaded = this.#cache.get(key);
			if (loaded !== undefined) found.set(key, loaded);
		}
		const postedEarlier = listed.filter(({ key, index }) => posted.has(index) && !found.has(key));
		const unseen = Bitfield.of(postedEarlier.map(({ index }) => index));
		if (unseen.size > 0) {
			// These partitions were posted before this process saw them. Read their state from before the deadline opened,
			// when their skipped sectors were not yet faulty.
			const loadPosted = async ({ key: before }: TipSet): Promise<void> => {
				const beforeOpen = (await this.#list(query, before)).filter(({ index }) => unseen.has(index));
				await this.#load(query, beforeOpen, before, found);
			};
			// They need no proof, so a failure must not hold up the other partitions.
			await this.#chain
				.tipSetByHeight(epoch(openEpoch - 1), at)
				.then(loadPosted)
				.catch(expected);
		}
		const changed = listed.filter(
			({ key, index, toProve }) => !posted.has(index) && found.get(key)?.toProve.equals(toProve) !== true,
		);
		await this.#load(query, changed, at, found);
		const withJob = listed.filter(({ index, toProve }) => posted.has(index) || toProve.size > 0);
		return withJob.flatMap(({ key }) => found.get(key)?.due ?? []);
	}

	/** True if the partition was read and had no recovering sectors. The chain accepts its proof without verifying it. */
	isOptimistic({ miner, open, deadline, partition }: WorkItem): boolean {
		return this.#cache.get(`${miner}/${open}/${deadline}/${partition}`)?.recovering.size === 0;
	}

	/** The recovering sectors, the new sectors and the shapes of the partitions that `read` returned for the deadline. */
	sectorSets(
		{ miner, deadline, openEpoch }: DueQuery,
		due: readonly DuePartition[],
	): Pick<LoadedPartition, 'recovering' | 'newSectors'> & { readonly shapes: readonly PartitionShape[] } {
		const loaded = due.flatMap(
			({ partition }) => this.#cache.get(`${miner}/${openEpoch}/${deadline}/${partition}`) ?? [],
		);
		return {
			recovering: unionOf(loaded.map(({ recovering }) => recovering)),
			newSectors: unionOf(loaded.map(({ newSectors }) => newSectors)),
			shapes: loaded.map(({ shape }) => shape),
		};
	}

	/** Evicts the miner's deadlines that opened before `openEpoch`. */
	forget(miner: ActorId, openEpoch: number): void {
		for (const key of this.#cache.keys()) {
			const [cachedMiner, cachedOpen] = key.split('/').map(Number);
			if (cachedMiner === miner && (cachedOpen as number) < openEpoch) this.#cache.delete(key);
		}
	}

	/** Records that a manifest was deleted, so the next read stores it again if it is still due. */
	lost(root: Hex32): void {
		for (const [key, { due }] of this.#cache) if (due.sectorRoot === root) this.#cache.delete(key);
	}

	async #list(
		{ miner, deadline, openEpoch, select = sectorsToProve }: DueQuery,
		at: TipSetKey,
	): Promise<readonly ListedPartition[]> {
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
		listed: readonly ListedPartition[],
		at: TipSetKey,
		found: Map<string, LoadedPartition>,
	): Promise<void> {
		const partitions = listed.filter(({ toProve }) => toProve.size > 0);
		for (const batch of chunksOf(partitions, CHAIN_PARTITIONS_PER_CALL)) {
			const union = batch.reduce((all, { toProve }) => all.union(toProve), Bitfield.empty);
			const sectors = await this.#chain.sectors(miner, union, at);
			for (const { key, index, size, runs, toProve, recovering } of batch) {
				const partitionSectors = sectors.filter(({ number }) => toProve.has(number));
				const manifest = manifestOf(partitionSectors);
				const root = await this.#manifests.put(manifest);
				this.#onStored(root, toProve);
				const loaded = {
					toProve,
					recovering,
					due: { partition: index, sectorCount: manifest.length, sectorRoot: root },
					newSectors: newSectorsOf(partitionSectors, openEpoch),
					shape: { ...shapeOf(size, partitionSectors, recovering), runs },
				};
				this.#cache.set(key, loaded);
				found.set(key, loaded);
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
