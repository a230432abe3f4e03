/**
 * Keeps and publishes this node's list of the machines of the miner software (machines.ts).
 *
 * Invariant: a machine that does not answer keeps its tasks and its stores, also across a restart of this node. They
 * tell what its outage costs.
 *
 * This is the only memory of when a single machine has stopped or started. Any member with the record keeps it, also
 * without a full node, and standby compares their lists (standby/soundness.ts).
 */

import type { RpcTarget } from '../../../../../compat/rpc-client.ts';
import { expected, isPosterError } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import type { MinerSoftware } from '../../../../base/config/resolve/miner-software.ts';
import { fitStatement } from '../../../../base/messaging/bounds.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import type { ProbedWorker, ProbedWorkers } from './machine-workers.ts';
import { type Cluster, MACHINES, type SharedMachine, storeKey } from './machines.ts';
import { type Server, targetsOf } from './probe.ts';

/** The pause between two readings of a machine's stores doubles from the first of these times to the second. */
const FIRST_PAUSE_MS = 30_000;
const MAX_PAUSE_MS = 300_000;

type Ports = Needs<'clock' | 'http' | 'core' | 'values'>;

export class MachineWatch {
	readonly #ports: Ports;
	/** By host: when its stores are read next. */
	readonly #readings = new Map<string, { readonly pauseMs: number; readonly dueMs: number }>();
	/** The previous round's list. Undefined in the first round, which takes the list of the previous run. */
	#clusters: readonly Cluster[] | undefined;

	constructor(ports: Ports) {
		this.#ports = ports;
	}

	/** `servers` are this round's answers, in the order of the record's `api`. */
	async describe(
		record: MinerSoftware,
		servers: readonly Server[],
		{ localStores, workers }: ProbedWorkers,
		signal: AbortSignal,
	): Promise<SharedMachine[]> {
		const known = new Map(this.#previous().flatMap(({ machines }) => machines.map((one) => [one.address, one])));
		const targets = targetsOf(record).machines;
		const describeOne = async (server: Server, index: number): Promise<SharedMachine> => {
			const { host, problem, isRefusing = false, idle, miners, session } = server;
			const before = known.get(host) ?? newMachine(host);
			// A machine names no stores in the first seconds after its start, so we wait before we ask it again.
			if (problem !== undefined || hasRestarted(before, session)) this.#schedule(host, FIRST_PAUSE_MS);
			if (problem !== undefined) return this.#withState(before, isRefusing);
			const proves = (miner: ActorId): boolean => idle === undefined && (miners?.includes(miner) ?? true);
			const stores = await this.#storesIfDue(record, host, targets[index] as RpcTarget, signal);
			return {
				...this.#withState(before, true, session),
				provesFor: record.miners?.filter(proves) ?? [],
				stores: stores ?? localStores ?? before.stores,
			};
		};
		const describeWorker = ({ address, problem, stores, proofs }: ProbedWorker): SharedMachine[] => {
			const isUp = problem === undefined;
			const before = known.get(address) ?? (isUp ? newMachine(address) : undefined);
			return before === undefined ? [] : [{ ...this.#withState(before, isUp), stores, workerFor: proofs ?? [] }];
		};
		return [...(await Promise.all(servers.map(describeOne))), ...workers.flatMap(describeWorker)];
	}

	publish(clusters: readonly Cluster[]): void {
		if (clusters.length + this.#previous().length > 0) this.#ports.values.publish(MACHINES, '', fitStatement(clusters));
		this.#clusters = clusters;
	}

	#withState(before: SharedMachine, isUp: boolean, session?: string): SharedMachine {
		const epoch = this.#ports.core.epoch();
		const hasChanged = isUp !== before.isUp || hasRestarted(before, session);
		// It may have restarted while this node was down. Only an unchanged session shows that it has not.
		const hasGap = this.#clusters === undefined && isUp && (session === undefined || session !== before.session);
		// The epoch is -1 until a starting node has learned it. What we saw until then gets the first real epoch.
		return {
			...before,
			isUp,
			failedEpoch: hasChanged || before.failedEpoch === -1 ? epoch : before.failedEpoch,
			...((hasGap || before.watchedEpoch === -1) && { watchedEpoch: epoch }),
			...(session !== undefined && { session }),
		};
	}

	#previous(): readonly Cluster[] {
		const { core, values } = this.#ports;
		return this.#clusters ?? values.list(MACHINES).find(({ author }) => author === core.self)?.value ?? [];
	}

	async #storesIfDue(
		{ program }: MinerSoftware,
		host: string,
		target: RpcTarget,
		signal: AbortSignal,
	): Promise<string[] | undefined> {
		const { clock, http } = this.#ports;
		const last = this.#readings.get(host);
		if (last !== undefined && clock.now() < last.dueMs) return undefined;
		this.#schedule(host, last === undefined ? FIRST_PAUSE_MS : Math.min(2 * last.pauseMs, MAX_PAUSE_MS));
		const ids = await PROGRAMS[program].readStores?.(target, http, signal).catch(expected);
		if (isPosterError(ids)) return undefined;
		return ids?.map(storeKey).sort();
	}

	#schedule(host: string, pauseMs: number): void {
		this.#readings.set(host, { pauseMs, dueMs: this.#ports.clock.now() + pauseMs });
	}
}

function newMachine(address: string): SharedMachine {
	return { address, isUp: true, provesFor: [], stores: null, failedEpoch: null, watchedEpoch: -1 };
}

function hasRestarted(before: SharedMachine, session: string | undefined): boolean {
	return session !== undefined && before.session !== undefined && session !== before.session;
}
