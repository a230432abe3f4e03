/**
 * Finds the sectors in the stores that no machine of the miner software serves. The mesh's storage nodes list the
 * sectors of each store, so this needs no access to the software's index.
 *
 * Example: the store A has the sectors 1 and 2, and B has a copy of 2. If only A is unserved, the result is sector 1.
 */
import { Bitfield, unionOf } from '../../../../../domain/bitfield.ts';
import { type PartitionState, sectorsToProve } from '../../../../../domain/chain.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { ownTurn } from '../../../../base/runtime/own-turn.ts';
import type { MemberDirectory } from '../../members/members.ts';
import type { Health, Stores } from '../../sectors/api.ts';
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
	readonly stores: readonly string[];
}

const ALL_SERVED: Unserved = { skips: skipsOf(Bitfield.empty), stores: [] };

export class UnservedSectors {
	readonly #ports: Ports;
	/** A machine can be off for weeks, and listing a large miner is costly. So a result is kept until `inputs` change. */
	readonly #results = new Map<ActorId, { readonly inputs: string; readonly result: Unserved }>();

	constructor(ports: Ports) {
		this.#ports = ports;
	}

	/** Adds what the stores of the failed machines mean for the result. `own` are this round's machines. */
	async addTo(result: Result, own: readonly SharedMachine[], signal: AbortSignal): Promise<Result> {
		const { part, state, miner } = result;
		if (part !== 'caller-process' || result.faults.length === 0) return result;
		const { members, values, health } = this.#ports;
		const ofOthers = probedMachines(values, members.list(), miner).filter(({ namedBy }) => !namedBy.self);
		const { skips, stores } = await this.#find(miner, [...own, ...ofOthers], signal);
		const hosts = own.filter((one) => one.stores?.some((key) => stores.includes(key))).map(({ address }) => address);
		const faults = result.faults.filter(({ onlyStores, host }) => !onlyStores || hosts.includes(host));
		if (state === 'down') return withStartOrder({ ...result, faults }, own, stores);
		if (state !== 'works' || hosts.length === 0) return { ...result, faults };
		const paths = health.summaries().find(({ minerId }) => minerId === miner)?.paths ?? [];
		const holders = paths.flatMap(({ id, node }) => (id !== null && stores.includes(storeKey(id)) ? node : []));
		const absent = members.list().find((member) => member.state !== 'up' && holders.includes(member.name));
		return { ...result, faults, unserved: { skips, hosts }, absentHolder: absent?.name };
	}

	async #find(miner: ActorId, machines: Machines, signal: AbortSignal): Promise<Unserved> {
		const unserved = unservedStores(machines);
		if (unserved.size === 0) return ALL_SERVED;
		const summary = this.#ports.health.summaries().find(({ minerId }) => minerId === miner);
		const paths = summary?.paths.map(({ id, problem, sectors }) => [id, problem, sectors]);
		const inputs = JSON.stringify([[...unserved], paths, summary?.currentDeadline, summary?.noHolder]);
		const known = this.#results.get(miner);
		if (known?.inputs === inputs) return known.result;
		await ownTurn(this.#ports.clock);
		const listed = new Map(
			[...(await this.#ports.health.stores(miner, signal))].map(([id, sectors]) => [storeKey(id), sectors]),
		);
		const partitions = this.#ports.health.state(miner)?.deadlines.flatMap((deadline) => deadline.partitions);
		const result = unservedSectors(machines, listed, partitions);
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
	const servedKeys = new Set(machines.flatMap(({ isUp, stores }) => (isUp && stores) || []));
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
	return { skips: skipsOf(certain, possible), stores: lost.map(({ key }) => key) };
}
