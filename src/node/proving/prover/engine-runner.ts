/**
 * Gives each job of a built-in slot to its best engine, and to the next one if that fails.
 *
 * The supervisor runs proofs through this file, which records their outcomes in the slot's ranking (engine-choice.ts).
 */
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import { lacksMemory } from '../workers/lacks-memory.ts';
import { type EngineChoice, type EngineName, kernelsOf } from './engine-choice.ts';
import { HUNG } from './slot-health.ts';

/** The state that the slots of one worker share for one proof type. */
export interface Chooser {
	readonly choice: EngineChoice;
	/** Stores and reports the choice. */
	readonly changed: () => void;
	/** A low estimate of a proof by rust-fil-proofs in this slot. */
	readonly stockMs: () => number;
	/**
	 * The worker ran rust-fil-proofs although we asked for the built-in prover. A worker before release 0.5 does that
	 * unless it has a record of its self-test.
	 */
	isOverruled: boolean;
	/** The latest attempt ended with an error of sppark's kernels. */
	hasSpparkFailed: boolean;
}

interface Run {
	readonly chooser: Chooser;
	readonly job: ProofJob;
	readonly onPhase: (phase: ProofPhase) => void;
	readonly signal: AbortSignal;
	readonly startedMs: number;
	readonly failed: Map<EngineName, PosterError>;
}

/** The GPU failed. The kernels are blamed only if others then prove the same job. */
const DEVICE_ERROR = 'gpu-fallback';
/** The worker's codes for failures that another engine may not have. */
const ENGINE_ERRORS: ReadonlySet<unknown> = new Set(['proof-failed', 'panic', DEVICE_ERROR]);

export interface EngineOutput extends ProofOutput {
	/** Call this when the proof has verified. */
	readonly onValid?: () => void;
}

export interface Runner {
	prove(...order: Parameters<ProverSlot['prove']>): Promise<EngineOutput>;
	/** Whether a failed engine waits for a sample with `isTrial`. */
	hasTrial?(proofType: PoStProofType): boolean;
}

export class EngineRunner implements Runner {
	readonly #slot: ProverSlot;
	readonly #chooserOf: (proofType: PoStProofType) => Chooser | undefined;
	readonly #clock: Clock;

	constructor(slot: ProverSlot, chooserOf: (proofType: PoStProofType) => Chooser | undefined, clock: Clock) {
		this.#slot = slot;
		this.#chooserOf = chooserOf;
		this.#clock = clock;
	}

