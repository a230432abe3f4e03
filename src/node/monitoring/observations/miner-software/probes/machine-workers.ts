/**
 * The miner software ("the program") can depend on workers, such as lotus-workers. They compute its proofs, or serve
 * its storage paths ("stores"). The members share a list of them (programs/common/workers.ts), and this file uses it:
 *
 * - `workersOf` chooses the workers that this node should probe, and `probeWorkers` probes them.
 * - `withProbedWorkers` counts the running workers for each kind of proof.
 * - `unwatchedMachines` tells the operator which machines nobody probes.
 *
 * Invariant: a worker counts as down only for a node that has once seen it answer. The operator has not chosen these
 * addresses, and they may lie in a network that the node cannot reach.
 *
 * Example: the list has store-1 and gpu-1, and a firewall hides gpu-1. The death of store-1 raises an alarm. gpu-1 never
 * becomes one of the node's machines, so `status` says that it is not watched.
 */

import { expected, isPosterError } from '../../../../../domain/errors.ts';
import { isLoopback } from '../../../../../miner-protocols/listen.ts';
import type { Http } from '../../../../../ports/http.ts';
import { listText } from '../../../../../text/lists.ts';
import type { MinerSoftware } from '../../../../base/config/resolve/miner-software.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { Problem } from '../../../../programs/common/probe-api.ts';
import type { Program } from '../../../../programs/common/program.ts';
import type { ProgramSetup } from '../../../../programs/common/setup.ts';
import {
	type ProofKind,
	READ_WORKERS,
	REPLACED_WORKER_ADVICE,
	storeKey,
	type Worker,
	type WorkerList,
	workerListOf,
} from '../../../../programs/common/workers.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import { splitAddress } from '../../members/machines.ts';
import type { MinerSummary } from '../../sectors/api.ts';
import type { ProvingSoftware } from '../find-software.ts';
import type { SoftwareMachine } from './machines.ts';
import { targetsOf } from './probe.ts';

/** What the mesh knows of the miner's sectors. */
export type Sectors = Pick<MinerSummary, 'paths' | 'atRisk'> | undefined;

export interface ProbedWorker extends Worker {
	/** Absent if it runs. */
	readonly problem?: Problem;
}

export interface ProbedWorkers {
	/** The stores of the program's own process. Undefined without a list of workers. */
	readonly localStores: string[] | undefined;
	readonly workers: readonly ProbedWorker[];
	/** When that list was read. */
	readonly readWallMs?: number;
	readonly missingProofs?: WorkerList['missingProofs'];
}

/** The workers whose death could cost something. One that has only empty stores, and makes no proofs, is left out. */
function neededWorkers(list: WorkerList | undefined, sectors: Sectors): Worker[] {
	const sectorCounts = sectorsByStore(sectors);
	return (list?.workers ?? []).flatMap((worker) => {
		// No storage node lists a store that the mesh reads through the program. Once the program has forgotten its
		// worker, such a store matters only if the mesh misses sectors.
		const mayHaveSectors = !worker.isDetached || (sectors?.atRisk ?? 0) > 0;
		const stores = worker.stores.filter((key) =>
			sectorCounts.has(key) ? sectorCounts.get(key) !== 0 : mayHaveSectors,
		);
		return stores.length > 0 || worker.proofs?.length ? { ...worker, stores } : [];
	});
}

/** Every verdict needs these counts, and a miner can have thousands of paths. So each list of paths is counted once. */
const SECTOR_COUNTS = new WeakMap<MinerSummary['paths'], ReadonlyMap<string, number>>();

/** By `storeKey`. Several storage nodes may list the same store. */
export function sectorsByStore(summary: Sectors): ReadonlyMap<string, number> {
	return SECTOR_COUNTS.getOrInsertComputed(summary?.paths ?? [], (paths) => {
		const sectorCounts = new Map<string, number>();
		for (const { id, sectors } of paths) {
			if (id !== null) sectorCounts.set(storeKey(id), Math.max(sectors, sectorCounts.get(storeKey(id)) ?? 0));
		}
		return sectorCounts;
	});
}

/** The workers that this node probes for one of its written records. */
export function workersOf(
	record: MinerSoftware,
	{ values, machine }: Needs<'values' | 'machine'>,
	summaries: readonly MinerSummary[],
): ProbedWorkers {
	// A program with workers proves one miner.
	const miner = PROGRAMS[record.program].workers === undefined ? undefined : record.miners?.[0];
	const list = miner === undefined ? undefined : workerListOf(values, miner);
	const [api] = targetsOf(record).machines;
	if (list?.program !== record.program || api === undefined) return { localStores: undefined, workers: [] };
	// A loopback address means the program's own machine, so only a node on that machine can use it.
	const { host } = splitAddress(api.label);
	const isBesideProgram = isLoopback(host) || machine.addresses().includes(host);
	const sectors = summaries.find(({ minerId }) => minerId === miner);
	const isAddressable = ({ address }: Worker): boolean => isBesideProgram || !isLoopback(splitAddress(address).host);
	const { localStores, readWallMs, missingProofs } = list;
	return { localStores, readWallMs, missingProofs, workers: neededWorkers(list, sectors).filter(isAddressable) };
}

export function probeWorkers(
	{ workers: support }: Program,
	workers: readonly Worker[],
	http: Pick<Http, 'post'>,
	signal: AbortSignal,
): Promise<ProbedWorker[]> {
	if (support === undefined) return Promise.resolve([]);
	const ask = async (worker: Worker): Promise<ProbedWorker> => {
		const error = await support.probe(worker.address, http, signal).catch(expected);
		if (!isPosterError(error)) return worker;
		const problem = {
			title: `A ${support.name} does not answer`,
			reason: `The probe of the ${support.name} on ${worker.address} failed: ${error.message}.`,
			advice: `Start the ${support.name} on ${worker.address}. If it is running, check its log and the network. ${REPLACED_WORKER_ADVICE}`,
		};
		return { ...worker, problem };
	};
	return Promise.all(workers.map(ask));
}

