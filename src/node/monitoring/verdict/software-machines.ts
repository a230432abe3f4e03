/**
 * The miner software can run on many machines. Some make WindowPoSt, and some serve stores, which are its storage
 * paths. The members probe them, and this file tells the forecast what follows if some of them stop:
 *
 * - `softwareWithout`: can the rest still prove, and how many sectors would it skip?
 * - `canStartSafely`: after a full stop, can it start again without skipping any?
 *
 * Example: Curio proves on post-1 and post-2, and store-1 alone serves 300 sectors. Without post-1 it can do all its
 * work. Without store-1 it still proves, but skips 300 sectors.
 */

import type { ActorId } from '../../../domain/ids.ts';
import { findSoftware } from '../observations/miner-software/find-software.ts';
import {
	sectorsByStore,
	unwatchedMachines,
	withProbedWorkers,
} from '../observations/miner-software/probes/machine-workers.ts';
import { type SoftwareMachine, unservedStores } from '../observations/miner-software/probes/machines.ts';
import { firstProver } from '../observations/miner-software/probes/start-order.ts';
import type { MinerSummary } from '../observations/sectors/api.ts';
import type { Situation } from './path/situation.ts';

/**
 * Empty until a member has probed the software. A PoSt worker counts as one only if the software cannot prove without
 * workers. For example, a lotus-miner whose built-in prover is on, or that has an adapter, can lose them all.
 */
export function machinesOf(situation: Situation, miner: ActorId): readonly SoftwareMachine[] {
	const probed = situation.probedMachines(miner);
	const { setup, offers } = findSoftware(situation.members, situation.setupOf, miner);
	const { hasBuiltin } = withProbedWorkers(setup, probed, summaryOf(situation, miner)).window;
	const namedBy = probed[0]?.namedBy;
	const needsWorkers = hasBuiltin === false && offers.length === 0;
	if (namedBy === undefined || !needsWorkers)
		return probed.map((one) => (one.isWorker ? { ...one, proves: false, isWorker: false } : one));
	// An admin token also shows the workers' host names. Such a worker may be listed twice, so the entry with its
	// host name has `proves: false`.
	const { otherWorkers, workerHosts = [] } = setup.window;
	const worker = { namedBy, isUp: otherWorkers > 0, proves: false, isWorker: true, stores: null, failedEpoch: null };
	return [...probed, ...workerHosts.map((address) => ({ ...worker, address }))];
}

export interface Remaining {
	/** False if no machine is left to make WindowPoSt. */
	readonly canProve: boolean;
	/** The most sectors that it could no longer read. Copies in other stores are not subtracted. */
	readonly skippedSectors: number;
	/** One sentence for each part that the answer may have missed. */
	readonly unknown: readonly string[];
}

/** What the software could still do if these machines stopped too. */
export function softwareWithout(
	situation: Situation,
	miner: ActorId,
	isLost: (machine: SoftwareMachine) => boolean,
): Remaining {
	const afterLoss = (one: SoftwareMachine): SoftwareMachine & { readonly isLost: boolean } =>
		isLost(one) ? { ...one, isUp: false, isLost: true } : { ...one, isLost: false };
	const machines = machinesOf(situation, miner).map(afterLoss);

	// One running machine of a group is enough. A group that loses no machine is no worse off than before.
	const survives = (group: typeof machines): boolean =>
		group.some((one) => one.isUp) || !group.some((one) => one.isLost);
	// `machinesOf` lists the workers in two ways, and the loss may match only one of them.
	const workersByAddress = machines.filter(({ proves, isWorker }) => isWorker && proves);
	const workersByHostName = machines.filter(({ proves, isWorker }) => isWorker && !proves);
	const hasWorker = survives(workersByAddress) && survives(workersByHostName);
	// Without a PoSt worker, the program's own prover takes over at once, and it reads no worker's stores.
	const serving = machines.map((one) => (hasWorker || !one.workerFor ? one : { ...one, isUp: false, isLost: true }));
	const storesOfLostMachines = serving.filter((one) => one.isLost).flatMap(({ stores }) => stores ?? []);
	const lostStores = new Set(storesOfLostMachines).intersection(unservedStores(serving));

	const summary = summaryOf(situation, miner);
	const counts = sectorsByStore(summary);
	const listedSectors = [...lostStores].reduce((sum, key) => sum + (counts.get(key) ?? 0), 0);
	// A store that no storage node lists may have any of the sectors that the mesh reads through a proxy, or not at all.
	const unlistedSectors = lostStores.isSubsetOf(counts) ? 0 : (summary?.onlyProxied ?? 0) + (summary?.atRisk ?? 0);
	return {
		canProve: hasWorker && survives(machines.filter(({ proves, isWorker }) => proves && !isWorker)),
		skippedSectors: listedSectors + unlistedSectors,
		unknown: unwatchedParts(situation, miner),
	};
}

/**
 * True if the stopped software skips no sector when its provers start last, in any order. That fails if a prover needs a
 * store of another prover, and with storage workers, which join the program only after it has begun to prove.
 *
 * In active mode, the start may turn WindowPoSt on again, and we do not know where. So every machine counts as a prover.
 */
export function canStartSafely(situation: Situation, miner: ActorId): boolean {
	const isActive = situation.modeOf(miner) === 'active';
	const machines = situation
		.probedMachines(miner)
		.map((one) => (isActive && !one.workerFor ? { ...one, proves: true } : one));
	const counts = sectorsByStore(summaryOf(situation, miner));
	const neededStores = new Set(machines.flatMap(({ stores }) => stores ?? []).filter((key) => counts.get(key) !== 0));
	const startedFirst = machines.filter(({ proves, workerFor }) => !proves && workerFor === undefined);
	// A member that has never read a machine's stores says nothing about them.
	const provers = machines.filter(({ proves, isWorker, stores }) => proves && !isWorker && stores !== null);
	return provers.every((prover) => firstProver([prover, ...startedFirst], neededStores) !== undefined);
}

/** One sentence for each kind of machine whose failure would raise no alarm. */
export function unwatchedParts(situation: Situation, miner: ActorId): string[] {
	const software = findSoftware(situation.members, situation.setupOf, miner);
	return unwatchedMachines(software, situation.probedMachines(miner), summaryOf(situation, miner));
}

function summaryOf({ summaries }: Situation, miner: ActorId): MinerSummary | undefined {
	return summaries.find(({ minerId }) => minerId === miner);
}
