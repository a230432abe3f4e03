/**
 * The miner software ("the program") can answer its probe and still be unable to prove, because it leaves its proofs to
 * workers that are dead. So software-watch.ts passes each round's results through `withWorkers`, which adds two kinds
 * of fault: a kind of proof for which no worker is left, and each single worker that does not answer.
 *
 * Invariant: a kind of proof that an adapter of the mesh takes needs no worker. A failed adapter has its own alarm.
 *
 * Example: gpu-1 is the only WindowPoSt worker of a lotus-miner whose own prover is off. If gpu-1 dies, the program
 * counts as down. But if the operator attaches the mesh and then shuts gpu-1 down, lotus-miner stops listing it and
 * lacks nothing. gpu-1 then counts as retired.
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
	const withFaults = results.map((result) => {
		// `caller-process` is the result for the program's machines. Workers do not affect the one for its full nodes.
		if (result.part !== 'caller-process') return result;
		return { ...result, ...withDeadWorkers(withMissingWorkers(ports, result, machines), watched) };
	});

	// A worker is retired if the program no longer lists it (`isDetached`), and has all the workers that it needs.
	const faults = withFaults.flatMap((result) => (result.part === 'caller-process' ? result.faults : []));
	const lacksWorker = faults.some(({ isSelfReported }) => isSelfReported);
	const retired = watched.flatMap(({ address, isDetached }) => (isDetached && !lacksWorker ? address : []));
	const updatedMachines = machines.map((one) => (retired.includes(one.address) ? { ...one, workerFor: [] } : one));
	return { results: withFaults, machines: updatedMachines };
}

/**
 * A running program that proves only through workers fails without one, like a machine that does not answer. These
 * faults are marked `isSelfReported`, which is how `withWorkers` and `withDeadWorkers` recognize them.
 */
function withMissingWorkers(
	{ members, values, health }: Ports,
	result: Result,
	probedHere: readonly SharedMachine[],
): Result {
	const { record, miner, state, maySend } = result;
	const { missingWorker } = PROGRAMS[record.program];
	if (missingWorker === undefined || state !== 'works') return result;
	const setups = setupsIn(values);
	const adapters = offersFor(members.list(), setups, miner);
	const kinds = maySend ? (['window', 'winning'] as const) : (['winning'] as const);
	const kindsWithoutAdapter = kinds.filter((kind) => !adapters.some((adapter) => adapter[kind]));
	const probedElsewhere = probedMachines(values, members.list(), miner).filter(({ namedBy }) => !namedBy.self);
	const sectors = health.summaries().find(({ minerId }) => minerId === miner);
	const probed = [...probedHere, ...probedElsewhere];
	const setup = withProbedWorkers(setups(record.program, miner), probed, sectors);
	const faults = kindsWithoutAdapter
		.flatMap((kind) => missingWorker(setup, kind) ?? [])
		.map((problem) => ({ ...problem, host: (probedHere[0] as SharedMachine).address, isSelfReported: true }));
	if (faults.length === 0) return result;
	// Without a WindowPoSt worker, the program can still mine (`sparesBlocks`) but counts as down. Without a WinningPoSt
	// worker, it loses only its blocks.
	const lacksWindow = faults.some(({ sparesBlocks }) => sparesBlocks);
	if (!lacksWindow) return { ...result, faults, minesBlocks: false };
	const undoubted = probed.map(({ address, isUp, downListMs }) => ({ address, isUp, downListMs }));
	const ifTrusted = withProbedWorkers(setups(record.program, miner), undoubted, sectors);
	return { ...result, faults, state: 'down', isOnlyDoubted: missingWorker(ifTrusted, 'window') === undefined };
}