	hasTrial(proofType: PoStProofType): boolean {
		const chooser = this.#chooserOf(proofType);
		return chooser?.isOverruled === false && chooser.choice.dueTrial(this.#clock.now()) !== undefined;
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<EngineOutput> {
		const chooser = this.#chooserOf(job.statement.proofType);
		if (chooser === undefined) return this.#slot.prove(job, onPhase, signal);
		const clock = this.#clock;
		const { choice } = chooser;
		const run: Run = { chooser, job, onPhase, signal, startedMs: clock.now(), failed: new Map() };
		const candidate = job.isTrial === true ? choice.dueTrial(clock.now()) : undefined;
		try {
			return await this.#inTurn(run, candidate === undefined ? orderFor(job, chooser) : [candidate]);
		} catch (error) {
			if (candidate !== undefined) choice.postpone(candidate, clock.now());
			throw error;
		} finally {
			chooser.changed();
		}
	}

	/** If no engine succeeds, the first error is the one to report. */
	async #inTurn(run: Run, order: readonly EngineName[]): Promise<EngineOutput> {
		const { chooser, signal, failed } = run;
		for (const name of order) {
			if (!this.#mayFollow(run, name)) continue;
			const made = await this.#attempt(run, name);
			if (!(made instanceof PosterError)) return this.#accept(run, name, made);
			if (!signal.aborted) chooser.choice.lacksMemory = lacksMemory(made);
			const hasCrashed = made.code === 'prover-crashed';
			if (hasCrashed) chooser.choice.struck(name, reasonOf(made));
			else if (isPosterError(signal.reason, HUNG)) chooser.choice.struck(name, 'the proof hung');
			// After a crash the core retries the job, perhaps in another slot.
			if (!ENGINE_ERRORS.has(made.meta['code']) || signal.aborted) throw made;
			failed.set(name, made);
		}
		throw [...failed.values()][0];
	}

	/** Whether an engine should get a job at which others have failed. */
	#mayFollow({ chooser, job, failed, startedMs }: Run, name: EngineName): boolean {
		if (name === 'stock' && [...failed.values()].some(lacksMemory)) return false;
		if (![...failed.values()].some(({ meta }) => meta['code'] === DEVICE_ERROR)) return true;
		// The GPU has reported an error. rust-fil-proofs would fail too, because it runs the same kernels. The GPU may be
		// dead, so untested kernels get the job only while there is still time to move it to another slot.
		const hasTime = this.#clock.now() - startedMs < (job.spareMs ?? Number.POSITIVE_INFINITY);
		return name !== 'stock' && (hasTime || chooser.choice.isVerified(name));
	}

	/**
	 * A fault inside one of sppark's kernels leaves the CUDA context unusable. The next attempt then gets a device error,
	 * whatever its engine, and the worker restarts. So that attempt is repeated, and its engine gets no blame.
	 */
	async #attempt(run: Run, name: EngineName): Promise<ProofOutput | PosterError> {
		const { chooser, job, onPhase, signal } = run;
		const kernels = kernelsOf(name);
		const engine = { ...(kernels !== null && { kernels }), blst: name === 'blst', stock: name === 'stock' };
		const made = await this.#slot.prove({ ...job, ...engine, fallback: false }, onPhase, signal).catch(expected);
		const code = made instanceof PosterError ? made.meta['code'] : undefined;
		const isAfterEffect = chooser.hasSpparkFailed && code === DEVICE_ERROR;
		chooser.hasSpparkFailed = name === 'sppark' && code === 'proof-failed';
		return isAfterEffect ? this.#attempt(run, name) : made;
	}

	/**
	 * Records which engine made the proof and which ones failed. `asked` is the engine that the worker was told to use.
	 */
	#accept(run: Run, asked: EngineName, made: ProofOutput): EngineOutput {
		const { chooser, job } = run;
		const { choice } = chooser;
		const failed = new Map([...run.failed].map(([name, error]) => [name, reasonOf(error)]));
		// A worker repeats a wrong MSM with blst. One before release 0.5 also falls back to rust-fil-proofs by itself.
		if (made.alarm !== undefined) failed.set(asked, made.alarm.slice(0, limits.engineReasonChars));
		else if (asked !== 'stock') chooser.isOverruled = made.engine !== 'own';
		const name = made.engine === 'own' ? asked : 'stock';
		const [alarm] = failed.values();
		const output = { ...made, ...(alarm !== undefined && { alarm }) };
		const pass = (): void => {
			choice.passed(name, { isSample: job.spareMs === undefined, failed }, this.#clock.now());
			chooser.changed();
		};
		// The worker has verified a proof of the built-in prover. One of rust-fil-proofs demotes nothing until it verifies.
		if (name !== 'stock') {
			pass();
			return { ...output, isSelected: name === choice.ranking[0] };
		}
		if (job.isTrial === true) choice.postpone(asked, this.#clock.now());
		const isSelected = failed.size > 0 || name === choice.ranking[0];
		return { ...output, isSelected, ...(choice.ranking.includes(name) && { onValid: pass }) };
	}
}

/**
 * The engines in the order in which they get the job. If rust-fil-proofs would finish too late, it goes last: even an
 * engine that has failed before then has a better chance.
 */
function orderFor({ leftMs = Infinity }: ProofJob, { choice, stockMs }: Chooser): readonly EngineName[] {
	const isLate = (name: EngineName): number => Number(name === 'stock' && stockMs() > leftMs);
	return choice.ranking.toSorted((a, b) => isLate(a) - isLate(b));
}

function reasonOf({ message, cause, code }: PosterError): string {
	const isCrash = code === 'prover-crashed' && cause instanceof Error;
	return (isCrash ? cause.message : message).slice(0, limits.engineReasonChars);
}
