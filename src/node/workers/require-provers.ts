/** Waits for the provers of a node to start, so that one that cannot prove is known before its first job. */
import type { NativeComponents } from '../../adapters/native/native-child.ts';
import type { NativeProverSlot } from '../../adapters/native/prover.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { OwnProver } from './builtin-provers.ts';

export interface StartedProvers {
	readonly own: readonly OwnProver[];
	/** These, and own slots with a program of somebody else, are started and not waited for. */
	readonly external: readonly NativeProverSlot[];
	/** If it is our own program. */
	readonly winning: NativeProverSlot | undefined;
	/** To prove is all that the node is for. */
	readonly isAll: boolean;
}

export async function requireProvers(
	{ own, external, winning, isAll }: StartedProvers,
	{ clock, log }: NativeComponents,
): Promise<void> {
	const [foreign, ours] = [own.filter(isForeign), own.filter((prover) => !isForeign(prover))];
	const required = ours.map(({ config, first }) =>
		config.kind === 'gpu' ? findGpu(first) : requireStart(first, clock),
	);
	if (winning !== undefined) required.push(requireStart(winning, clock));
	for (const slot of [...foreign.map(({ first }) => first), ...external]) startForeign(slot);
	const lost = (await Promise.all(required)).filter((error) => error !== undefined);
	// A device that is gone takes the others of the machine, its storage and its full node from nobody.
	if (lost[0] !== undefined && isAll && lost.length === own.length + external.length) throw lost[0];
	for (const error of lost) log.error({ error }, 'a GPU is not there: its slot goes out of service until it is');
}

function isForeign({ config }: OwnProver): boolean {
	return config.worker !== undefined;
}

/** What ends it in another way may be over in a moment: it is started again. */
async function requireStart(slot: NativeProverSlot, clock: Clock): Promise<undefined> {
	const patience = new AbortController();
	const cancel = clock.after(limits.nativeRefusalMs, () =>
		patience.abort(
			new PosterError('native-start-timeout', `the worker of ${slot.name} is not waited for any longer`, {
				advice: 'The node starts without it: its own lines in the log say why it is not ready.',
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

/** A failure is in the log, and puts the slot out of service when it repeats. */
function startForeign(slot: NativeProverSlot): void {
	slot.gpus().catch(() => undefined);
}

/** Resolves to what is wrong with a slot whose worker finds no device, or dies or hangs over its driver. */
async function findGpu(slot: NativeProverSlot): Promise<PosterError | undefined> {
	try {
		if ((await slot.gpus()).length > 0) return undefined;
	} catch (error) {
		if (!isPosterError(error) || error.code === 'native-refused') throw error;
		return error;
	}
	return new PosterError(
		'prover-no-gpu',
		`the slot ${slot.name} is a GPU, and its native worker would prove on the CPU`,
		{
			advice:
				'The driver shows it no device, or it is built without GPU support: see nvidia-smi, `device` of the slot and [native] gpu_worker, or use CPU slots.',
			meta: { slot: slot.name },
		},
	);
}
