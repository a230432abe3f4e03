/** Wraps the WinningPoSt slot and keeps its latest result of each proof type, which the rehearsal verifies. */
import { isPosterError, type PosterError } from '../../../domain/errors.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import type { PostStatement } from '../../../ports/verifier.ts';

interface Latest {
	readonly statement: PostStatement;
	readonly made: ProofOutput | PosterError;
}

export class ObservedSlot implements ProverSlot {
	readonly name: string;
	readonly latest = new Map<PoStProofType, Latest>();
	/** The types of which the rehearsal needs a newer result. */
	readonly wanted = new Set<PoStProofType>();
	readonly #slot: ProverSlot;
	#coolings = 0;

	constructor(slot: ProverSlot) {
		this.name = slot.name;
		this.#slot = slot;
	}

	get lockWait(): ProverSlot['lockWait'] {
		return this.#slot.lockWait;
	}

	get activity(): string | undefined {
		return this.#slot.activity;
	}

	get deaths(): number {
		return (this.#slot.deaths ?? 0) + this.#coolings;
	}

	hasTrial(proofType: PoStProofType): boolean {
		return this.#slot.hasTrial?.(proofType) === true;
	}

	/** Reports the loaded parameters as lost, so that the prover warms up again. */
	cool(): void {
		this.#coolings++;
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		// A trial says nothing about the engine in use.
		if (job.isTrial === true) return this.#slot.prove(job, onPhase, signal);
		const { statement } = job;
		try {
			const made = await this.#slot.prove(job, onPhase, signal);
			this.latest.set(statement.proofType, { statement, made });
			return made;
		} catch (error) {
			const made: unknown = signal.aborted ? signal.reason : error;
			if (isPosterError(made) && made.code !== 'prover-cancelled')
				this.latest.set(statement.proofType, { statement, made });
			throw error;
		} finally {
			this.wanted.delete(statement.proofType);
		}
	}

	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		this.#slot.watch(changed);
	}

	close(): Promise<void> {
		return this.#slot.close();
	}
}
