/**
 * Remembers the machines of the miner software from one round of probes to the next: whether each is up, when it last
 * stopped or started, and which storage paths ("stores") it serves. Standby uses this to decide whether it can trust
 * the software with a deadline (standby/soundness.ts).
 *
 * In each round, software-watch.ts calls `describe` for each entry of [[miner_software]], and then `publish` once.
 *
 * Invariant: a machine that does not answer keeps its miners and its stores, also across a restart of this node. They
 * tell what its outage costs.
 *
 * Example: store-1 serves the store A, and stops answering at epoch 100. Its entry gets `isUp: false` and `failedEpoch:
 * 100`, and still lists A. When it returns at 110, `failedEpoch` becomes 110.
 */

import { expected, isPosterError } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { RpcTarget } from '../../../../../miner-protocols/rpc-client.ts';
import type { MinerSoftware } from '../../../../base/config/resolve/miner-software.ts';
import { pagesOf } from '../../../../base/messaging/pages.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import { otherSenderNotes } from '../other-sender.ts';
import { type Redate, staleDates } from '../stale-dates.ts';
import type { ProbedWorker, ProbedWorkers } from './machine-workers.ts';
import { type Cluster, MACHINES, type SharedMachine, storeKey } from './machines.ts';
import { type Server, targetsOf } from './probe.ts';
import { UnrecordedMachines } from './unrecorded-machines.ts';

/** The pause between two readings of a machine's stores doubles from the first of these times to the second. */
const FIRST_PAUSE_MS = 30_000;
const MAX_PAUSE_MS = 300_000;
/** One machine's entry must fit into one statement. */
const MAX_STORES = 6_000;

type Ports = Needs<'clock' | 'log' | 'http' | 'core' | 'values'>;

export class MachineWatch {
	readonly #ports: Ports;
	readonly #nextRedate: () => Redate;
	readonly #unrecorded: UnrecordedMachines;
	/** By host: when its stores are read next. */
	readonly #storeReadings = new Map<string, { readonly pauseMs: number; readonly dueMs: number }>();
	/** The previous round's list. Undefined in the first round, which takes the list of the previous run. */
	#clusters: readonly Cluster[] | undefined;

	constructor(ports: Ports) {
		this.#ports = ports;
		this.#nextRedate = staleDates(ports);
		this.#unrecorded = new UnrecordedMachines(ports.http);
	}

