/**
 * Proves WinningPoSt in a separate worker with resident parameters, so that a block never waits for a WindowPoSt. The
 * WindowPoSt slots are paused meanwhile. One proof runs at a time. Others queue while their turn comes in time.
 *
 * A new worker is cold: it has yet to read the parameters. So we give it two samples of each proof type, one to load
 * them and one to be timed. The type is then warm, and the node offers to prove it. Later samples, called measurements,
 * check that the prover is still fast enough (block-speed.ts).
 *
 * Blocks enter at `prove`, and samples come from the loop in `#keepWarm`. Both take turns at `#proveInWorker`.
 */

import { join } from 'node:path';
import { raceSignal } from 'race-signal';
import type { WinningChallenge } from '../../../codec/mesh/winning-wire.ts';
import type { Event } from '../../../core/api.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { VanillaChecker } from '../../../ports/vanilla.ts';
import type { Needs } from '../../base/node-base.ts';
import { dropJob } from '../prover/drop-job.ts';
import { engineEvents } from '../prover/engines.ts';
import { PhaseWatch } from '../prover/phase-watch.ts';
import type { ProofTimes } from '../prover/proof-times.ts';
import { TIMEOUTS } from '../prover/timeouts.ts';
import { BlockSpeed } from './block-speed.ts';
import { withChecked } from './checked-spool.ts';
import type { ObservedSlot } from './observed-slot.ts';
import { mostAhead } from './prover-queues.ts';
import type { StoredSamples } from './stored-samples.ts';
import type { WindowPause } from './window-pause.ts';

/** Retry interval after a failed warm-up. */
const WINNING_WARM_MS = 60_000;

export interface WinningProverPorts extends Needs<'clock' | 'log' | 'alarms'> {
	readonly slot: Pick<ProverSlot, 'name' | 'prove' | 'activity' | 'deaths'> &
		Partial<Pick<ObservedSlot, 'wanted' | 'hasTrial'>>;
	readonly checker: VanillaChecker;
	readonly sample: (proofType: PoStProofType, signal: AbortSignal) => Promise<ProofJob>;
	/** Replaces `sample` for a program that opens the sector files itself. */
	readonly stored?: Pick<StoredSamples, 'mayHave' | 'job'> | undefined;
	readonly pause: WindowPause;
	readonly proofTimes: ProofTimes;
	/** Whether the slot is withdrawn, and should prove a sample. */
	readonly needsTest?: (slot: string, proofType: PoStProofType) => boolean;
}

export interface WinningProverOptions {
	readonly proofTypes: readonly PoStProofType[];
	readonly maxProofMs: number;
	/** Folder for spool files. */
	readonly folder: string;
	readonly enqueue: (event: Event) => void;
}

const ignore = (): void => undefined;
/** Proofs of a type after which a worker is warm. */
const PROOFS_TO_WARM = 2;
const HUNG_ADVICE = 'The worker is being restarted. If this repeats, check the memory of this machine.';

export class WinningProver {
	readonly #ports: WinningProverPorts;
	readonly #options: WinningProverOptions;
	readonly #speed: BlockSpeed;
	readonly #turn = new Semaphore(1);
	readonly #stop = new AbortController();
	/** Proofs per type by the current engine and process. Read it through `#proofCount`. */
	readonly #proofCounts = new Map<PoStProofType, number>();
	/** The worker's exit count when `#proofCounts` was last read. */
	#workerExits = 0;
	/** Consecutive hung proofs. Each doubles the timeout, because the machine may only be slow. */
	#consecutiveHangs = 0;
	/** The engine of each type's latest proof. */
	readonly #engines = new Map<PoStProofType, ProofOutput['engine']>();
	/** The time of each type's latest proof by a new process, which includes reading the parameters. */
	readonly #coldMs = new Map<PoStProofType, number>();
	/**
	 * The types that were warm until a block interrupted a measurement, which restarts the worker. They stay on offer
	 * while they warm up again.
	 */
	readonly #reloading = new Set<PoStProofType>();
	/** The running proof of a sample. */
	#runningSample:
		| { readonly proofType: PoStProofType; readonly startedMs: number; readonly end: AbortController }
		| undefined;
	/** The blocks whose proof is running or queued. */
	#pendingBlocks = 0;
	/** Numbers the spool files. */
	#nextFileNumber = 0;
	#warming: Promise<void> = Promise.resolve();

