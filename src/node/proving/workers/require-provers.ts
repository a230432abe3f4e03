/** Waits for a node's provers to start, so that a broken one is reported before its first job. */

import { isPosterError } from '../../../domain/errors.ts';
import type { NativeProverSlot } from '../../../io/native/proving/prover.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { GpuNeed } from '../../../ports/prover.ts';
import type { OwnProver } from './builtin-provers.ts';

/** How long start-up waits for a prover. A worker of the wrong version rejects its arguments at once. */
export const NATIVE_REFUSAL_MS = 5_000;

export interface StartedProvers {
	/**
	 * The entries of `[prover] slots`. Each runs our worker, unless it is foreign: its `worker` names another program.
	 */
	readonly own: readonly OwnProver[];
	/** Third-party programs are started but not awaited. */
	readonly external: readonly NativeProverSlot[];
	/** Set only for the built-in worker. */
	readonly winning: NativeProverSlot | undefined;
}

/** For a node's start. Asking a slot for its `gpus` starts its worker, also on a CPU. `needs` is by slot. */
export async function startProvers(
	{ own, external, winning }: StartedProvers,
	needs: ReadonlyMap<string, GpuNeed>,
	clock: Clock,
): Promise<void> {
	const foreign = own.filter(isForeign);
	const ours = own.filter((prover) => !isForeign(prover));
	// A failure is logged, and repeated failures take the slot out of service.
	for (const slot of [...foreign.map(({ native }) => native), ...external]) slot.gpus().catch(() => undefined);
	const starts = ours.map(({ native, watch }) => watch?.start(needs.get(native.name)) ?? requireStart(native));
	if (winning !== undefined) starts.push(requireStart(winning));
	await Promise.all(starts.map((start) => waitBriefly(start, clock)));
}

/** For a command that cannot wait for a repair. It also rejects if all slots are GPUs that cannot work. */
export async function requireProvers(provers: StartedProvers, clock: Clock): Promise<void> {
	await startProvers(provers, new Map(), clock);
	const faults = await Promise.all(provers.own.map(gpuFault));
	const hasUsableSlot = faults.includes(undefined) || provers.external.length > 0;
	if (faults.length > 0 && !hasUsableSlot) throw faults[0];
}

/** For each slot, a function that starts its program and rejects if the slot cannot work. */
export function probeProvers({ own, external }: StartedProvers): Map<string, () => Promise<unknown>> {
	const probe = async (prover: OwnProver): Promise<void> => {
		const error = await gpuFault(prover);
		if (error !== undefined) throw error;
		await prover.native.gpus();
	};
	return new Map<string, () => Promise<unknown>>([
		...own.map((prover) => [prover.native.name, () => probe(prover)] as const),
		...external.map((slot) => [slot.name, () => slot.gpus()] as const),
	]);
}

function isForeign({ config }: OwnProver): boolean {
	return config.worker !== undefined;
}

async function gpuFault({ watch }: OwnProver): Promise<Error | undefined> {
	await watch?.start();
	return watch?.health.why;
}

/** Only rejected arguments are fatal. Other failures may be temporary, and the worker is restarted. */
async function requireStart(slot: NativeProverSlot): Promise<void> {
	try {
		await slot.gpus();
	} catch (error) {
		if (!isPosterError(error) || error.code === 'native-refused') throw error;
	}
}

function waitBriefly(start: Promise<void>, clock: Clock): Promise<void> {
	const late = Promise.withResolvers<void>();
	return Promise.race([start, late.promise]).finally(clock.after(NATIVE_REFUSAL_MS, late.resolve));
}
