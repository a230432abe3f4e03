/**
 * Finds sectors that a prover can fetch from each storage node in the rehearsal. Checking a vanilla proof needs the
 * sector's commitment, and looking that up in every round would load the full node. So a small pool is kept for each
 * storage node and miner. Without an answer from a chain node, it comes from a recent job or from the storage node.
 *
 * Invariant: a cached pool is used for at most `limits.rehearsalPoolEpochs`, and without the sectors that the node has
 * stopped listing.
 *
 * Example: the first call for node s and f01000 draws 16 of its sectors that are live and not faulty. Two of them then
 * move to another node, so later calls return 14. After 240 epochs, or after `forget`, a new pool is drawn.
 */
import type { CommittedSector } from '../../../../codec/mesh/manifest.ts';
import type { VanillaRequest } from '../../../../codec/mesh/vanilla.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { expected, PosterError } from '../../../../domain/errors.ts';
import { type ActorId, deadlineIndex, hex32, type NodeId, sectorNumber } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Random } from '../../../../ports/random.ts';
import type { ManifestStore } from '../../../proving/chain/manifest-store.ts';
import { COMMITMENTS, PARTITIONS } from '../sectors/wire.ts';
import { proofTypeOfMiner, type StepParts } from './parts.ts';
import { randomSectors, STORED_SECTORS } from './stored-sectors.ts';

/** Its sectors are ascending. */
export type SectorPool = Pick<VanillaRequest, 'proofType' | 'sectors'>;

export interface PoolParts extends StepParts {
	readonly manifestStore: Pick<ManifestStore, 'get'>;
}

interface Cached<T> {
	readonly value: T;
	readonly atMs: number;
}

export class SectorPools {
	readonly #parts: PoolParts;
	/**
	 * The pools by `miner/storage node`. `hasChain` says whether a chain node had reported the miner when the pool was
	 * drawn. If that changes, the pool is drawn again.
	 */
	readonly #pools = new Map<string, Cached<SectorPool> & { readonly hasChain: boolean }>();
	/**
	 * Each partition's live sectors that are not faulty, by `miner/deadline`. The promise is cached, so that the steps
	 * of all storage nodes share one query. It expires like a pool, and is removed if the query fails.
	 */
	readonly #partitions = new Map<string, Cached<Promise<readonly Bitfield[]>>>();

	constructor(parts: PoolParts) {
		this.#parts = parts;
	}

