/**
 * Stands between the WinningPoSt prover (winning-prover.ts) and its slot's supervisor, so that the rehearsal can test
 * the slot without proving anything itself. The rehearsal adds a proof type to `wanted`, the prover then proves a
 * sample of that type, and the outcome appears in `latest`.
 */
import { isPosterError, type PosterError } from '../../../domain/errors.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { ProofJob, ProofOutput, ProofPhase } from '../../../ports/prover.ts';
import type { SlotSupervisor } from '../prover/supervisor.ts';

export class ObservedSlot {
	readonly name: string;
	/** A result without an error is a proof that has verified. */
	readonly latest = new Map<PoStProofType, { readonly error: PosterError | undefined }>();
	/** The types of which the rehearsal needs a newer result. */
	readonly wanted = new Set<PoStProofType>();
	readonly #supervisor: SlotSupervisor;
	#coolings = 0;

	constructor(supervisor: SlotSupervisor) {
		this.name = supervisor.name;
		this.#supervisor = supervisor;
	}

	get activity(): string | undefined {
		return this.#supervisor.slot.activity;
	}

	/** winning-prover.ts warms up again whenever this changes. It counts the worker's exits and the calls of `cool`. */
	get deaths(): number {
		return (this.#supervisor.slot.deaths ?? 0) + this.#coolings;
	}

	hasTrial(proofType: PoStProofType): boolean {
		return this.#supervisor.hasTrial(proofType);
	}

	/** Makes the prover warm up again, as if its worker had restarted. The rehearsal calls this. */
	cool(): void {
		this.#coolings++;
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		const { proofType } = job.statement;
		const recordOutcome = (error: PosterError | undefined): void => {
			// A trial says nothing about the engine in use.
			if (job.isTrial !== true) this.latest.set(proofType, { error });
		};
		try {
			const made = await this.#supervisor.prove({
				job,
				purpose: { kind: 'winning' },
				signal,
				onPhase,
				onVerified: (_, error) => recordOutcome(error),
			});
			// If a sample has fallen back to another engine, the slot changes its engine only once that proof has verified.
			// Wait for that, so that the next warm-up proof uses the new one. Only a sample has no `spareMs`.
			if (made.alarm !== undefined && job.spareMs === undefined) await Promise.allSettled([made.verify()]);
			return made;
		} catch (error) {
			// A sector on another machine says nothing about a program that opens the files itself.
			if (isPosterError(error) && error.code !== 'prover-cancelled' && error.meta['code'] !== 'not-held-here')
				recordOutcome(error);
			throw error;
		} finally {
			if (job.isTrial !== true) this.wanted.delete(proofType);
		}
	}
}
