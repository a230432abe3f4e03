/**
 * Says which sectors the miner software may skip. Standby sends their proofs first (core/submission/schedule/modes.ts), because
 * the chain keeps only the first proof. A needless doubt costs some gas, and a missing one a day of power.
 *
 * Invariant: there are two reasons for doubt, and neither depends on the program or on the cause.
 * - A machine that serves or proves the sectors is down, or it or their disk has failed since the challenge. The program
 *   reads a sector only once, so a repair does not help that deadline.
 * - The program has skipped sectors which the mesh could read. An unknown cause may affect other stores too, and must
 *   not cost a deadline for each. So all sectors are in doubt, until skip-watch.ts sees that store read again.
 *
 * Example: a worker with the store A is down from epoch 985 to 990. The sectors of A are in doubt for the deadline that
 * was challenged at 980, and not for the one at 1040.
 */
import { Bitfield, unionOf } from '../../../../domain/bitfield.ts';
import { sectorsToProve } from '../../../../domain/chain.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Needs } from '../../../base/node-base.ts';
import { ownTurn } from '../../../base/runtime/own-turn.ts';
import { setupsIn } from '../../../programs/common/setup.ts';
import type { MemberDirectory } from '../members/members.ts';
import type { DeadlineSectors, FailedPaths, Health, PathSummary, Stores } from '../sectors/api.ts';
import { placeText } from '../sectors/text.ts';
import { findSoftware } from './find-software.ts';
import { probedMachines, type SharedMachine, type SoftwareMachine, storeKey } from './probes/machines.ts';
import { hasFailedProbe, sharedSkips } from './probes/outages.ts';
import { unservedSectors } from './probes/unserved-sectors.ts';
import { keyOfStore, machineKey, skipsConcerning, UNKNOWN_STORE } from './skips/skipped-stores.ts';

export interface DoubtSources extends Needs<'core' | 'clock' | 'values'> {
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly health: Pick<Health, 'state' | 'summaries'> & Stores & FailedPaths;
}

type Deadline = Pick<DeadlineSectors, 'challenge' | 'partitions'>;
type Server = Pick<SharedMachine, 'isUp' | 'stores'>;

/** Where a miner's sectors are stored. Listing a large miner is costly, so this is kept until its `version` changes. */
interface Listing {
	readonly version: string;
	/** By `storeKey`. */
	readonly stores: ReadonlyMap<string, Bitfield>;
	/** The results of `#sectorsLostWith`, by its servers. */
	readonly results: Map<string, Bitfield>;
}

export class Doubts {
	readonly #sources: DoubtSources;
	readonly #listings = new Map<ActorId, Listing>();
	/** By miner and `placeText`: the last epoch in which a running storage node could not read that path. */
	readonly #pathFailures = new Map<ActorId, Map<string, number>>();

	/** By miner: the last epoch in which the probes found that its software can send no proof. */
	readonly #outageEpochs = new Map<ActorId, number>();
	/** By miner: the sectors that the probes or its index last showed it unable to read, and when. */
	readonly #partialOutages = new Map<ActorId, { readonly epoch: number; readonly sectors: Bitfield }>();

	constructor(sources: DoubtSources) {
		this.#sources = sources;
	}

	/** Call this several times per epoch, so that a short failure is noticed. */
	noteFailures(miner: ActorId): void {
		const { core, health, values } = this.#sources;
		if (isDown(values, miner)) this.#outageEpochs.set(miner, core.epoch());
		const sectors = sharedSkips(values, miner).possible.union(this.unreadable(miner));
		if (sectors.size > 0) this.#partialOutages.set(miner, { epoch: core.epoch(), sectors });
		const epochs = this.#pathFailures.get(miner) ?? new Map<string, number>();
		for (const place of health.failedPaths(miner)) epochs.set(placeText(place), core.epoch());
		this.#pathFailures.set(miner, epochs);
	}

