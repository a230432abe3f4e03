/**
 * When a machine of the miner software dies, the others can no longer read its storage paths ("stores"). A store is
 * "unserved" if no running machine has it. This file finds the sectors that the software will then skip, so that the
 * alarm can count them and standby can step in. The mesh's storage nodes list the sectors of each store, so this needs
 * no access to the software's index.
 *
 * Example: the store A has the sectors 1 and 2, and B has a copy of 2. If only A is unserved, the result is sector 1.
 */
import { Bitfield, unionOf } from '../../../../../domain/bitfield.ts';
import { type PartitionState, sectorsToProve } from '../../../../../domain/chain/chain.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { ownTurn } from '../../../../base/runtime/own-turn.ts';
import type { MemberDirectory } from '../../members/members.ts';
import type { Health, Stores } from '../../sectors/api.ts';
import { sectorsByStore } from './machine-workers.ts';
import { probedMachines, type SharedMachine, storeKey, unservedStores } from './machines.ts';
import { type Skips, skipsOf } from './outages.ts';
import type { Result } from './software-alarms.ts';
import { withStartOrder } from './start-order.ts';

export type SectorSources = Pick<Health, 'state' | 'summaries'> & Stores;
type Ports = Needs<'clock' | 'values'> & {
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly health: SectorSources;
};
type Machines = readonly Pick<SharedMachine, 'isUp' | 'stores'>[];

interface Unserved {
	readonly skips: Skips;
	/** The keys of the unserved stores that have those sectors, or may have them. */
	readonly stores: ReadonlySet<string>;
}

const ALL_SERVED: Unserved = { skips: skipsOf(Bitfield.empty), stores: new Set() };

export class UnservedSectors {
	readonly #ports: Ports;
	/** A machine can be off for weeks, and listing a large miner is costly. So a result is kept until `inputs` change. */
	readonly #results = new Map<ActorId, { readonly inputs: string; readonly result: Unserved }>();

	constructor(ports: Ports) {
		this.#ports = ports;
	}

	/**
	 * Completes the result of a probe. If the software is down, it adds the order in which to start the machines. If it
	 * still works, it adds the sectors that it will skip. `probedHere` are the machines that this node has just probed.
	 */
	async addTo(result: Result, probedHere: readonly SharedMachine[], signal: AbortSignal): Promise<Result> {
		const { part, miner } = result;
		const state = result.isOnlyDoubted ? 'works' : result.state;
		if (part !== 'caller-process' || result.faults.length === 0) return result;
		const { members, values, health } = this.#ports;
		const probedElsewhere = probedMachines(values, members.list(), miner).filter(({ namedBy }) => !namedBy.self);
		const { skips, stores } = await this.#find(miner, [...probedHere, ...probedElsewhere], signal);
		const hosts = probedHere
			.filter((machine) => machine.stores?.some((key) => stores.has(key)))
			.map(({ address }) => address);
		// A dead worker that only serves stores may have been retired. It is a fault only if sectors are lost with it.
		const faults = result.faults.filter(({ onlyStores, host }) => !onlyStores || hosts.includes(host));
		if (state === 'down') return withStartOrder({ ...result, faults }, probedHere, stores);
		if (state !== 'works' || hosts.length === 0) return { ...result, faults };

		// If our storage node for those stores is absent too, the whole machine is off, and the two alarms are one fault.
		const paths = health.summaries().find(({ minerId }) => minerId === miner)?.paths ?? [];
		const holders = paths.flatMap(({ id, node }) => (id !== null && stores.has(storeKey(id)) ? node : []));
		const absent = members.list().find((member) => member.state !== 'up' && holders.includes(member.name));
		return { ...result, faults, unserved: { skips, hosts }, absentHolder: absent?.name };
	}

	async #find(miner: ActorId, machines: Machines, signal: AbortSignal): Promise<Unserved> {
		const unserved = unservedStores(machines);
		if (unserved.size === 0) return ALL_SERVED;
		const summary = this.#ports.health.summaries().find(({ minerId }) => minerId === miner);
		const paths = summary?.paths.map(({ id, problem, sectors }) => [id, problem, sectors]);
		const inputs = JSON.stringify([[...unserved], paths, summary?.currentDeadline, summary?.noHolder]);
		const cached = this.#results.get(miner);
		if (cached?.inputs === inputs) return cached.result;
		await ownTurn(this.#ports.clock);
		const byStoreId = await this.#ports.health.stores(miner, signal);
		const listed = new Map([...byStoreId].map(([id, sectors]) => [storeKey(id), sectors]));
		const partitions = this.#ports.health.state(miner)?.deadlines.flatMap((deadline) => deadline.partitions);
		const { skips, stores } = unservedSectors(machines, listed, partitions);
		// The sectors that no node lists include those of other faults. The stores' last known sizes keep them out of the
		// count.
		const sizes = sectorsByStore(summary);
		const most = stores.values().reduce((sum, key) => sum + (sizes.get(key) ?? Infinity), 0);
		const result = { skips: { ...skips, count: Math.min(skips.count, most || Infinity) }, stores };
		this.#results.set(miner, { inputs, result });
		return result;
	}
}

/**
 * `listed` has the sectors of each store that a storage node lists, by `storeKey`. `partitions` are the miner's, or
 * undefined on a node that does not have its state.
 */
function unservedSectors(
	machines: Machines,
	listed: ReadonlyMap<string, Bitfield>,
	partitions: readonly PartitionState[] | undefined,
): Unserved {
	const live = partitions && unionOf(partitions.map((partition) => partition.live));
	const servedKeys = new Set(machines.filter(({ isUp }) => isUp).flatMap(({ stores }) => stores ?? []));
	const served = unionOf([...servedKeys].flatMap((key) => listed.get(key) ?? []));
	// No storage node lists a store whose whole machine is off, or one that the mesh reads through a proxy. Such a
	// store may have any due sector that is not listed elsewhere.
	const unlisted = unionOf(partitions?.map(sectorsToProve) ?? []).subtract(unionOf([...listed.values()]));
	const lost = [...unservedStores(machines)].flatMap((key) => {
		const stored = listed.get(key) ?? unlisted;
		const sectors = stored.intersect(live ?? stored).subtract(served);
		return sectors.size > 0 ? { key, sectors } : [];
	});
	const certain = unionOf(lost.flatMap(({ key, sectors }) => (listed.has(key) ? sectors : [])));
	const possible = unionOf(lost.map(({ sectors }) => sectors));
	return { skips: skipsOf(certain, possible), stores: new Set(lost.map(({ key }) => key)) };
}