/**
 * Without an admin token, the setup does not say how many PoSt workers run. This fills that in from our own probes. The
 * number stays unknown if the program has a worker that we cannot probe, because that one may replace the others.
 */
export function withProbedWorkers(
	setup: ProgramSetup,
	machines: readonly Pick<SoftwareMachine, 'address' | 'isUp' | 'doubtedListMs' | 'downListMs'>[],
	sectors: Sectors,
): ProgramSetup {
	const list = setup.workers;
	const isCountKnown = setup.window.otherWorkers >= 0;
	if (list === undefined || isCountKnown) return setup;
	const sectorCounts = sectorsByStore(sectors);
	const isRemoteWithSectors = (key: string): boolean =>
		!list.localStores.includes(key) && Boolean(sectorCounts.get(key));
	const hasRemoteSectors = list.workers.some(({ stores }) => stores.some(isRemoteWithSectors));
	const proversFor = (kind: ProofKind): ProgramSetup['window'] => {
		// The program's built-in prover does not read other machines, so it is no help if sectors are stored there.
		const hasBuiltin = hasRemoteSectors ? false : setup[kind].hasBuiltin;
		const workerHosts = list.workers.flatMap(({ address, proofs }) => (proofs?.includes(kind) ? address : []));
		const probesOf = (address: string): typeof machines => machines.filter((one) => one.address === address);
		const hasReturned = workerHosts.flatMap(probesOf).some((one) => one.isUp && one.downListMs === list.readWallMs);
		if (list.missingProofs?.includes(kind) && !hasReturned) return { hasBuiltin, otherWorkers: 0, workerHosts };
		const areAllWatched = !list.hiddenProofs?.includes(kind) && workerHosts.every((one) => probesOf(one).length > 0);
		if (workerHosts.length === 0 || !areAllWatched) return { ...setup[kind], hasBuiltin };
		const running = workerHosts.filter((address) =>
			probesOf(address).some(({ isUp, doubtedListMs = -1 }) => isUp && list.readWallMs > doubtedListMs),
		);
		return { hasBuiltin, otherWorkers: running.length, workerHosts };
	};
	return { ...setup, hasRemoteSectors, window: proversFor('window'), winning: proversFor('winning') };
}

/**
 * Says that each WindowPoSt worker on which the program depends has restarted, and has not shown its tasks since. It may
 * have been started with other flags. Undefined if one is known to work, or none is needed.
 */
export function unconfirmedWorkers(
	{ program, setup, offers }: ProvingSoftware,
	machines: readonly SoftwareMachine[],
	sectors: Sectors,
): Pick<Problem, 'reason' | 'advice'> | undefined {
	const restarted = machines.filter(({ isUp, stoppedListMs }) => isUp && stoppedListMs !== undefined);
	if (restarted.length === 0 || offers.length > 0) return undefined;
	const lacksWorker = (known: Parameters<typeof withProbedWorkers>[1]): boolean =>
		program.missingWorker?.(withProbedWorkers(setup, known, sectors), 'window') !== undefined;
	const doubted = machines.map((one) =>
		restarted.includes(one) ? { ...one, doubtedListMs: one.stoppedListMs ?? -1 } : one,
	);
	if (lacksWorker(machines) || !lacksWorker(doubted)) return undefined;
	const where = listText([...new Set(restarted.map(({ address }) => address))], 'addresses');
	return {
		reason: `The ${program.workers?.name} on ${where} has restarted, and nothing shows yet that it still computes WindowPoSt.`,
		advice: `Run ${READ_WORKERS}. The next proof of ${program.name} also confirms the worker.`,
	};
}

/** One sentence for each kind of machine whose failure would raise no alarm. */
export function unwatchedMachines(
	{ program, setup }: Pick<ProvingSoftware, 'program' | 'setup'>,
	machines: readonly SoftwareMachine[],
	sectors: Sectors,
): string[] {
	const paths = sectors?.paths.filter((path) => path.sectors > 0) ?? [];
	const hasSectorsElsewhere = machines.some(({ namedBy }) => paths.some(({ node }) => node !== namedBy.name));
	const sentences = program.unwatchedWorkers?.(withProbedWorkers(setup, machines, sectors), hasSectorsElsewhere) ?? [];
	const knowsStores = program.readStores !== undefined || setup.workers !== undefined;
	if (machines.length === 0 || !knowsStores) return sentences;

	// Look for listed workers that have never answered a probe.
	const unreached = neededWorkers(setup.workers, sectors)
		.map(({ address }) => address)
		.filter((address) => !machines.some((one) => one.address === address));
	if (unreached.length > 0) {
		const where = listText(unreached, 'addresses');
		return [...sentences, `The ${program.workers?.name} on ${where} is not watched, because no member has reached it.`];
	}

	// Look for a path with sectors that none of the probed machines serves.
	const others = new Map(sectorsByStore(sectors));
	for (const { stores } of machines) for (const key of stores ?? []) others.delete(key);
	const unwatched = others.size > 0 ? paths.find(({ id }) => id !== null && others.has(storeKey(id))) : undefined;
	if (unwatched === undefined) return sentences;
	const why =
		setup.workers === undefined
			? 'no machine in miner_software.api reports that store.'
			: `the list of workers lacks that store. To renew the list, run ${READ_WORKERS}.`;
	const machine = `The ${program.name} machine that serves ${unwatched.path} on ${unwatched.node}`;
	return [...sentences, `${machine} is not watched, because ${why}`];
}