	constructor(ports: WinningProverPorts, options: WinningProverOptions) {
		this.#ports = ports;
		this.#options = options;
		this.#speed = new BlockSpeed(ports, options.maxProofMs);
	}

	/** Warms up each type in the background, so that the first block finds its parameters in memory. */
	start(fatal: (error: unknown) => void): void {
		this.#warming = this.#keepWarm().catch(fatal);
	}

	async stop(): Promise<void> {
		this.#stop.abort(new PosterError('prover-cancelled', 'the node stops'));
		await this.#warming;
	}

	/** The types that are warm, and fast enough for a block. */
	fastTypes(): readonly PoStProofType[] {
		return this.#options.proofTypes.filter((type) => this.#isOffered(type) && this.#speed.fits(type));
	}

	/** A slow prover still makes offers, because some callers have no prover of their own. */
	slowTypes(): readonly PoStProofType[] {
		return this.#options.proofTypes.filter((type) => this.#isOffered(type) && !this.#speed.fits(type));
	}

	/** Returns the expected proof time in milliseconds. Throws `winning-no-params`, `winning-cold` or `winning-busy`. */
	offer(proofType: PoStProofType): number {
		this.admit(proofType);
		const usualMs = this.#usualMs(proofType);
		if (usualMs === undefined || !this.#isOffered(proofType)) throw refusal('winning-cold', 'not warm yet');
		return usualMs;
	}

	/** Throws `winning-no-params`, or `winning-busy`. A measurement counts as a proof ahead, so free provers go first. */
	admit(proofType: PoStProofType, maxAhead: number = Number.POSITIVE_INFINITY): void {
		if (!this.#options.proofTypes.includes(proofType))
			throw refusal('winning-no-params', 'no parameters for this sector size');
		const ahead = this.#pendingBlocks + (this.#runningSample === undefined ? 0 : 1);
		if (ahead > maxAhead || this.#pendingBlocks > mostAhead(this.#usualMs(proofType) ?? 0))
			throw refusal('winning-busy', 'the queue is full');
	}

	/** Rejects like `admit`, or with `winning-vanilla`, `prover-…`, `check-…` or the signal's reason. */
	async prove(
		challenge: WinningChallenge,
		vanilla: Uint8Array,
		signal: AbortSignal,
		maxAhead?: number,
	): Promise<Uint8Array> {
		signal.throwIfAborted();
		const { proofType, miner, randomness, sector } = challenge;
		this.admit(proofType, maxAhead);
		this.#pendingBlocks++;
		const path = join(this.#options.folder, `winning-${this.#nextFileNumber++}.vanilla`);
		const statement = { proofType, miner, randomness, sectors: [sector] };
		const run = withChecked(this.#ports.checker, path, challenge, vanilla, (spool) =>
			// A block has no time for a second attempt.
			this.#proveBlock({ statement, spool, spareMs: 0 }, signal),
		).finally(() => this.#pendingBlocks--);
		// An abandoned proof runs to completion. Cancelling it would kill the worker, and warming up again costs more.
		run.catch(ignore);
		return (await raceSignal(run, signal)).proof;
	}

	/** WindowPoSt resumes as soon as `signal` aborts. */
	async #proveBlock(job: ProofJob, signal: AbortSignal): Promise<ProofOutput> {
		const { pause } = this.#ports;
		// Pause before queueing, so that a running warm-up also gets all cores.
		const resumes = [pause.begin()];
		const resume = (): void => {
			for (const each of resumes) each();
		};
		signal.addEventListener('abort', resume, { once: true });
		let releasePermit = ignore;
		try {
			releasePermit = await this.#turn.acquire(signal).finally(this.#interruptSample(job.statement.proofType));
			signal.throwIfAborted();
			resumes.push(pause.begin());
			return await this.#proveInWorker(job, this.#stop.signal, true);
		} finally {
			signal.removeEventListener('abort', resume);
			resume();
			releasePermit();
		}
	}

	/**
	 * A block may arrive during a measurement. Cancelling that restarts the worker, which must then read the parameters
	 * again. So we cancel at once only if the measurement should last longer than a restart. Otherwise we wait for it,
	 * but no longer than a restart takes. Returns a function that stops this timer.
	 */
	#interruptSample(proofType: PoStProofType): () => void {
		const { clock } = this.#ports;
		const sample = this.#runningSample;
		const coldMs = this.#coldMs.get(proofType);
		const usualMs = this.#usualMs(proofType);
		if (sample === undefined || coldMs === undefined || usualMs === undefined || this.#proofCount(proofType) === 0)
			return ignore;
		const restartMs = limits.nativeRestartMs + Math.max(0, coldMs - usualMs);
		const leftMs = sample.startedMs + (this.#usualMs(sample.proofType) ?? coldMs) - clock.now();
		return clock.after(leftMs > restartMs ? 0 : restartMs, () => {
			if (this.#runningSample !== sample) return;
			for (const type of this.#options.proofTypes) if (this.#isWarm(type)) this.#reloading.add(type);
			sample.end.abort(new PosterError('prover-cancelled', 'a block interrupted the measurement'));
		});
	}

	async #proveInWorker(job: ProofJob, signal: AbortSignal, isBlock: boolean): Promise<ProofOutput> {
		const { slot, clock, proofTimes, pause } = this.#ports;
		const { proofType } = job.statement;
		const hung = new AbortController();
		const giveUp = (): void =>
			hung.abort(new PosterError('prover-hung', 'the WinningPoSt prover hung', { advice: HUNG_ADVICE }));
		// Two limits detect a hang: this fixed one, and a watch that compares each phase with its usual time.
		let cancelTimeout = clock.after(TIMEOUTS.winningHungMs, giveUp);
		// The timings apply only to a warm worker that has the CPU to itself. A slow measurement must not kill it.
		const hasPhaseLimits = isBlock && pause.isOn && this.#isWarm(proofType);
		const watch = new PhaseWatch(clock, {
			known: (engine) => (hasPhaseLimits ? proofTimes.bounds(slot.name, proofType, engine) : {}),
			attempts: this.#consecutiveHangs,
			activity: () => slot.activity,
			hung: () => {
				if (!pause.isOn) return;
				this.#consecutiveHangs++;
				giveUp();
			},
		});
		const onPhase = (phase: ProofPhase): void => {
			watch.onPhase(phase);
			if (phase.state !== 'progress') return;
			cancelTimeout();
			cancelTimeout = clock.after(TIMEOUTS.winningHungMs, giveUp);
		};
		const startedMs = clock.now();
		try {
			const ends = AbortSignal.any([signal, hung.signal]);
			const made = await slot.prove(job, onPhase, ends).catch((error: unknown) => {
				// A worker drops its resident parameters when a proof fails.
				if (isPosterError(error) && error.meta['code'] === 'proof-failed') this.#proofCounts.delete(proofType);
				if (!signal.aborted) this.#reloading.clear();
				throw error;
			});
			if (hasPhaseLimits) this.#consecutiveHangs = 0;
			const { isFirst } = this.#countProof(proofType, made, startedMs);
			for (const event of engineEvents(slot.name, proofType, made)) this.#options.enqueue(event);
			// A first proof includes reading the parameters, so its time is not representative.
			if (isFirst) return made;
			this.#reloading.delete(proofType);
			const done = { ms: clock.now() - startedMs, ...made };
			this.#speed.record(proofType, done);
			if (isBlock) this.#ports.log.info({ proofType, ms: done.ms }, 'proved a WinningPoSt');
			const saved = proofTimes.learn(slot.name, proofType, done);
			// A block must not wait for a synced write. The timings are in memory already.
			if (!isBlock) await saved;
			return made;
		} finally {
			cancelTimeout();
			watch.end();
		}
	}

	/** Counts a proof towards the warm-up. The count starts again with a new process or another engine. */
	#countProof(proofType: PoStProofType, made: ProofOutput, startedMs: number): { readonly isFirst: boolean } {
		const earlierProofs = this.#proofCount(proofType);
		const hasFallenBack = made.alarm !== undefined;
		const hasEngineChanged = hasFallenBack || made.engine !== this.#engines.get(proofType);
		const isFirst = earlierProofs === 0 || hasEngineChanged;
		this.#engines.set(proofType, made.engine);
		this.#proofCounts.set(proofType, isFirst ? 1 : earlierProofs + 1);
		if (earlierProofs === 0) this.#coldMs.set(proofType, this.#ports.clock.now() - startedMs);
		return { isFirst };
	}

	/** A restarted worker is cold, so its counts reset. */
	#proofCount(proofType: PoStProofType): number {
		const { deaths = 0 } = this.#ports.slot;
		if (deaths !== this.#workerExits) this.#proofCounts.clear();
		this.#workerExits = deaths;
		return this.#proofCounts.get(proofType) ?? 0;
	}

	/** The first proof reads the parameters, and the second is timed. */
	#isWarm(proofType: PoStProofType): boolean {
		return this.#proofCount(proofType) >= PROOFS_TO_WARM;
	}

	#isOffered(proofType: PoStProofType): boolean {
		return this.#isWarm(proofType) || this.#reloading.has(proofType);
	}

	#usualMs(proofType: PoStProofType): number | undefined {
		return this.#ports.proofTimes.whole(this.#ports.slot.name, proofType)?.p95Ms;
	}

	#needsSample(proofType: PoStProofType): boolean {
		const { slot, needsTest } = this.#ports;
		const isWanted = slot.wanted?.has(proofType) === true || needsTest?.(slot.name, proofType) === true;
		return isWanted || !this.#isWarm(proofType) || this.#speed.isDue(proofType) || this.#hasTrial(proofType);
	}

	/** A trial is a sample that gives a failed engine another chance. It waits until the one in use is warm. */
	#hasTrial(proofType: PoStProofType): boolean {
		return this.#isWarm(proofType) && this.#ports.slot.hasTrial?.(proofType) === true;
	}