	/** The deadline's sectors that the program may skip. */
	async in(miner: ActorId, deadline: Deadline, signal: AbortSignal): Promise<Bitfield> {
		const due = unionOf(deadline.partitions.map(sectorsToProve));
		// A worker without an address is in no list of machines. Its loss shows only as a whole or partial outage.
		const hasProverFailed =
			this.#machines(miner, deadline.challenge).some(({ proves, isUp }) => proves && !isUp) ||
			(this.#outageEpochs.get(miner) ?? -Infinity) >= deadline.challenge;
		const hasSkipped = skipsConcerning(this.#sources.values, this.#sources.members, miner).length > 0;
		if (due.size === 0 || hasProverFailed || hasSkipped) return due;
		return due.intersect(await this.afterStorageFailure(miner, deadline, signal));
	}

	/** The sectors that the program may have been unable to read since the challenge, for a cause that we know. */
	async afterStorageFailure(miner: ActorId, { challenge }: Deadline, signal: AbortSignal): Promise<Bitfield> {
		const paths = this.#pathsOf(miner);
		const machines = this.#machines(miner, challenge);
		// Without a PoSt worker the program proves by itself, and then reads no worker's stores.
		const postWorkers = machines.filter(({ isWorker }) => isWorker);
		const hasProvedAlone = postWorkers.length > 0 && postWorkers.every(({ isUp }) => !isUp);
		const servers = machines.map((machine): Server => {
			const isUp = machine.isUp && !(hasProvedAlone && machine.workerFor !== undefined);
			// A machine that has never named its stores may be the only one that serves any of them.
			return { isUp, stores: machine.stores ?? (isUp ? [] : [UNKNOWN_STORE, ...keysOf(paths)]) };
		});
		const failures = this.#pathFailures.get(miner);
		const failedPaths = paths.filter((path) => (failures?.get(placeText(path)) ?? -Infinity) >= challenge);
		const outage = this.#partialOutages.get(miner);
		return unionOf([
			this.unreadable(miner),
			outage !== undefined && outage.epoch >= challenge ? outage.sectors : Bitfield.empty,
			await this.#sectorsLostWith(miner, servers, signal),
			await this.#sectorsLostWith(miner, [{ isUp: false, stores: keysOf(failedPaths) }], signal),
		]);
	}

	/** The sectors that the running program is certain to skip: no machine serves them, or its index lacks them. */
	unreadable(miner: ActorId): Bitfield {
		const { values, members } = this.#sources;
		const { setup } = findSoftware(members.list(), setupsIn(values), miner);
		return sharedSkips(values, miner).certain.union(setup.unindexed);
	}

	#pathsOf(miner: ActorId): readonly PathSummary[] {
		return this.#sources.health.summaries().find(({ minerId }) => minerId === miner)?.paths ?? [];
	}

	/** The miner's sectors in each store that a storage node lists, by `storeKey`. */
	async storesOf(miner: ActorId, signal: AbortSignal): Promise<ReadonlyMap<string, Bitfield>> {
		return (await this.#listing(miner, signal)).stores;
	}

	/** Each member's entries, with `isUp` set if any member has reached that machine ever since the epoch. */
	#machines(miner: ActorId, since: number): readonly SoftwareMachine[] {
		const all = probedMachines(this.#sources.values, this.#sources.members.list(), miner);
		const steady = new Set(all.filter((one) => !hasFailedSince(one, since)).map(machineKey));
		return all.map((one) => ({ ...one, isUp: steady.has(machineKey(one)) }));
	}

	/** The sectors that may be only on the servers that are not up. */
	async #sectorsLostWith(miner: ActorId, servers: readonly Server[], signal: AbortSignal): Promise<Bitfield> {
		if (servers.every(({ isUp, stores }) => isUp || !stores?.length)) return Bitfield.empty;
		const { stores, results } = await this.#listing(miner, signal);
		const key = JSON.stringify(servers);
		const partitions = this.#sources.health.state(miner)?.deadlines.flatMap((deadline) => deadline.partitions);
		const sectors = results.get(key) ?? unservedSectors(servers, stores, partitions).possible;
		results.set(key, sectors);
		return sectors;
	}

	async #listing(miner: ActorId, signal: AbortSignal): Promise<Listing> {
		const { clock, health } = this.#sources;
		const paths = this.#pathsOf(miner).map(({ id, problem, sectors }) => [id, problem, sectors]);
		const version = JSON.stringify([paths, health.state(miner)?.current.open]);
		const known = this.#listings.get(miner);
		if (known?.version === version) return known;
		await ownTurn(clock);
		const byId = await health.stores(miner, signal);
		const stores = new Map(byId.entries().map(([id, sectors]) => [storeKey(id), sectors]));
		const listing = { version, stores, results: new Map() };
		this.#listings.set(miner, listing);
		return listing;
	}
}

/** True while the probes show that the miner's software can send no proof at all. */
export function isDown(values: DoubtSources['values'], miner: ActorId): boolean {
	return hasFailedProbe(values, miner) && sharedSkips(values, miner).possible.size === 0;
}

function hasFailedSince({ isUp, failedEpoch }: SoftwareMachine, epoch: number): boolean {
	return !isUp || (failedEpoch ?? -Infinity) >= epoch;
}

function keysOf(paths: readonly PathSummary[]): string[] {
	return paths.map(({ id }) => keyOfStore(id));
}
