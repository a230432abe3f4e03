/**
 * The WinningPoSt prover proves a sample by itself after a start and every hour. This step reports those results, and
 * asks for another if the step is due sooner. It makes the prover start over when its parameters change.
 */
import { PosterError } from '../../../../domain/errors.ts';
import type { PoStProofType } from '../../../../domain/proof.ts';
import type { ObservedSlot } from '../../../proving/winning/observed-slot.ts';
import type { ParamsStep } from './params-step.ts';
import { minersOfSize, type StepParts } from './parts.ts';
import { diagnose } from './proof-check.ts';
import type { Attempt, Step, StepResult } from './step.ts';

const HUNG_ADVICE = 'Check the load and the memory of the machine, and restart the node.';

export class WinningStep {
	readonly #parts: StepParts;
	readonly #slot: ObservedSlot;
	readonly #proofType: PoStProofType;
	readonly #files: ParamsStep;
	#changes = 0;
	/** The result that passed last, when it first did, and since when the step waits for a newer one. */
	#passed: { readonly result: object; readonly atMs: number; askedMs?: number } | undefined;

	constructor(parts: StepParts, slot: ObservedSlot, proofType: PoStProofType, files: ParamsStep) {
		this.#parts = parts;
		this.#slot = slot;
		this.#proofType = proofType;
		this.#files = files;
	}

	steps(): readonly Step[] {
		const { core, config, settings } = this.#parts;
		const miners = minersOfSize(this.#parts, this.#proofType).filter(
			(miner) => core.hasRole('prover', miner) && (config.winning?.miners?.includes(miner) ?? true),
		);
		const step = { step: 'proof', target: this.#slot.name, variant: String(this.#proofType), miners };
		const inputs = [this.#slot.latest.get(this.#proofType), this.#files.changes];
		const everyEpochs = settings.current.rehearsal.proofIntervalEpochs;
		return miners.length === 0 || everyEpochs === 0
			? []
			: [{ ...step, inputs, everyEpochs, run: (attempt) => this.#run(attempt, everyEpochs) }];
	}

	async #run(attempt: Attempt, everyEpochs: number): Promise<StepResult> {
		if (this.#changes !== this.#files.changes) this.#proveAgain();
		const latest = this.#slot.latest.get(this.#proofType);
		if (latest === undefined) return 'later';
		const proof = { slot: this.#slot.name, program: this.#parts.config.winning?.worker?.[0] };
		const now = this.#parts.clock.now();
		const passed = latest === this.#passed?.result ? this.#passed : undefined;
		if (passed !== undefined && now - passed.atMs >= everyEpochs * this.#parts.core.shortEpochMs()) {
			this.#slot.wanted.add(this.#proofType);
			passed.askedMs ??= now;
			if (now - passed.askedMs < attempt.timeoutMs) return 'later';
			const error = new PosterError('prover-hung', 'its sample proof does not end', { advice: HUNG_ADVICE });
			return diagnose(this.#parts, this.#files, { ...proof, error }, attempt);
		}
		const { error } = latest;
		const result = error === undefined ? [] : await diagnose(this.#parts, this.#files, { ...proof, error }, attempt);
		if (result === 'later') return result;
		if (result.length === 0) this.#passed = passed ?? { result: latest, atMs: now };
		// Blame for the verifier or its key must not take a working prover out of use.
		else if ((await this.#files.check(attempt)).length === 0) this.#proveAgain();
		return result;
	}

	#proveAgain(): void {
		this.#changes = this.#files.changes;
		this.#slot.latest.delete(this.#proofType);
		this.#slot.cool();
	}
}
