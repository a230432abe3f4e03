/**
 * Compares the sector index of a lotus-miner with the stores that the mesh reads. Lotus looks for a sector only where
 * its index says, so it skips one that was moved by hand, although the file is healthy.
 *
 * Invariant: a sector counts as moved only after two readings in a row. When Lotus moves a sector itself, its index
 * changes before the mesh's scan sees that.
 *
 * Example: the operator moves sector 17 from store A to store B. The first reading finds it indexed only in A. So
 * does the second, two epochs later. `found` then has sector 17 as `unindexed`, and B as `undeclared`.
 */

import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import { sectorsToProve } from '../../../domain/chain/chain.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { RpcClient } from '../../../miner-protocols/rpc-client.ts';
import { isOnlyForSealing, RemoteIndex } from '../../../miner-protocols/storage/remote-index.ts';
import type { Clock } from '../../../ports/clock.ts';
import { ownTurn } from '../../base/runtime/own-turn.ts';
import type { MeshPath, ProgramSetup, SetupPorts } from '../common/setup.ts';

/** A member's holdings can only be read by range. */
const ALL_SECTORS = Bitfield.ofBounds([0, Number.MAX_SAFE_INTEGER]);
/** The pause between two readings while the index is wrong. It lets the mesh's scan catch up with a move of Lotus's own. */
const RECHECK_EPOCHS = 2;

/** By store id. */
type Stores = ReadonlyMap<string, Bitfield>;

export class LotusIndex {
	/** The sectors that lotus-miner would not find, and the stores that have them. Each reading replaces it. */
	found: Pick<ProgramSetup, 'unindexed' | 'undeclared'> = { unindexed: Bitfield.empty };
	/** The ids of the stores that lotus-miner reads itself. Undefined until they are known. */
	localStores: readonly string[] | undefined;
	/**
	 * True if the last reading found due sectors only on workers' stores. Lotus's own prover would skip those, because it
	 * reads only local stores (storage/sealer/manager.go:103).
	 */
	hasRemoteSectors = false;
	/** The sectors in no local store, as many as fit in the setup beside `found`. Valid only with `hasRemoteSectors`. */
	remoteSectors = Bitfield.empty;
	/** The ids of all stores in the index, at the last reading. */
	storeIds: readonly string[] | undefined;
	readonly #ports: SetupPorts;
	readonly #rpc: RpcClient;
	/** Our copy of the index from the last reading, without the stores that no member can read. */
	#indexed: Stores = new Map();
	/** The sectors that the last reading found indexed in a wrong or lost store. The next reading must confirm them. */
	#misplaced = Bitfield.empty;
	/** The mesh's stores and their sector counts at the last comparison. A change may mean that sectors have moved. */
	#lastCounts = '';
	/** When that comparison began. */
	#comparedAtMs = -Infinity;

	constructor(ports: SetupPorts, rpc: RpcClient) {
		this.#ports = ports;
		this.#rpc = rpc;
	}

	/**
	 * The ids of the stores that no member can read. The index still lists their sectors, but those copies are useless.
	 */
	lostStores(miner: ActorId): readonly string[] {
		const paths = this.#paths(miner);
		const readable = new Set(paths.flatMap(({ id, problem }) => (problem === null ? id : [])));
		return [...new Set(paths.flatMap(({ id }) => (id === null || readable.has(id) ? [] : id)))].sort();
	}

