/** Reports what a slot's supervisor has found, and names the cause if its samples fail. */
import { findReplicas } from '../../../../adapters/native/storage/replica-files.ts';
import { expected, PosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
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
	#fileChanges: number;
	/** What kept the latest sample from starting. */
	#obstacles: readonly Problem[] | undefined;
	/** The failure that the runner has received. It takes a repeated result as a confirmation, so it gets each only once. */
	#reported: object | undefined;

	constructor(parts: ProofStepParts, target: SampleTarget, files: ParamsStep) {
		this.#parts = parts;
		this.#target = target;
		this.#files = files;
		this.#fileChanges = files.changes;
		target.rehearsal = this;
	}

	steps(): readonly Step[] {
		const { supervisor, proofType, isRetired } = this.#target;
		const everyEpochs = this.#parts.settings.current.rehearsal.proofIntervalEpochs;
		const miners = this.#miners();
		if (everyEpochs === 0 || miners.length === 0 || isRetired) return [];
		this.#followFiles();
		const { passedMs, failedSamples } = supervisor.record(proofType);
		const step: Step = {
			step: 'proof',
			target: supervisor.name,
			variant: String(proofType),
			miners,
			everyEpochs,
			passedMs,
			failingSinceMs: failedSamples?.sinceMs,
			inputs: [failedSamples, this.#obstacles],
			isOverdue: supervisor.isOverdue,
			isCostly: true,
			run: (attempt) => this.#findProblems(attempt),
		};
		return [step];
	}

	everyEpochs(): number {
		const { enabled, proofIntervalEpochs } = this.#parts.settings.current.rehearsal;
		return enabled && this.#miners().length > 0 ? proofIntervalEpochs : 0;
	}

	async isReady(signal: AbortSignal): Promise<boolean> {
		const problems = await this.#files.check({ signal, timeoutMs: this.#target.supervisor.patienceMs });
		this.#followFiles();
		this.#obstacles = problems.length > 0 ? problems : undefined;
		return problems.length === 0;
	}

	#followFiles(): void {
		if (this.#fileChanges !== this.#files.changes) this.#target.supervisor.markStale(this.#target.proofType);
		this.#fileChanges = this.#files.changes;
	}

	#miners(): readonly ActorId[] {
		return minersOfSize(this.#parts, this.#target.proofType).filter(this.#target.accepts);
	}

	/** It never returns a pass, which the runner takes from `passedMs`. */
	async #findProblems(attempt: Attempt): Promise<StepResult> {
		const { supervisor, proofType } = this.#target;
		const obstacles = this.#obstacles;
		this.#obstacles = undefined;
		if (obstacles !== undefined && supervisor.needsTest(proofType, false)) return obstacles;
		const { health, failedSamples, passedMs } = supervisor.record(proofType);
		if (failedSamples === undefined || failedSamples === this.#reported) return 'later';
		// One failed sample is a retry.
		if (health.state !== 'failing' && failedSamples.count === 1) return 'later';
		this.#reported = failedSamples;
		const failure = { slot: supervisor.name, program: supervisor.traits.program, error: failedSamples.error };
		const problems = await diagnose(this.#parts, this.#files, failure, attempt);
		// Hashing the parameters takes minutes, in which a proof may have verified.
		return supervisor.record(proofType).passedMs === passedMs ? problems : 'later';
	}

	/** The job is a challenge that this node's storage has just passed. */
	async localJob(): Promise<ProofJob | undefined> {
		const { storage, settings } = this.#parts;
		const sample = storage.ownSample(this.#target.proofType);
		const sector = sample?.sectors[0];
		if (sample === undefined || sector === undefined) return undefined;
		for (const updated of [true, false]) {
			const sectors = [{ ...sector, updated }];
			const found = await findReplicas(settings.current.storage?.paths ?? [], sample.miner, sectors).catch(expected);
			if (!(found instanceof PosterError)) return { statement: { ...sample, sectors }, spool: NO_SPOOL };
		}
		return undefined;
	}
}
