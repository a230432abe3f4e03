/**
 * Lets `bench` test whether a new GPU makes valid proofs. Unlike a benchmark, it makes as few proofs as possible, so
 * that it fits between two deadlines.
 */
import { rm } from 'node:fs/promises';
import { expected, PosterError } from '../../../domain/errors.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { GpuKernels, ProofJob, ProverSlot } from '../../../ports/prover.ts';
import type { Config } from '../../base/config/config.ts';
import { withTimeout } from '../../base/runtime/with-timeout.ts';
import { slotName } from '../workers/builtin-provers.ts';
import type { BenchOptions } from './bench-prove.ts';
import { kernelsInOrder } from './engine-choice.ts';
import { takesSamples } from './slot-filters.ts';
import { HUNG } from './slot-health.ts';
import { TIMEOUTS } from './timeouts.ts';

export interface CardCheck {
	readonly slot: string;
	/** `window 32GiB` */
	readonly proof: string;
	/** Null if the worker offers no choice, or the config asks for rust-fil-proofs. */
	readonly kernels: GpuKernels | null;
	/** This includes reading the parameters. */
	readonly ms: number;
	/** Null if the card made a valid proof. */
	readonly error: string | null;
}

export interface CardCheckOptions extends Pick<BenchOptions, 'workers' | 'proofTypes' | 'slotFilters' | 'signal'> {
	readonly config: Pick<Config, 'prover' | 'proofs'>;
	readonly onStart: (check: Omit<CardCheck, 'ms' | 'error'>) => void;
}

/** Proves one partition for each GPU slot, set of kernels and sector size. CPU slots prove nothing. */
export async function checkCards(clock: Clock, options: CardCheckOptions): Promise<readonly CardCheck[]> {
	const { config, workers, proofTypes, slotFilters, onStart, signal } = options;
	const gpuSlots = (config.prover?.slots ?? []).flatMap((slot, index) =>
		slot.kind === 'gpu' ? slotName(slot, index) : [],
	);
	await using cleanup = new AsyncDisposableStack();
	const jobs: ProofJob[] = [];
	for (const type of proofTypes.filter((each) => gpuSlots.some((slot) => takesSamples(slotFilters, slot, each)))) {
		// Copies of one sector would leave most of sppark's lanes idle, and so untested.
		const job = await workers.sample(type, signal, proofShape(type).partitionSectors);
		cleanup.defer(() => rm(job.spool.path, { force: true }));
		jobs.push(job);
	}
	const checks: CardCheck[] = [];
	for (const slot of workers.slots.filter(({ name }) => gpuSlots.includes(name))) {
		// sppark goes last, because a fault in its kernels also fails the worker's next proof.
		const kernelSets = config.proofs.engine === 'stock' ? [] : kernelsInOrder(slot.gpu).toReversed();
		const accepted = jobs.filter(({ statement }) => takesSamples(slotFilters, slot.name, statement.proofType));
		for (const kernels of kernelSets.length > 0 ? kernelSets : [null]) {
			for (const job of accepted) {
				const check = { slot: slot.name, proof: circuitName(job.statement.proofType), kernels };
				onStart(check);
				const startedMs = clock.now();
				const error = await failureOf(clock, slot, { ...job, fallback: false, ...(kernels && { kernels }) }, options);
				checks.push({ ...check, ms: clock.now() - startedMs, error });
			}
		}
	}
	return checks;
}

async function failureOf(
	clock: Clock,
	slot: ProverSlot,
	job: ProofJob,
	{ workers, signal }: CardCheckOptions,
): Promise<string | null> {
	const limit = { signal, timeoutMs: TIMEOUTS.sampleMostMs };
	const prove = (until: AbortSignal) => slot.prove(job, () => undefined, until);
	const made = await withTimeout(clock, limit, prove, HUNG).catch(expected);
	signal.throwIfAborted();
	if (made instanceof PosterError) {
		const { message, cause } = made;
		return cause instanceof Error && cause.message !== message ? `${message}: ${cause.message}` : message;
	}
	// If the GPU gets an MSM wrong, the worker repeats it on the CPU. The proof is then valid, but the card is not sound.
	if (made.alarm !== undefined) return made.alarm;
	const { ok } = await workers.verifier.verifyPost(job.statement, made.proof, signal);
	return ok ? null : 'the proof does not verify';
}
