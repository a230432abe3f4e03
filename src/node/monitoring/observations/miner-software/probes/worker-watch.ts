/**
 * Adds a program's workers to a round of probes, and decides what their failures mean for its miner.
 *
 * Invariant: an adapter is a worker too, and has its own alarm. So only the proofs that no adapter takes need another one.
 *
 * Example: gpu-1 is the only WindowPoSt worker of a program without its own prover. If it dies, the program counts as
 * down. If an adapter takes those proofs, and gpu-1 is stopped so that the program forgets it, it is retired.
 */
import type { ActorId } from '../../../../../domain/ids.ts';
import type { MinerSoftware } from '../../../../base/config/resolve/miner-software.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { setupsIn } from '../../../../programs/common/setup.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import type { MemberDirectory } from '../../members/members.ts';
import type { Health } from '../../sectors/api.ts';
import { offersFor } from '../find-software.ts';
import { type ProbedWorkers, probeWorkers, withProbedWorkers, workersOf } from './machine-workers.ts';
import { probedMachines, type SharedMachine } from './machines.ts';
import type { Result } from './software-alarms.ts';
import { withDeadWorkers, withWorkers } from './software-faults.ts';

type Ports = Needs<'http' | 'machine' | 'values'> & {
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly health: Pick<Health, 'summaries'>;
};

/** What one round has found for one record. */
interface Round {
	readonly results: readonly Result[];
	readonly machines: SharedMachine[];
}

export class WorkerWatch {
	readonly #ports: Ports;
	readonly #needsWindow: (miner: ActorId) => boolean;

	constructor(ports: Ports, needsWindow: (miner: ActorId) => boolean) {
		this.#ports = ports;
		this.#needsWindow = needsWindow;
	}

	async probe(record: MinerSoftware, signal: AbortSignal): Promise<ProbedWorkers> {
		const { localStores, workers } = workersOf(record, this.#ports, this.#ports.health.summaries());
		return { localStores, workers: await probeWorkers(PROGRAMS[record.program], workers, this.#ports.http, signal) };
	}

	addTo({ results, machines }: Round, { workers }: ProbedWorkers): Round {
		const watched = workers.filter(({ address }) => machines.some((one) => one.address === address));
		const judged = results.map((result) => {
			if (result.part !== 'caller-process') return result;
			return { ...result, ...withDeadWorkers(this.#withMissingWorkers(result, machines), watched) };
		});
		// A PoSt worker that the program has forgotten, and does not miss, is retired.
		const isMissed = judged.some(
			({ part, faults }) => part === 'caller-process' && faults.some((one) => one.isSelfReported),
		);
		const retired = watched.flatMap(({ address, isDetached }) => (isDetached && !isMissed ? address : []));
		return {
			results: judged,
			machines: machines.map((one) => (retired.includes(one.address) ? { ...one, workerFor: [] } : one)),
		};
	}

	#withMissingWorkers(result: Result, own: readonly SharedMachine[]): Result {
		const { record, miner } = result;
		const program = PROGRAMS[record.program];
		if (program.missingWorker === undefined) return result;
		const { members, values, health } = this.#ports;
		const all = members.list();
		const setups = setupsIn(values);
		const offers = offersFor(all, setups, miner);
		const kinds = this.#needsWindow(miner) ? (['window', 'winning'] as const) : (['winning'] as const);
		const needed = kinds.filter((kind) => !offers.some((offer) => offer[kind]));
		const others = all.filter(({ self }) => !self);
		const machines = [...own, ...probedMachines(values, others, miner)];
		const sectors = health.summaries().find(({ minerId }) => minerId === miner);
		const setup = withProbedWorkers(setups(record.program, miner), machines, sectors);
		return { ...result, ...withWorkers(result, (own[0] as SharedMachine).address, { program, setup }, needed) };
	}
}
