/** Waits for a node's provers to start, so that a broken one is reported before its first job. */
import type { NativeComponents } from '../../../adapters/native/native-child.ts';
import type { NativeProverSlot } from '../../../adapters/native/prover.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { OwnProver } from './builtin-provers.ts';

/** How long start-up waits for a prover. A worker of the wrong version rejects its arguments at once. */
export const NATIVE_REFUSAL_MS = 5_000;

export interface StartedProvers {
	readonly own: readonly OwnProver[];
	/** Third-party programs are started but not awaited. */
	readonly external: readonly NativeProverSlot[];
	/** Set only for the built-in worker. */
	readonly winning: NativeProverSlot | undefined;
	/** The node has no storage or chain role. */
	readonly isProverOnly: boolean;
}

export async function requireProvers(
	{ own, external, winning, isProverOnly }: StartedProvers,
	{ clock, log }: NativeComponents,
): Promise<void> {
	const [foreign, ours] = [own.filter(isForeign), own.filter((prover) => !isForeign(prover))];
	const required = ours.map(({ config, first }) =>
		config.kind === 'gpu' ? findGpu(first) : requireStart(first, clock),
	);
	if (winning !== undefined) required.push(requireStart(winning, clock));
	for (const slot of [...foreign.map(({ first }) => first), ...external]) startForeign(slot);
	const lost = (await Promise.all(required)).filter((error) => error !== undefined);
	// A missing GPU stops the node only if it has no other slot or role.
	if (lost[0] !== undefined && isProverOnly && lost.length === own.length + external.length) throw lost[0];
	for (const error of lost) log.error({ error }, 'GPU not found: its slot is out of service until the GPU is back');
}

/** For each slot, a function that starts its program and rejects if the slot cannot work. */
export function probeProvers({
	own,
	external,
}: Pick<StartedProvers, 'own' | 'external'>): Map<string, () => Promise<unknown>> {
	const probe = async ({ config, first }: OwnProver): Promise<void> => {
		const error = config.kind === 'gpu' && config.worker === undefined ? await findGpu(first) : undefined;
		if (error !== undefined) throw error;
		await first.gpus();
	};
	return new Map<string, () => Promise<unknown>>([
		...own.map((prover) => [prover.first.name, () => probe(prover)] as const),
		...external.map((slot) => [slot.name, () => slot.gpus()] as const),
	]);
}

function isForeign({ config }: OwnProver): boolean {
	return config.worker !== undefined;
}

/** Only rejected arguments are fatal. Other failures may be temporary, and the worker is restarted. */
async function requireStart(slot: NativeProverSlot, clock: Clock): Promise<undefined> {
	const patience = new AbortController();
	const cancel = clock.after(NATIVE_REFUSAL_MS, () =>
		patience.abort(
			new PosterError('native-start-timeout', `the worker of ${slot.name} is not ready yet`, {
				advice: 'The node starts without it. See its stderr lines in the log.',
			}),
		),
	);
	try {
		await slot.gpus(patience.signal);
	} catch (error) {
		if (!isPosterError(error) || error.code === 'native-refused') throw error;
	} finally {
		cancel();
	}
}

/** A failure is logged, and repeated failures take the slot out of service. */
function startForeign(slot: NativeProverSlot): void {
	slot.gpus().catch(() => undefined);
}

/** Returns the error if the worker finds no GPU, crashes or hangs during start-up. */
async function findGpu(slot: NativeProverSlot): Promise<PosterError | undefined> {
	try {
		if ((await slot.gpus()).length > 0) return undefined;
	} catch (error) {
		if (!isPosterError(error) || error.code === 'native-refused') throw error;
		return error;
	}
	return new PosterError('prover-no-gpu', `the slot ${slot.name} is configured as a GPU, but its worker found none`, {
		advice:
			'Check nvidia-smi or clinfo, the `device` of the slot, and that [native] gpu_worker is a CUDA or OpenCL build. Or use CPU slots.',
		meta: { slot: slot.name },
	});
}
