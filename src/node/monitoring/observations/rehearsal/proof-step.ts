/**
 * Reports whether one slot can make proofs of one type. Between real proofs, the sample scheduler gives the slot test
 * jobs ("samples"), and the slot's supervisor records their results. This class proves nothing itself. It has two
 * callers:
 *
 * - The rehearsal's runner calls `steps`, to learn those results and the cause of a failure.
 * - The sample scheduler calls `everyEpochs`, `isReady` and `localJob`, to learn when and what to prove.
 *
 * Invariant: only a proof that has verified makes the step pass, and each failed sample is reported at most once.
 *
 * Example: a sample fails on gpu0, and the supervisor will try again, so the step returns `later`. The second sample
 * fails too, and the step returns the cause. When a proof verifies, `passedMs` advances and the runner clears the
 * alarm.
 */

import { expected, PosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { findReplicas } from '../../../../io/native/storage/replica-files.ts';
import type { ProofJob } from '../../../../ports/prover.ts';
import type { Rehearsal, SampleTarget } from '../../../proving/prover/sample-scheduler.ts';
import type { ParamsStep } from './params-step.ts';
import { minersOfSize, type StepParts } from './parts.ts';
import { diagnose } from './proof-check.ts';
import type { Attempt, Problem, Step, StepResult } from './step.ts';
import type { StorageStep } from './storage-step.ts';

const NO_SPOOL: ProofJob['spool'] = { path: '', slotOf: () => 0 };

export interface ProofStepParts extends StepParts {
	readonly storage: Pick<StorageStep, 'ownSample'>;
}

export class ProofStep implements Rehearsal {
	readonly #parts: ProofStepParts;
	readonly #target: SampleTarget;
	readonly #files: ParamsStep;
	/** The value of `ParamsStep.changes` that this step last saw. */
	#fileChanges: number;
	/**
	 * The problems of the files or the verifier that kept the latest sample from starting. `isReady` sets them, and the
	 * next attempt takes them.
	 */
	#startProblems: readonly Problem[] | undefined;
	/**
	 * The supervisor's `failedSamples` that the step last reported. The runner treats each report as a further failed
	 * attempt, so reporting one failure twice could raise an alarm without a new sample.
	 */
	#reportedFailure: object | undefined;

	constructor(parts: ProofStepParts, target: SampleTarget, files: ParamsStep) {
		this.#parts = parts;
		this.#target = target;
		this.#files = files;
		this.#fileChanges = files.changes;
		target.rehearsal = this;
	}

	steps(): readonly Step[] {
		const { supervisor, proofType, retiredAtMs } = this.#target;
		const everyEpochs = this.#parts.settings.current.rehearsal.proofIntervalEpochs;
		const miners = this.#miners();
		if (everyEpochs === 0 || miners.length === 0 || retiredAtMs !== undefined) return [];
		this.#retestIfFilesChanged();
		const { passedMs, failedSamples } = supervisor.record(proofType);
		const step: Step = {
			step: 'proof',
			target: supervisor.name,
			variant: String(proofType),
			miners,
			everyEpochs,
			passedMs,
			failingSinceMs: failedSamples?.sinceMs,
			inputs: [failedSamples, this.#startProblems],
			isOverdue: supervisor.isOverdue,
			isCostly: true,
			run: (attempt) => this.#findProblems(attempt),
		};
		return [step];
	}

	/** How often the slot should prove a sample, or 0 if the rehearsal needs none. */
	everyEpochs(): number {
		const { enabled, proofIntervalEpochs } = this.#parts.settings.current.rehearsal;
		return enabled && this.#miners().length > 0 ? proofIntervalEpochs : 0;
	}

	/** Checks the parameter files and the verifier before a sample starts. */
	async isReady(signal: AbortSignal): Promise<boolean> {
		const problems = await this.#files.check({ signal, timeoutMs: this.#target.supervisor.patienceMs });
		this.#retestIfFilesChanged();
		this.#startProblems = problems.length > 0 ? problems : undefined;
		return problems.length === 0;
	}

	/** A proof made with the old files says nothing about the new ones, so the slot needs another sample. */
	#retestIfFilesChanged(): void {
		if (this.#fileChanges !== this.#files.changes) this.#target.supervisor.markStale(this.#target.proofType);
		this.#fileChanges = this.#files.changes;
	}

	#miners(): readonly ActorId[] {
		return minersOfSize(this.#parts, this.#target.proofType).filter(this.#target.accepts);
	}

	/** Returns problems or `later`, but never a pass: the runner learns of passes through `Step.passedMs`. */
	async #findProblems(attempt: Attempt): Promise<StepResult> {
		const { supervisor, proofType } = this.#target;
		const startProblems = this.#startProblems;
		this.#startProblems = undefined;
		if (startProblems !== undefined && supervisor.needsTest(proofType, false)) return startProblems;
		const { health, failedSamples, passedMs } = supervisor.record(proofType);
		if (failedSamples === undefined || failedSamples === this.#reportedFailure) return 'later';
		// After a first failure we wait for the retry, unless the supervisor already counts the slot as failing.
		if (health.state !== 'failing' && failedSamples.count === 1) return 'later';
		this.#reportedFailure = failedSamples;
		const failure = { slot: supervisor.name, program: supervisor.traits.program, error: failedSamples.error };
		const problems = await diagnose(this.#parts, this.#files, failure, attempt);
		// Hashing the parameters takes minutes, in which a proof may have verified.
		return supervisor.record(proofType).passedMs === passedMs ? problems : 'later';
	}

	/**
	 * A sample job for an external prover that reads the sector files itself. It uses a challenge that this node's
	 * storage has just passed, so that a failure points to the prover.
	 */
	async localJob(): Promise<ProofJob | undefined> {
		const { storage, settings } = this.#parts;
		const sample = storage.ownSample(this.#target.proofType);
		const sector = sample?.sectors[0];
		if (sample === undefined || sector === undefined) return undefined;
		// We do not know whether the sector has had a SnapDeals update, so look for both kinds of replica.
		for (const updated of [true, false]) {
			const sectors = [{ ...sector, updated }];
			const found = await findReplicas(settings.current.storage?.paths ?? [], sample.miner, sectors).catch(expected);
			if (!(found instanceof PosterError)) return { statement: { ...sample, sectors }, spool: NO_SPOOL };
		}
		return undefined;
	}
}