	/** Undefined if no sector of the storage node is known. */
	async of(peer: NodeId, miner: ActorId, signal: AbortSignal): Promise<SectorPool | undefined> {
		const key = `${miner}/${peer}`;
		const hasChain = proofTypeOfMiner(this.#parts, miner) !== undefined;
		this.#expire(this.#pools);
		const cached = this.#pools.get(key);
		const kept = cached?.hasChain === hasChain ? this.stillHeld(peer, miner, cached.value) : undefined;
		if (kept !== undefined) return kept;
		const drawn = await this.#draw(peer, miner, hasChain, signal).catch(expected);
		if (drawn === undefined || drawn instanceof PosterError) return undefined;
		this.#pools.set(key, { value: drawn, atMs: this.#parts.clock.now(), hasChain });
		return drawn;
	}

	/** Call when a sector failed, because it may have been terminated or updated since it was drawn. */
	forget(peer: NodeId, miner: ActorId): void {
		this.#pools.delete(`${miner}/${peer}`);
	}

	/** Leaves out the sectors that the storage node no longer lists. Undefined if none is left. */
	stillHeld<T extends SectorPool>(peer: NodeId, miner: ActorId, pool: T): T | undefined {
		const held = this.#held(peer, miner, numbersOf(pool.sectors));
		return held.size === 0 ? undefined : { ...pool, sectors: pool.sectors.filter(({ number }) => held.has(number)) };
	}

	async #draw(peer: NodeId, miner: ActorId, hasChain: boolean, signal: AbortSignal): Promise<SectorPool | undefined> {
		if (hasChain) {
			const pool = await this.#fromChain(peer, miner, signal).catch(expected);
			if (!(pool instanceof PosterError)) return pool;
		}
		return (await this.#fromJobs(peer, miner)) ?? this.#fromStorage(peer, miner, signal);
	}

	async #fromChain(peer: NodeId, miner: ActorId, signal: AbortSignal): Promise<SectorPool | undefined> {
		const { health } = this.#parts;
		const summary = health.summaries().find(({ minerId }) => minerId === miner);
		const dueDeadlines = summary?.deadlines.filter(({ duePartitions }) => duePartitions > 0) ?? [];
		for (const { index } of rotated(this.#parts.random, dueDeadlines)) {
			signal.throwIfAborted();
			for (const partition of rotated(this.#parts.random, await this.#partitionsOf(miner, index, signal))) {
				const sectors = this.#pickHeld(peer, miner, partition);
				if (sectors.size === 0) continue;
				const found = await health.ask(COMMITMENTS, { miner, sectors }, { signal });
				const committed = found.sectors.map(({ number, commR }) => ({ number, commR }));
				if (committed.length > 0) return { proofType: found.proofType, sectors: committed };
			}
		}
		return undefined;
	}

	#partitionsOf(miner: ActorId, deadline: number, signal: AbortSignal): Promise<readonly Bitfield[]> {
		const key = `${miner}/${deadline}`;
		this.#expire(this.#partitions);
		const cached = this.#partitions.get(key);
		if (cached !== undefined) return cached.value;
		const value = this.#parts.health
			.ask(PARTITIONS, { miner, deadline: deadlineIndex(deadline) }, { signal })
			.then((partitions) => partitions.map(({ live, faulty }) => live.subtract(faulty)));
		this.#partitions.set(key, { value, atMs: this.#parts.clock.now() });
		value.catch(() => this.#partitions.delete(key));
		return value;
	}

	/**
	 * Draws from the sector lists of the miner's recent jobs, such as those that the miner software has requested.
	 */
	async #fromJobs(peer: NodeId, miner: ActorId): Promise<SectorPool | undefined> {
		const { core, manifestStore } = this.#parts;
		const jobs = core.partitions().filter(({ item }) => item.miner === miner);
		for (const { item } of rotated(this.#parts.random, jobs)) {
			const manifest = (await manifestStore.get(item.sectorRoot)) ?? [];
			const chosen = this.#pickHeld(peer, miner, numbersOf(manifest));
			if (chosen.size > 0)
				return { proofType: item.proofType, sectors: manifest.filter(({ number }) => chosen.has(number)) };
		}
		return undefined;
	}

	async #fromStorage(peer: NodeId, miner: ActorId, signal: AbortSignal): Promise<SectorPool | undefined> {
		const { queries, proofTypes } = this.#parts;
		const found = await queries.ask(peer, STORED_SECTORS, { miner, proofTypes }, { signal });
		if (found === null) return undefined;
		const sectors = found.sectors.map(({ number, commR }) => ({ number: sectorNumber(number), commR: hex32(commR) }));
		return { proofType: found.proofType, sectors };
	}

	/** Picks enough random sectors for a pool, among the candidates that the storage node lists. */
	#pickHeld(peer: NodeId, miner: ActorId, candidates: Bitfield): Bitfield {
		return randomSectors(this.#parts.random, this.#held(peer, miner, candidates), limits.rehearsalPoolSectors);
	}

	#held(peer: NodeId, miner: ActorId, sectors: Bitfield): Bitfield {
		return this.#parts.core.holdingsOf(peer, miner)?.intersect(sectors) ?? Bitfield.empty;
	}

	#expire(entries: Map<string, Cached<unknown>>): void {
		const { clock, core } = this.#parts;
		const oldestMs = clock.now() - limits.rehearsalPoolEpochs * core.longEpochMs();
		for (const [key, { atMs }] of entries) if (atMs < oldestMs) entries.delete(key);
	}
}

export function numbersOf(sectors: readonly CommittedSector[]): Bitfield {
	return Bitfield.of(sectors.map(({ number }) => number));
}

/** All items, starting at a random one. */
function rotated<T>(random: Random, items: readonly T[]): readonly T[] {
	const first = random.below(Math.max(1, items.length));
	return [...items.slice(first), ...items.slice(0, first)];
}
