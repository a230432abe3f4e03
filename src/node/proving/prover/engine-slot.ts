/** A built-in slot that gives each job to its best engine, and to the next one if that fails. */
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { BuiltInWorker, ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import { lacksMemory } from '../workers/lacks-memory.ts';
import { type EngineChoice, type EngineName, FALLBACKS, kernelsOf } from './engine-choice.ts';

/** The state that the slots of one worker share for one proof type. */
export interface Chooser {
	readonly choice: EngineChoice;
	/** Stores and reports the choice. */
	readonly changed: () => void;
	/** A low estimate of a proof by rust-fil-proofs in this slot. */
	readonly stockMs: () => number;
	/** A worker before release 0.5 runs rust-fil-proofs unless it has a record of its self-test. */
	isOverruled: boolean;
	/** The worker's exit count after the built-in prover's latest proof. While it holds, the parameters are loaded. */
	warmDeaths: number | undefined;
}

interface Run {
	readonly chooser: Chooser;
	readonly job: ProofJob;
	readonly onPhase: (phase: ProofPhase) => void;
	readonly signal: AbortSignal;
	readonly startedMs: number;
	readonly failed: Map<EngineName, PosterError>;
}

const HUNG = 'prover-hung';
/** The GPU failed. The kernels are blamed only if others then prove the same real job. */
const DEVICE_ERROR = 'gpu-fallback';
/** The worker's codes for failures that another engine may not have. */
const ENGINE_ERRORS: ReadonlySet<unknown> = new Set(['proof-failed', 'panic']);

export class EngineSlot implements ProverSlot {
	readonly name: string;
	readonly spareOf: string | undefined;
	readonly #slot: ProverSlot;
	readonly #worker: BuiltInWorker;
	readonly #chooserOf: (proofType: PoStProofType) => Chooser | undefined;
	readonly #ports: { readonly clock: Clock; readonly verifier: Verifier };

	constructor(
		slot: ProverSlot,
		worker: BuiltInWorker,
		chooserOf: (proofType: PoStProofType) => Chooser | undefined,
		ports: { readonly clock: Clock; readonly verifier: Verifier },
	) {
		this.name = slot.name;
		this.spareOf = slot.spareOf;
		this.#slot = slot;
		this.#worker = worker;
		this.#chooserOf = chooserOf;
		this.#ports = ports;
	}

	get lockWait(): ProverSlot['lockWait'] {
		return this.#slot.lockWait;
	}

	get activity(): string | undefined {
		return this.#slot.activity;
	}

	get deaths(): number {
		return this.#worker.deaths;
	}

	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		this.#slot.watch(changed);
	}

	close(): Promise<void> {
		return this.#slot.close();
	}

	hasTrial(proofType: PoStProofType): boolean {
		const chooser = this.#chooserOf(proofType);
		return chooser?.isOverruled === false && chooser.choice.dueTrial(this.#ports.clock.now()) !== undefined;
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		const chooser = this.#chooserOf(job.statement.proofType);
		if (chooser === undefined) return this.#slot.prove(job, onPhase, signal);
		const { clock } = this.#ports;
		const { choice } = chooser;
		const run: Run = { chooser, job, onPhase, signal, startedMs: clock.now(), failed: new Map() };
		const candidate = job.isTrial === true ? choice.dueTrial(clock.now()) : undefined;
		try {
			return await this.#inTurn(run, candidate === undefined ? orderFor(job, chooser) : trialOrder(candidate, choice));
		} catch (error) {
			if (candidate !== undefined) choice.postpone(candidate, clock.now());
			throw error;
		} finally {
			chooser.changed();
		}
	}

	/** If no engine succeeds, the first error is the one to report. */
	async #inTurn(run: Run, order: readonly EngineName[]): Promise<ProofOutput> {
		const { chooser, job, signal, failed } = run;
		for (const name of order) {
			if (!this.#mayFollow(run, name)) continue;
			const isWarm = chooser.warmDeaths === this.#worker.deaths;
			const made = await this.#attempt(run, name).catch(expected);
			if (!(made instanceof PosterError)) return this.#accept(run, name, made, isWarm);
			chooser.warmDeaths = undefined;
			if (!signal.aborted) chooser.choice.lacksMemory = lacksMemory(made);
			const hasCrashed = made.code === 'prover-crashed';
			if (hasCrashed) chooser.choice.struck(name, reasonOf(made));
			else if (isPosterError(signal.reason, HUNG)) chooser.choice.struck(name, 'the proof hung');
			// The core counts the crashes of real work and retries it. In a trial, the engine in use runs next.
			const isRival = job.isTrial === true && name !== chooser.choice.ranking[0];
			const mayBeEngine = isEngineError(made, job) || (hasCrashed && isRival);
			if (!mayBeEngine || signal.aborted) throw made;
			failed.set(name, made);
		}
		throw [...failed.values()][0];
	}

	/** Whether an engine should get a job at which others have failed. */
	#mayFollow({ chooser, job, failed, startedMs }: Run, name: EngineName): boolean {
		if (name === 'stock' && [...failed.values()].some(lacksMemory)) return false;
		if (![...failed.values()].some(({ meta }) => meta['code'] === DEVICE_ERROR)) return true;
		// rust-fil-proofs would run the same kernels. Untried ones must leave time for another slot, as the GPU may be dead.
		const hasTime = this.#ports.clock.now() - startedMs < (job.spareMs ?? Number.POSITIVE_INFINITY);
		return name !== 'stock' && (hasTime || chooser.choice.isVerified(name));
	}

	/** Rejects with `prover-hung` if an untried engine has used up the time that its fallback can spare. */
	async #attempt({ chooser, job, onPhase, signal, failed }: Run, name: EngineName): Promise<ProofOutput> {
		const late = new AbortController();
		const isOnTrial = name !== 'stock' && failed.size === 0 && chooser.choice.triedFallbackMs !== undefined;
		const giveUp = (): void => late.abort(new PosterError(HUNG, 'its first proof took longer than rust-fil-proofs'));
		const cancel =
			isOnTrial && job.spareMs !== undefined && !isStockLate(job, chooser)
				? this.#ports.clock.after(Math.min(job.spareMs, limits.measureMs), giveUp)
				: () => undefined;
		const watched = (phase: ProofPhase): void => {
			if (phase.engine === 'stock') cancel();
			onPhase(phase);
		};
		const kernels = kernelsOf(name);
		const engine = { ...(kernels !== null && { kernels }), blst: name === 'blst', stock: name === 'stock' };
		const request = { ...job, ...engine, fallback: false };
		try {
			return await this.#slot.prove(request, watched, AbortSignal.any([signal, late.signal]));
		} catch (error) {
			throw late.signal.aborted && !signal.aborted ? late.signal.reason : error;
		} finally {
			cancel();
		}
	}

	async #accept(run: Run, asked: EngineName, made: ProofOutput, isWarm: boolean): Promise<ProofOutput> {
		const { chooser, job } = run;
		const { choice } = chooser;
		const failed = new Map([...run.failed].map(([name, error]) => [name, reasonOf(error)]));
		// A worker repeats a wrong MSM with blst. One before release 0.5 also falls back to rust-fil-proofs by itself.
		if (made.alarm !== undefined) failed.set(asked, made.alarm.slice(0, limits.engineReasonChars));
		else if (asked !== 'stock') chooser.isOverruled = made.engine !== 'own';
		const name = made.engine === 'own' ? asked : 'stock';
		chooser.warmDeaths = name === 'stock' ? undefined : this.#worker.deaths;
		const ms = made.phaseMs['prove'];
		const sample = job.spareMs === undefined && ms !== undefined ? { ms, isWarm } : undefined;
		// The worker verifies the proofs of the built-in prover.
		const isValid = name !== 'stock' || (choice.ranking.includes(name) && (await this.#verifies(run, made)));
		if (isValid) choice.passed(name, { sample, failed }, this.#ports.clock.now());
		else if (job.isTrial === true) for (const each of failed.keys()) choice.postpone(each, this.#ports.clock.now());
		const [alarm] = failed.values();
		return { ...made, ...(alarm !== undefined && { alarm }), isSelected: name === choice.ranking[0] };
	}

	async #verifies({ job, signal }: Run, { proof }: ProofOutput): Promise<boolean> {
		const verification = await this.#ports.verifier.verifyPost(job.statement, proof, signal).catch(expected);
		return !(verification instanceof PosterError) && verification.ok;
	}
}

/** After a device error a trial is only postponed, but real work is worth an attempt with other kernels. */
function isEngineError({ code, meta }: PosterError, { isTrial }: ProofJob): boolean {
	return code === HUNG || ENGINE_ERRORS.has(meta['code']) || (meta['code'] === DEVICE_ERROR && isTrial !== true);
}

function isStockLate({ leftMs = Number.POSITIVE_INFINITY }: ProofJob, { stockMs }: Chooser): boolean {
	return stockMs() > leftMs;
}

/** Earlier failures only change the order. An engine that has failed has a better chance than one that is too slow. */
function orderFor(job: ProofJob, chooser: Chooser): readonly EngineName[] {
	const { spareMs } = job;
	const { ranking, triedFallbackMs } = chooser.choice;
	if (!ranking.includes('stock')) return ranking;
	const others = ranking.filter((name) => name !== 'stock');
	if (isStockLate(job, chooser)) return [...others, 'stock'];
	// An untried engine may be as slow as its fallback.
	const isUrgent = spareMs !== undefined && triedFallbackMs !== undefined && spareMs < triedFallbackMs;
	return isUrgent ? ['stock', ...others] : ranking;
}

/** The engine in use repeats a failed sample to place the blame. A known failure is not worth a slow proof. */
function trialOrder(candidate: EngineName, choice: EngineChoice): readonly EngineName[] {
	const next = choice.ranking.find((name) => name !== candidate);
	return next === undefined || (FALLBACKS.includes(next) && choice.hasFailed(candidate))
		? [candidate]
		: [candidate, next];
}

function reasonOf({ message, cause, code }: PosterError): string {
	const isCrash = code === 'prover-crashed' && cause instanceof Error;
	return (isCrash ? cause.message : message).slice(0, limits.engineReasonChars);
}