	/** `servers` are this round's answers, in the order of the record's `api`. */
	async describe(
		record: MinerSoftware,
		servers: readonly Server[],
		{ localStores, workers, readWallMs, missingProofs }: ProbedWorkers,
		signal: AbortSignal,
	): Promise<SharedMachine[]> {
		const previousByAddress = new Map(
			this.#previous().flatMap(({ machines }) => machines.map((one) => [one.address, one])),
		);
		const targets = targetsOf(record).machines;
		// Further machines matter only once no recorded one makes WindowPoSt.
		const lister = servers.some(({ isOff }) => isOff === false) ? undefined : servers.find(({ isOff }) => isOff);
		const describeServer = async (server: Server, index: number): Promise<SharedMachine> => {
			const { host, problem, isRefusing = false, idle, isOff, miners, session } = server;
			const before = previousByAddress.get(host) ?? newMachine(host);
			// Its stores can change with a restart, so we ask for them more often after one.
			if (problem !== undefined || hasRestarted(before, session)) this.#scheduleStoreReading(host, FIRST_PAUSE_MS);
			// A machine that only refuses our token is up, and may have got other tasks.
			const { isOff: _, unrecorded: __, ...withoutTasks } = before;
			if (isRefusing) return this.#withState(withoutTasks, true);
			if (problem !== undefined) return this.#withState(before, false);
			const proves = (miner: ActorId): boolean => idle === undefined && (miners?.includes(miner) ?? true);
			const target = targets[index] as RpcTarget;
			const stores = await this.#storesIfDue(record, before, target, signal);
			const unrecorded =
				server === lister &&
				((await this.#unrecorded.find(PROGRAMS[record.program], servers, target, signal)) ?? before.unrecorded ?? null);
			return {
				...this.#withState(withoutTasks, true, session),
				...(unrecorded !== false && { unrecorded }),
				...(isOff !== undefined && { isOff }),
				provesFor: record.miners?.filter(proves) ?? [],
				stores: stores ?? localStores ?? before.stores,
			};
		};
		const describeWorker = ({ address, problem, stores, proofs }: ProbedWorker): SharedMachine[] => {
			const isUp = problem === undefined;
			// A worker joins the list only once it has answered, because it may be in a network that we cannot reach.
			const before = previousByAddress.get(address) ?? (isUp ? newMachine(address) : undefined);
			if (before === undefined) return [];
			const isMissing = !isUp && readWallMs !== undefined && proofs?.some((kind) => missingProofs?.includes(kind));
			const machine = {
				...this.#withState(before, isUp),
				...(isMissing && { downListMs: readWallMs, doubtedListMs: readWallMs }),
				stores,
				workerFor: proofs ?? [],
			};
			// One probe can fail by chance, and all fail if our own link is broken.
			const hasStopped = !isUp && !before.isUp && servers.some((server) => server.problem === undefined);
			const isNoted = hasStopped && readWallMs !== undefined && proofs?.includes('window');
			return [this.#withDoubt(isNoted ? { ...machine, stoppedListMs: readWallMs } : machine, record, readWallMs)];
		};
		return [...(await Promise.all(servers.map(describeServer))), ...workers.flatMap(describeWorker)];
	}

	publish(found: readonly Cluster[]): void {
		const redate = this.#nextRedate();
		const clusters = found.map(({ machines, ...cluster }) => ({
			...cluster,
			machines: machines.map((one) => redated(one, redate)),
		}));
		const parts = clusters.flatMap((cluster) =>
			pagesOf(cluster.machines).map((machines) => ({ ...cluster, machines })),
		);
		if (clusters.length + this.#previous().length > 0) this.#ports.values.publishPages(MACHINES, '', pagesOf(parts));
		this.#clusters = clusters;
	}

	/**
	 * Applies a probe to a machine's entry. `failedEpoch` dates its last stop or start, and `watchedEpoch` says since
	 * when we would have noticed one. `session` is an id that changes with each start of its process.
	 */
	#withState(before: SharedMachine, isUp: boolean, session?: string): SharedMachine {
		const epoch = this.#ports.core.epoch();
		const hasChanged = isUp !== before.isUp || hasRestarted(before, session);
		// It may have restarted while this node was down. Only an unchanged session shows that it has not.
		const hasSameSession = session !== undefined && session === before.session;
		const isFirstRound = this.#clusters === undefined;
		const hasGap = isFirstRound && isUp && !hasSameSession;
		const isRestarted = hasChanged && isUp && !hasSameSession;
		return {
			...before,
			isUp,
			failedEpoch: hasChanged ? epoch : before.failedEpoch,
			...(isRestarted && { restartEpoch: epoch }),
			...(hasGap && { watchedEpoch: epoch }),
			...(session !== undefined && { session }),
		};
	}

	/** Sets a worker's `doubtedListMs`. A later proof of the program ends that doubt, and `stoppedListMs` too. */
	#withDoubt(worker: SharedMachine, { miners }: MinerSoftware, readWallMs: number | undefined): SharedMachine {
		const { core, values } = this.#ports;
		const { doubtedListMs, stoppedListMs, ...undoubted } = worker;
		const changedEpoch = worker.failedEpoch ?? Infinity;
		const hasPaged = !worker.isUp && core.epoch() - changedEpoch >= limits.restartEpochs;
		if (hasPaged && readWallMs !== undefined) return { ...worker, doubtedListMs: readWallMs };
		// Lotus uses a worker that has both tasks only for WindowPoSt.
		const provesOnlyBlocks = worker.workerFor?.join() === 'winning';
		if ((doubtedListMs ?? stoppedListMs) === undefined || !worker.isUp || provesOnlyBlocks) return worker;
		const notes = (miners ?? []).flatMap((miner) => otherSenderNotes(values, miner));
		return notes.some(({ landedEpoch = -1 }) => landedEpoch > changedEpoch) ? undoubted : worker;
	}

	#previous(): readonly Cluster[] {
		const { core, values } = this.#ports;
		return this.#clusters ?? values.list(MACHINES).flatMap(({ author, value }) => (author === core.self ? value : []));
	}

	async #storesIfDue(
		{ program }: MinerSoftware,
		{ address: host, stores: known }: SharedMachine,
		target: RpcTarget,
		signal: AbortSignal,
	): Promise<string[] | undefined> {
		const { clock, log, http } = this.#ports;
		const last = this.#storeReadings.get(host);
		if (last !== undefined && clock.now() < last.dueMs) return undefined;
		const pauseMs = last === undefined ? FIRST_PAUSE_MS : Math.min(2 * last.pauseMs, MAX_PAUSE_MS);
		this.#scheduleStoreReading(host, pauseMs);
		const ids = await PROGRAMS[program].readStores?.(target, http, signal).catch(expected);
		if (!ids || isPosterError(ids)) return undefined;
		// Curio names no stores for 6 minutes after its start. The pause reaches its maximum only after 7.5 minutes.
		if (ids.length === 0 && known !== null && pauseMs < MAX_PAUSE_MS) return undefined;
		if (ids.length > MAX_STORES)
			log.warn({ host }, `only ${MAX_STORES} stores of this machine are watched; attach the others to another machine`);
		return ids.map(storeKey).sort().slice(0, MAX_STORES);
	}

	#scheduleStoreReading(host: string, pauseMs: number): void {
		this.#storeReadings.set(host, { pauseMs, dueMs: this.#ports.clock.now() + pauseMs });
	}
}

function redated(machine: SharedMachine, redate: Redate): SharedMachine {
	const dated = { ...machine };
	for (const key of ['failedEpoch', 'restartEpoch', 'watchedEpoch'] as const)
		if (typeof dated[key] === 'number') dated[key] = redate(dated[key]);
	return dated;
}

/** `publish` replaces the -1 with the current epoch. */
function newMachine(address: string): SharedMachine {
	return { address, isUp: true, provesFor: [], stores: null, failedEpoch: null, watchedEpoch: -1 };
}

function hasRestarted(before: SharedMachine, session: string | undefined): boolean {
	return session !== undefined && before.session !== undefined && session !== before.session;
}