	/**
	 * The index is large. So unless `isScheduled` asks for a routine reading, it is read only if our copy is wrong about a
	 * sector that must be proven.
	 */
	async update(miner: ActorId, isScheduled: boolean, signal: AbortSignal): Promise<void> {
		const { core, clock, health } = this.#ports;
		if (!isScheduled && clock.now() - this.#comparedAtMs < RECHECK_EPOCHS * core.longEpochMs()) return;
		const counts = this.#paths(miner)
			.map(({ id, sectors }) => `${id}:${sectors}`)
			.join();
		const mustRead = isScheduled || this.#needsRecheck(miner);
		if (!mustRead && counts === this.#lastCounts) return;
		this.#lastCounts = counts;
		this.#comparedAtMs = clock.now();
		await ownTurn(clock);
		const onDisk = await health.stores(miner, signal);
		if (!mustRead) {
			// Only the counts have changed, as they do after each new sector. Our copy of the index may still be right.
			const moved = await misplacedIn(clock, this.#indexed, onDisk);
			if (this.#mustProveAny(miner, moved) === false) return;
		}

		// The holdings are taken before the index, so that a sector that is sealed in between does not look unindexed.
		let held = Bitfield.empty;
		for (const { id } of core.members('storage', miner).filter(({ isUp }) => isUp)) {
			await ownTurn(clock);
			held = held.union(core.holdingsOf(id, miner)?.intersect(ALL_SECTORS) ?? Bitfield.empty);
		}
		const lost = this.lostStores(miner);
		const index = new RemoteIndex(lost);
		await index.refresh(this.#rpc, signal, () => ownTurn(clock), miner);
		this.storeIds = [...index.stores.keys()];
		this.#indexed = new Map([...index.stores].filter(([id]) => !lost.includes(id)));

		// If the index has a sector in a local store that is lost, Lotus may take that entry, and then tries no other copy
		// (storage/paths/local.go:608).
		const onLostStores = lost
			.filter((id) => this.localStores?.includes(id))
			.flatMap((id) => index.stores.get(id) ?? []);
		const misplaced = unionOf([await misplacedIn(clock, this.#indexed, onDisk), ...onLostStores]).intersect(held);
		const notInIndex = held.subtract(unionOf([...index.pages(miner).values()]));
		const misplacedTwice = misplaced.intersect(this.#misplaced);
		const unfindable = notInIndex.union(misplacedTwice);
		this.#misplaced = misplaced;
		const undeclared = [...index.stores.keys()].filter((id) => onDisk.get(id)?.intersect(unfindable).size);
		this.found = {
			unindexed: Bitfield.ofBounds(unfindable.bounds.slice(0, 2 * limits.unindexedRuns)),
			undeclared: undeclared.slice(0, limits.riskAlarms),
		};
		await this.#findRemoteSectors(miner, signal);
	}

	/** True if the last reading found the index wrong about a due sector. Without a full node, any moved one counts. */
	#needsRecheck(miner: ActorId): boolean {
		return this.#mustProveAny(miner, this.#misplaced.union(this.found.unindexed)) ?? this.#misplaced.size > 0;
	}

	/**
	 * Sets `hasRemoteSectors` and `remoteSectors`. One worker's store with a due sector that no local store has is
	 * enough.
	 */
	async #findRemoteSectors(miner: ActorId, signal: AbortSignal): Promise<void> {
		const { localStores } = this;
		if (localStores === undefined) return;
		const remoteStores = [...this.#indexed].filter(([id]) => !localStores.includes(id));
		let local: Bitfield | undefined;
		for (const [id, sectors] of remoteStores) {
			if (await isOnlyForSealing(this.#rpc, id, signal)) continue;
			local ??= unionOf(localStores.flatMap((one) => this.#indexed.get(one) ?? []));
			if (this.#mustProveAny(miner, sectors.subtract(local)) === false) continue;
			this.hasRemoteSectors = true;
			const { bounds } = unionOf(remoteStores.map(([, indexed]) => indexed)).subtract(local);
			this.remoteSectors = Bitfield.ofBounds(
				bounds.slice(0, 2 * limits.unindexedRuns - this.found.unindexed.bounds.length),
			);
			return;
		}
		this.hasRemoteSectors = false;
	}

	/** Whether any of the sectors must be proven. Undefined if this node does not have the miner's state on chain. */
	#mustProveAny(miner: ActorId, sectors: Bitfield): boolean | undefined {
		if (sectors.size === 0) return false;
		const all = this.#ports.health.state(miner)?.deadlines.flatMap(({ partitions }) => partitions);
		return all?.some((one) => sectorsToProve(one).intersect(sectors).size > 0);
	}

	#paths(miner: ActorId): readonly MeshPath[] {
		return this.#ports.health.summaries().find(({ minerId }) => minerId === miner)?.paths ?? [];
	}
}

/**
 * The sectors that the index has only in stores which lack them. `onDisk` is what the mesh finds in each store. For a
 * store that the mesh does not read, we assume that the index is right.
 */
async function misplacedIn(clock: Clock, indexed: Stores, onDisk: Stores): Promise<Bitfield> {
	const absent: Bitfield[] = [];
	for (const [id, sectors] of indexed) {
		const found = onDisk.get(id) ?? sectors;
		if (found.equals(sectors)) continue;
		await ownTurn(clock);
		absent.push(sectors.subtract(found));
	}
	// A sector that is absent from one store is still found if the index also has it in a store that holds it.
	let rest = unionOf(absent);
	for (const [id, sectors] of indexed) {
		if (rest.size === 0) break;
		await ownTurn(clock);
		rest = rest.subtract(rest.intersect(sectors).intersect(onDisk.get(id) ?? sectors));
	}
	return rest;
}