	/** Keeps running, because a restarted worker needs a new warm-up, and a machine's speed changes. */
	async #keepWarm(): Promise<void> {
		const { clock, log, stored } = this.#ports;
		const { signal } = this.#stop;
		while (!signal.aborted) {
			const due = this.#options.proofTypes.find((type) => this.#needsSample(type) && (stored?.mayHave(type) ?? true));
			const isTrial = due !== undefined && this.#hasTrial(due);
			try {
				if (due === undefined || this.#pendingBlocks > 0) await clock.sleep(limits.tickMs, signal);
				else await this.#warmUp(due, signal);
			} catch (error) {
				if (signal.aborted) return;
				if (!isPosterError(error)) throw error;
				log.warn({ error, code: error.code, proofType: due }, 'WinningPoSt warm-up failed');
				// A trial has its own backoff, and its crash must not keep the engine in use cold.
				if (!isTrial || this.#hasTrial(due)) await clock.sleep(WINNING_WARM_MS, signal).catch(ignore);
			}
		}
	}

	async #warmUp(proofType: PoStProofType, signal: AbortSignal): Promise<void> {
		const { stored, sample, log } = this.#ports;
		const job = await (stored?.job(proofType, signal) ?? sample(proofType, signal));
		if (job === undefined) return;
		let alarm: string | undefined;
		try {
			for (let i = 0; i < PROOFS_TO_WARM; i++) alarm = await this.#proveSample(job, signal);
		} finally {
			if (stored === undefined) await dropJob(job, log);
		}
		if (alarm !== undefined) throw refusal('winning-cold', alarm);
		if (this.#isWarm(proofType)) log.info({ proofType }, 'WinningPoSt warm-up finished');
	}

	/** Proves the sample unless a real block has taken its place. Returns the alarm of an engine fallback. */
	async #proveSample(job: ProofJob, signal: AbortSignal): Promise<string | undefined> {
		const releasePermit = await this.#turn.acquire(signal);
		const { proofType } = job.statement;
		// Only a repeated measurement pauses WindowPoSt, to get a block's conditions.
		const isMeasurement = this.#isWarm(proofType) && this.#needsSample(proofType);
		const resume = isMeasurement ? this.#ports.pause.begin() : ignore;
		const end = new AbortController();
		try {
			if (this.#pendingBlocks > 0 || !this.#needsSample(proofType)) return undefined;
			this.#runningSample = { proofType, startedMs: this.#ports.clock.now(), end };
			const until = AbortSignal.any([signal, end.signal]);
			return (await this.#proveInWorker({ ...job, isTrial: this.#hasTrial(proofType) }, until, false)).alarm;
		} catch (error) {
			if (end.signal.aborted) return undefined;
			throw error;
		} finally {
			this.#runningSample = undefined;
			resume();
			releasePermit();
		}
	}
}

function refusal(code: string, why: string): PosterError {
	return new PosterError(code, `this node cannot prove the WinningPoSt: ${why}`, {
		advice: 'Other provers are tried. See the [winning] section and docs/proving.md#winningpost.',
	});
}
