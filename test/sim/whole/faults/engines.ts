/** Faults that strike each proof of a slot that stays in service. The node chooses the engines of such a slot. */
import { PosterError } from '../../../../src/domain/errors.ts';
import type { BuiltInWorker, ProverSlot } from '../../../../src/ports/prover.ts';
import type { World } from '../world.ts';
import { always, type FaultKinds, type Repair, withRole } from './fault.ts';

/** rust-fil-proofs takes this many times as long as the built-in prover (benchmarks.md). */
const STOCK_TIMES = 6;
const WORKER = { identity: { version: '0.7.0', device: 'cpu' }, memory: 'streaming', deaths: 0 } as BuiltInWorker;

/** Restarts the node with built-in slots. Until the repair, each proof fails after a quarter of an epoch. */
async function failProofs(world: World, name: string, errorOf: () => PosterError): Promise<Repair> {
	const machine = world.machine(name);
	const { hardware } = machine;
	const open = hardware.workers.bind(hardware);
	let isFailing = true;
	hardware.workers = (config, disks, ports) => {
		const workers = open(config, disks, ports);
		const sleep = (ms: number, signal: AbortSignal): Promise<void> =>
			ports.clock.sleep(ms, signal).catch(() => Promise.reject(new PosterError('prover-cancelled', 'cancelled')));
		const slots = workers.slots.map(
			(slot): ProverSlot => ({
				name: slot.name,
				watch: (changed) => slot.watch(changed),
				close: () => slot.close(),
				async prove(job, onPhase, signal) {
					const engine = job.stock ? 'stock' : 'own';
					onPhase({ phase: 'load', state: 'start', engine });
					if (isFailing) {
						await sleep(world.layout.epochMs / 4, signal);
						throw errorOf();
					}
					if (job.stock) await sleep((STOCK_TIMES - 1) * hardware.proveMs, signal);
					return { ...(await slot.prove(job, onPhase, signal)), engine };
				},
			}),
		);
		return { ...workers, slots, builtIn: new Map(slots.map((slot) => [slot, WORKER])) };
	};
	await machine.restart();
	return () => {
		isFailing = false;
	};
}

const killed = (): PosterError =>
	new PosterError('prover-crashed', 'the worker was ended by SIGKILL', { meta: { signal: 'SIGKILL' } });

export const ENGINE_FAULTS: FaultKinds = {
	// Another program takes the memory, and the kernel kills the worker.
	'proofs-killed': {
		places: withRole('prover'),
		needsProof: true,
		passes: always,
		inject: (world, name) => failProofs(world, name, killed),
	},
};
