/** Compares the sector index of a lotus-miner with the stores that the mesh reads. */

import type { RpcClient } from '../../../../../compat/rpc-client.ts';
import { isOnlyForSealing, RemoteIndex } from '../../../../../compat/storage/remote-index.ts';
import { Bitfield, unionOf } from '../../../../../domain/bitfield.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { Clock } from '../../../../../ports/clock.ts';
import { ownTurn } from '../../../../base/runtime/own-turn.ts';
import type { PathSummary } from '../../sectors/api.ts';
import type { ProgramSetup, SetupPorts } from './setup.ts';

/** This many runs of sector numbers fit in one statement. */
const UNINDEXED_RUNS = 5_000;
/** A member's holdings can only be read by range. */
const COMPARED = Bitfield.ofBounds([0, Number.MAX_SAFE_INTEGER]);
/** The pause between two readings while the index is wrong. It lets the mesh's scan catch up with a move of Lotus's own. */
const RECHECK_EPOCHS = 2;

/** By store id. */
type Stores = ReadonlyMap<string, Bitfield>;

export class LotusIndex {
	found: Pick<ProgramSetup, 'unindexed' | 'undeclared'> = { unindexed: Bitfield.empty };
	/** The ids of the stores that lotus-miner reads itself. Undefined until they are known. */
	localStores: readonly string[] | undefined;
	/** Its own prover would skip some sectors, because it reads only local stores (storage/sealer/manager.go:103). */
	hasRemoteSectors = false;
	readonly #ports: SetupPorts;
	readonly #rpc: RpcClient;
	#indexed: Stores = new Map();
	#misplaced = Bitfield.empty;
	/** The stores and their sector counts at the last comparison. */
	#counts = '';
	#comparedAt = -Infinity;

	constructor(ports: SetupPorts, rpc: RpcClient) {
		this.#ports = ports;
		this.#rpc = rpc;
	}

	/** The ids of the stores that no member can read. The index still lists their copies, which prove nothing. */
	lostStores(miner: ActorId): readonly string[] {
		const paths = this.#paths(miner);
		const readable = new Set(paths.flatMap(({ id, problem }) => (problem === null ? id : [])));
		return [...new Set(paths.flatMap(({ id }) => (id === null || readable.has(id) ? [] : id)))].sort();
	}

	/** The index is large. Unless `isDue`, it is read only if its last copy is wrong about a sector. */
	async update(miner: ActorId, isDue: boolean, signal: AbortSignal): Promise<void> {
		const { core, clock, health } = this.#ports;
		if (!isDue && clock.now() - this.#comparedAt < RECHECK_EPOCHS * core.longEpochMs()) return;
		const counts = this.#paths(miner)
			.map(({ id, sectors }) => `${id}:${sectors}`)
			.join();
		const mustRead =
			isDue || (this.#hasDue(miner, this.#misplaced.union(this.found.unindexed)) ?? this.#misplaced.size > 0);
		if (!mustRead && counts === this.#counts) return;
		[this.#counts, this.#comparedAt] = [counts, clock.now()];
		await ownTurn(clock);
		const stored = await health.stores(miner, signal);
		if (!mustRead && this.#hasDue(miner, await misplacedIn(clock, this.#indexed, stored)) === false) return;
		// The holdings are taken first, so that a sector that is sealed meanwhile does not count.
		let held = Bitfield.empty;
		for (const { id } of core.members('storage', miner).filter(({ isUp }) => isUp)) {
			await ownTurn(clock);
			held = held.union(core.holdingsOf(id, miner)?.intersect(COMPARED) ?? Bitfield.empty);
		}
		const lost = this.lostStores(miner);
		const index = new RemoteIndex(lost);
		await index.refresh(this.#rpc, signal, () => ownTurn(clock), miner);
		this.#indexed = new Map([...index.stores].filter(([id]) => !lost.includes(id)));
		// Lotus takes any entry of a local store, and tries no other copy (storage/paths/local.go:608).
		const dead = lost.filter((id) => this.localStores?.includes(id)).flatMap((id) => index.stores.get(id) ?? []);
		const misplaced = unionOf([await misplacedIn(clock, this.#indexed, stored), ...dead]).intersect(held);
		const lacking = held
			.subtract(unionOf([...index.pages(miner).values()]))
			.union(misplaced.intersect(this.#misplaced));
		this.#misplaced = misplaced;
		const undeclared = [...index.stores.keys()].filter((id) => stored.get(id)?.intersect(lacking).size);
		this.found = {
			unindexed: Bitfield.ofBounds(lacking.bounds.slice(0, 2 * UNINDEXED_RUNS)),
			undeclared: undeclared.slice(0, limits.riskAlarms),
		};
		await this.#findRemoteSectors(miner, signal);
	}

	async #findRemoteSectors(miner: ActorId, signal: AbortSignal): Promise<void> {
		const { localStores } = this;
		if (localStores === undefined) return;
		const others = [...this.#indexed].filter(([id]) => !localStores.includes(id));
		let local: Bitfield | undefined;
		for (const [id, sectors] of others) {
			if (await isOnlyForSealing(this.#rpc, id, signal)) continue;
			local ??= unionOf(localStores.flatMap((one) => this.#indexed.get(one) ?? []));
			if (this.#hasDue(miner, sectors.subtract(local)) === false) continue;
			this.hasRemoteSectors = true;
			return;
		}
		this.hasRemoteSectors = false;
	}

	/** Undefined without a full node, which tells the sectors that are due. */
	#hasDue(miner: ActorId, sectors: Bitfield): boolean | undefined {
		if (sectors.size === 0) return false;
		const all = this.#ports.health.state(miner)?.deadlines.flatMap(({ partitions }) => partitions);
		return all?.some((one) => one.live.intersect(sectors).subtract(one.faulty.subtract(one.recovering)).size > 0);
	}

	#paths(miner: ActorId): readonly PathSummary[] {
		return this.#ports.health.summaries().find(({ minerId }) => minerId === miner)?.paths ?? [];
	}
}

/** The sectors that the index has only in stores which lack them. A store that the mesh does not read may have any. */
async function misplacedIn(clock: Clock, indexed: Stores, stored: Stores): Promise<Bitfield> {
	const absent: Bitfield[] = [];
	for (const [id, sectors] of indexed) {
		const found = stored.get(id) ?? sectors;
		if (found.equals(sectors)) continue;
		await ownTurn(clock);
		absent.push(sectors.subtract(found));
	}
	let rest = unionOf(absent);
	for (const [id, sectors] of indexed) {
		if (rest.size === 0) break;
		await ownTurn(clock);
		rest = rest.subtract(rest.intersect(sectors).intersect(stored.get(id) ?? sectors));
	}
	return rest;
}
