/**
 * Reports whether the WinningPoSt prover works. That prover proves a sample by itself after a start and every hour.
 * The step reads the latest result, and makes the prover load its parameters again when they change.
 *
 * Invariant: one valid proof makes the step pass for at most `proof_interval_epochs`. After that, it needs a new one.
 *
 * Example: the interval is 20 epochs, and the step first sees a valid proof at epoch 100. At 120 there is no newer
 * one, so it asks for a sample and returns `later`. If there is still none at 123, it reports the prover as hung.
 */

import { PosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { PoStProofType } from '../../../../domain/proofs/proof.ts';
import { impliesWinning } from '../../../base/config/config.ts';
import type { ObservedSlot } from '../../../proving/winning/observed-slot.ts';
import type { ParamsStep } from './params-step.ts';
import { minersOfSize, type StepParts } from './parts.ts';
import { diagnose } from './proof-check.ts';
import type { Attempt, Step, StepResult } from './step.ts';

const HUNG_ADVICE = 'Check the load and the memory of the machine, and restart the node.';

export interface WinningStepParts extends StepParts {
	/** The miners whose blocks this node proves. Undefined for all. */
	readonly winningMiners: () => readonly ActorId[] | undefined;
}

interface PassedResult {
	/** The entry of `ObservedSlot.latest`. Each proof makes a new object. */
	readonly result: object;
	/** When the step first passed with it. */
	readonly atMs: number;
	/** When the step first asked for a newer proof, because this one had become too old. */
	askedMs?: number;
}

export class WinningStep {
	readonly #parts: WinningStepParts;
	readonly #slot: ObservedSlot;
	readonly #proofType: PoStProofType;
	readonly #files: ParamsStep;
	/** The value of `ParamsStep.changes` when the prover was last told to load its parameters again. */
	#fileChanges = 0;
	/** The last result with which the step passed. The next valid proof replaces it. */
	#passed: PassedResult | undefined;

	constructor(parts: WinningStepParts, slot: ObservedSlot, proofType: PoStProofType, files: ParamsStep) {
		this.#parts = parts;
		this.#slot = slot;
		this.#proofType = proofType;
		this.#files = files;
	}

	steps(): readonly Step[] {
		const { config, core, settings } = this.#parts;
		const winningMiners = this.#parts.winningMiners();
		const miners = minersOfSize(this.#parts, this.#proofType).filter(
			(miner) => (impliesWinning(config) || core.hasRole('prover', miner)) && (winningMiners?.includes(miner) ?? true),
		);
		const step = { step: 'proof', target: this.#slot.name, variant: String(this.#proofType), miners };
		const inputs = [this.#slot.latest.get(this.#proofType), this.#files.changes];
		const everyEpochs = settings.current.rehearsal.proofIntervalEpochs;
		if (miners.length === 0 || everyEpochs === 0) return [];
		return [{ ...step, inputs, everyEpochs, run: (attempt) => this.#run(attempt, everyEpochs) }];
	}

	async #run(attempt: Attempt, everyEpochs: number): Promise<StepResult> {
		if (this.#fileChanges !== this.#files.changes) this.#reloadProver();
		const latest = this.#slot.latest.get(this.#proofType);
		if (latest === undefined) return 'later';
		const prover = { slot: this.#slot.name, program: this.#parts.config.winning?.worker?.[0] };
		const now = this.#parts.clock.now();
		const earlierPass = latest === this.#passed?.result ? this.#passed : undefined;
		if (earlierPass !== undefined && now - earlierPass.atMs >= everyEpochs * this.#parts.core.shortEpochMs()) {
			// The latest proof has already passed, and is now too old. Ask the prover for a new sample.
			this.#slot.wanted.add(this.#proofType);
			earlierPass.askedMs ??= now;
			if (now - earlierPass.askedMs < attempt.timeoutMs) return 'later';
			const error = new PosterError('prover-hung', 'its sample proof does not end', { advice: HUNG_ADVICE });
			return diagnose(this.#parts, this.#files, { ...prover, error }, attempt);
		}
		const { error } = latest;
		const result = error === undefined ? [] : await diagnose(this.#parts, this.#files, { ...prover, error }, attempt);
		if (result === 'later') return result;
		if (result.length === 0) {
			this.#passed = earlierPass ?? { result: latest, atMs: now };
			return result;
		}
		// Reloading takes the prover out of use for a while. If the fault is in the verifier or a file, the prover may
		// still work with what it has loaded, so it is left alone.
		const fileProblems = await this.#files.check(attempt);
		if (fileProblems.length === 0) this.#reloadProver();
		return result;
	}

	#reloadProver(): void {
		this.#fileChanges = this.#files.changes;
		this.#slot.latest.delete(this.#proofType);
		this.#slot.cool();
	}
}
