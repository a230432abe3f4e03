/**
 * Adds a program's workers to a round of probes, and decides what their failures mean for its miner.
 *
 * Invariant: an adapter is a worker too, and has its own alarm. So only the proofs that no adapter takes need another one.
 *
 * Example: gpu-1 is the only WindowPoSt worker of a program without its own prover. If it dies, the program counts as
 * down. If an adapter takes those proofs, and gpu-1 is stopped so that the program forgets it, it is retired.
 */
import type { Needs } from '../../../../base/node-base.ts';
import { setupsIn } from '../../../../programs/common/setup.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import type { MemberDirectory } from '../../members/members.ts';
import type { Health } from '../../sectors/api.ts';
import { offersFor } from '../find-software.ts';
import { type ProbedWorker, withProbedWorkers } from './machine-workers.ts';
import { probedMachines, type SharedMachine } from './machines.ts';
import type { Result } from './software-alarms.ts';
import { withDeadWorkers } from './software-faults.ts';

type Ports = Needs<'values'> & {
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly health: Pick<Health, 'summaries'>;
};

/** What one round has found for one record. */
interface Round {
	readonly results: readonly Result[];
	readonly machines: SharedMachine[];
}

export function withWorkers(ports: Ports, { results, machines }: Round, workers: readonly ProbedWorker[]): Round {
	const watched = workers.filter(({ address }) => machines.some((one) => one.address === address));
	const judged = results.map((result) => {
		if (result.part !== 'caller-process') return result;
		return { ...result, ...withDeadWorkers(withMissingWorkers(ports, result, machines), watched) };
	});
	// A PoSt worker that the program has forgotten, and does not miss, is retired.
	const faults = judged.flatMap((result) => (result.part === 'caller-process' ? result.faults : []));
	// If the program has forgotten a PoSt worker and has all the workers that it needs, that one was retired.
	const isMissed = faults.some(({ isSelfReported }) => isSelfReported);
	const retired = watched.flatMap(({ address, isDetached }) => (isDetached && !isMissed ? address : []));
	return {
		results: judged,
		machines: machines.map((one) => (retired.includes(one.address) ? { ...one, workerFor: [] } : one)),
	};
}

/**
 * A running program that proves only through workers fails without one, like a machine that does not answer. These
 * faults are marked `isSelfReported`, which is how `withWorkers` and `withDeadWorkers` recognize them.
 */
function withMissingWorkers({ members, values, health }: Ports, result: Result, own: readonly SharedMachine[]): Result {
	const { record, miner, state, needsWindow } = result;
	const { missingWorker } = PROGRAMS[record.program];
	if (missingWorker === undefined || state !== 'works') return result;
	const setups = setupsIn(values);
	const offers = offersFor(members.list(), setups, miner);
	const kinds = needsWindow ? (['window', 'winning'] as const) : (['winning'] as const);
	const needed = kinds.filter((kind) => !offers.some((offer) => offer[kind]));
	const ofOthers = probedMachines(values, members.list(), miner).filter(({ namedBy }) => !namedBy.self);
	const sectors = health.summaries().find(({ minerId }) => minerId === miner);
	const setup = withProbedWorkers(setups(record.program, miner), [...own, ...ofOthers], sectors);
	const faults = needed
		.flatMap((kind) => missingWorker(setup, kind) ?? [])
		.map((problem) => ({ ...problem, host: (own[0] as SharedMachine).address, isSelfReported: true }));
	if (faults.length === 0) return result;
	// Of these faults, only a missing WindowPoSt worker spares the blocks.
	const lacksWindow = faults.some(({ sparesBlocks }) => sparesBlocks);
	return lacksWindow ? { ...result, faults, state: 'down' } : { ...result, faults, minesBlocks: false };
}
