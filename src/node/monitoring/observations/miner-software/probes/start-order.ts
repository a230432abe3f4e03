/**
 * When all of the miner software is down, as after a power cut, the order in which its machines start matters. A
 * machine that makes WindowPoSt (a "prover" in this file) begins on the open deadline as soon as it runs. It skips the
 * sectors of every storage path ("store") whose machine has not started yet, and those become faulty.
 *
 * So `withStartOrder` adds a safe order to the advice of `miner-software-down`. An order is safe if every store is
 * served by the time the first prover runs.
 *
 * Example: the machines a and b are both down.
 *
 *     a                      b                      advice
 *     proves, has a store    only has a store       start b first
 *     proves, has a store    only proves            start a first
 *     proves, has a store    proves, has a store    no order is safe: start b with its proving off, and then a
 */

import { listText } from '../../../../../text/lists.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import type { SharedMachine } from './machines.ts';
import type { Result } from './software-alarms.ts';
import type { Fault } from './software-faults.ts';

interface Machine extends Pick<SharedMachine, 'address' | 'stores'> {
	/** It begins a WindowPoSt on its own. */
	readonly proves: boolean;
}

/**
 * Finds a prover that can start before the other provers without skipping a sector. The machines that do not prove are
 * assumed to run by then, so the prover itself must have all the other `neededStores`.
 */
export function firstProver<T extends Machine>(
	machines: readonly T[],
	neededStores: ReadonlySet<string>,
): T | undefined {
	const servedStores = new Set(machines.filter(({ proves }) => !proves).flatMap(({ stores }) => stores ?? []));
	const remainingStores = neededStores.difference(servedStores);
	return machines.find(({ proves, stores }) => proves && remainingStores.isSubsetOf(new Set(stores)));
}

/**
 * `outage` has one fault, with its own advice, for each machine that has failed its probe. `neededStores` are the keys
 * of the stores with sectors that no running machine serves.
 */
export function withStartOrder(
	outage: Result,
	machines: readonly SharedMachine[],
	neededStores: ReadonlySet<string>,
): Result {
	const { name, workers, withoutProving } = PROGRAMS[outage.record.program];
	const down = machines
		.filter(({ isUp }) => !isUp)
		.map((machine) => ({ ...machine, proves: machine.provesFor.includes(outage.miner) }));
	const hasNeededStore = ({ stores }: Machine): boolean => stores?.some((key) => neededStores.has(key)) ?? false;
	const provers = down.filter(({ proves }) => proves);
	const storageOnly = down.filter((machine) => !machine.proves && hasNeededStore(machine));
	const safeProver = firstProver(down, neededStores);
	const chosenProver = safeProver ?? provers.find(hasNeededStore);
	const order: string[] = [];

	// What must run before the chosen prover.
	const hasNoSafeOrder = safeProver === undefined && chosenProver !== undefined;
	if (hasNoSafeOrder && withoutProving !== undefined) {
		order.push(
			`Do not simply start all machines: the first one would skip the sectors of the others. First start ${name} on every machine except ${chosenProver.address}, ${withoutProving}. When they answer, start that last one as usual.`,
			'Afterwards restore the settings of one machine at a time, when `poster-node maintenance --software HOST` allows its restart.',
		);
	} else if (storageOnly.length > 0) {
		const process = storageOnly.some(isWorker) ? `the ${workers?.name}` : name;
		const addresses = storageOnly.map(({ address }) => address);
		const hosts = listText(addresses, 'machines');
		order.push(`First make sure that ${process} runs on ${hosts}, or the proofs will skip the sectors there.`);
	}

	// The order among the provers matters only if one of them would skip a store by starting first.
	const wouldSkip = (prover: Machine): boolean => firstProver([prover, ...storageOnly], neededStores) === undefined;
	if (safeProver !== undefined && provers.some(wouldSkip))
		order.push(`Of the machines that make WindowPoSt, ${safeProver.address} must run first.`);

	// A program that reads sectors through workers has a warning of its own about starting.
	const hasStorageWorkers = machines.some((machine) => isWorker(machine) && machine.stores?.length);
	if (workers !== undefined && hasStorageWorkers && provers.length > 0) order.push(workers.startRisk);
	if (order.length === 0) return outage;

	// The alarm shows the advice of its first fault, so the chosen prover's fault goes to the front.
	const isChosen = ({ host }: Fault): boolean => host === chosenProver?.address;
	const faults = outage.faults.toSorted((a, b) => Number(isChosen(b)) - Number(isChosen(a)));
	return { ...outage, faults: faults.map((fault) => ({ ...fault, advice: adviceWithOrder(fault, order) })) };
}

/** A worker is a helper process of the program, such as a lotus-worker. */
function isWorker({ workerFor }: SharedMachine): boolean {
	return workerFor !== undefined;
}

/** The order comes first, unless the machine is running and needs another repair before any restart. */
function adviceWithOrder({ advice, needsNoStart }: Fault, order: readonly string[]): string {
	if (needsNoStart) return [advice, 'If you restart it, keep this order.', ...order].join(' ');
	return [...order, advice].join(' ');
}
