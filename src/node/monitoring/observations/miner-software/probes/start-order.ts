/**
 * Finds the order in which the machines of a stopped program can start without losing a sector.
 *
 * A "prover" here is a machine of that program which makes WindowPoSt, and not a member of the mesh.
 *
 * Invariant: a prover that starts in an open deadline reads at once, and skips the stores that no machine serves yet. So
 * an order is safe only if every store is served by the time the first prover runs.
 *
 * Example: post-1 proves and has the store A, and store-1 has B. Then store-1 starts first. If store-1 proves too, no
 * order is safe, and one of them must start without its proving.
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

/** The prover that can start first, once the machines that do not prove are running. `needed` are store keys. */
export function firstProver<T extends Machine>(machines: readonly T[], needed: readonly string[]): T | undefined {
	const served = new Set(machines.flatMap(({ proves, stores }) => (!proves && stores) || []));
	const rest = needed.filter((key) => !served.has(key));
	return machines.find(({ proves, stores }) => proves && rest.every((key) => stores?.includes(key)));
}

/** Begins the advice of an outage with the order. `unserved` are the keys of the stores whose sectors it would skip. */
export function withStartOrder(result: Result, own: readonly SharedMachine[], unserved: readonly string[]): Result {
	const down = own.filter(({ isUp }) => !isUp).map((one) => ({ ...one, proves: one.provesFor.includes(result.miner) }));
	const { name, workers, withoutProving } = PROGRAMS[result.record.program];
	const servers = down.filter(({ stores }) => stores?.some((key) => unserved.includes(key)));
	const safeFirst = firstProver(down, unserved);
	const first = safeFirst ?? servers.find(({ proves }) => proves);
	const before = servers.filter((one) => one !== first && !one.proves);
	const hosts = listText(
		before.map(({ address }) => address),
		'machines',
	);
	const sentences: string[] = [];
	if (safeFirst === undefined && first !== undefined && withoutProving !== undefined) {
		sentences.push(
			`Do not simply start all machines: the first one would skip the sectors of the others. First start ${name} on every machine except ${first.address}, ${withoutProving}. When they answer, start that last one as usual.`,
			'Afterwards restore the settings of one machine at a time, when `poster-node maintenance --software HOST` allows its restart.',
		);
	} else if (before.length > 0) {
		const isWorker = before.some(({ workerFor }) => workerFor !== undefined);
		const process = isWorker ? `the ${workers?.name}` : name;
		sentences.push(`First make sure that ${process} runs on ${hosts}, or the proofs will skip the sectors there.`);
	}
	// The order among the provers matters only if another one would skip a store by starting first.
	if (safeFirst !== undefined && down.some((one) => one.proves && !firstProver([one, ...before], unserved)))
		sentences.push(`Of the machines that make WindowPoSt, ${safeFirst.address} must run first.`);
	const hasStorageWorkers = own.some(({ workerFor, stores }) => workerFor !== undefined && stores?.length);
	if (workers !== undefined && hasStorageWorkers && down.some(({ proves }) => proves))
		sentences.push(workers.startRisk);
	// The page shows the advice of its first fault, which must then be about the prover that starts first.
	const faults = result.faults.toSorted(
		(a, b) => Number(b.host === first?.address) - Number(a.host === first?.address),
	);
	if (sentences.length === 0) return result;
	const adviceOf = ({ advice, needsNoStart }: Fault): string =>
		(needsNoStart ? [advice, 'If you restart it, keep this order.', ...sentences] : [...sentences, advice]).join(' ');
	return { ...result, faults: faults.map((fault) => ({ ...fault, advice: adviceOf(fault) })) };
}
