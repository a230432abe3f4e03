/**
 * The start-up benchmark: proves one sample of each type without known timings, so that the node has an estimate before
 * its first deadline.
 *
 * A real job preempts the benchmark, which restarts in the next free slot unless a real proof has supplied the timing.
 * It never shares a process with a real proof, because cancelling it would kill both.
 *
 * The continuous rehearsal and the trials of engines borrow the slots in the same way.
 */

import type { Event } from '../../../core/api.ts';
import { assert, isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { type PoStProofType, proofShape } from '../../../domain/proof.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import type { Needs } from '../../base/node-base.ts';
import { dropJob } from './drop-job.ts';
import { type PausedMs, ProofStopwatch } from './proof-stopwatch.ts';
import type { ProofDone } from './proof-times.ts';
import { engineEvents } from './proving.ts';

export interface SlotBenchmarkPorts extends Needs<'clock' | 'log' | 'metrics'> {
	readonly slots: readonly ProverSlot[];
	readonly verifier: Verifier;
	/** Creates a synthetic job that takes as long as a full partition. */
	readonly sample: (proofType: PoStProofType, signal: AbortSignal) => Promise<ProofJob>;
}

export interface SlotBenchmarkOptions {
	readonly proofTypes: readonly PoStProofType[];
	/** Types with timings from an earlier run. */
	readonly known: Iterable<PoStProofType>;
	/** Whether the slot can prove samples of the type. @default always */
	readonly takes?: (slot: string, proofType: PoStProofType) => boolean;
	/** Receives each benchmark's timings. */
	readonly learn?: (slot: string, proofType: PoStProofType, done: ProofDone) => Promise<void>;
	/** @default never */
	readonly pausedMs?: PausedMs;
	readonly enqueue: (event: Event) => void;
}

/** A benchmark result. Its time excludes pauses. */
interface Measured extends ProofOutput {
	readonly ms: number;
	readonly slot: string;
	readonly wasPaused: boolean;
}

/** What the benchmark and the real proofs of one type have shown about a slot since the node started. */
export interface SlotRecord {
	/** When a proof last verified. */
	readonly passedMs?: number;
	readonly failures: number;
}

export class SlotBenchmark {
	/** The slots for real work. */
	readonly slots: readonly ProverSlot[];
	readonly #shared: readonly SharedSlot[];
	readonly #ports: SlotBenchmarkPorts;
	readonly #options: SlotBenchmarkOptions;
	readonly #known: Set<PoStProofType>;
	readonly #stop = new AbortController();
	readonly #stopped = Promise.withResolvers<void>();
	readonly #records = new Map<string, SlotRecord>();
	#running: Promise<void> | undefined;
	/** The start-up benchmark has not ended, or a rehearsal is running. */
	#isTaken = true;

	constructor(ports: SlotBenchmarkPorts, options: SlotBenchmarkOptions) {
		this.#ports = ports;
		this.#options = options;
		this.#known = new Set(options.known);
		const devices = new Map<object, Device>();
		this.#shared = ports.slots.map((slot) => {
			const main = slot.spareOf === undefined ? slot : ports.slots.find(({ name }) => name === slot.spareOf);
			assert(main !== undefined, 'a spare slot’s device has a slot of its own');
			const { program = main } = main;
			const device = devices.get(program) ?? new Device();
			devices.set(program, device);
			return new SharedSlot(slot, device, (proofType) => this.#known.add(proofType));
		});
		this.slots = this.#shared;
	}

	/** Runs in the background. `fatal` receives unexpected errors. */
	start(fatal: (error: unknown) => void): void {
		this.#running ??= this.#run().then(() => {
			this.#isTaken = false;
		}, fatal);
	}

	recordOf(slot: string, proofType: PoStProofType): SlotRecord {
		return this.#records.get(`${slot}/${proofType}`) ?? { failures: 0 };
	}

	judged(slot: string, proofType: PoStProofType, isGood: boolean): void {
		// A spare slot proves on the device of its main slot.
		const main = this.#shared.find(({ name }) => name === slot)?.spareOf ?? slot;
		const record = this.recordOf(main, proofType);
		const change = isGood ? { passedMs: this.#ports.clock.now() } : { failures: record.failures + 1 };
		this.#records.set(`${main}/${proofType}`, { ...record, ...change });
	}

	hasTrial(slot: string, proofType: PoStProofType): boolean {
		return this.#ports.slots.find(({ name }) => name === slot)?.hasTrial?.(proofType) === true;
	}

	/** Whether `rehearse` can start. */
	isFree(slot: string, isAlone: boolean): boolean {
		return !this.#isTaken && this.#yieldsTo(slot, isAlone).every(({ isBusy }) => !isBusy);
	}

	/**
	 * Proves a job that a real job on the same device preempts, or with `isAlone` on any device. Returns undefined if
	 * it gave way. Rejects like a slot.
	 */
	async rehearse(
		name: string,
		job: ProofJob,
		isAlone: boolean,
		signal: AbortSignal,
		onPhase: () => void = ignore,
	): Promise<ProofOutput | undefined> {
		const slot = this.#shared.find((candidate) => candidate.name === name);
		if (slot === undefined || !this.isFree(name, isAlone)) return undefined;
		this.#isTaken = true;
		try {
			return await slot.measure({ ...job, background: true }, onPhase, signal, this.#yieldsTo(name, isAlone));
		} finally {
			this.#isTaken = false;
		}
	}

	#yieldsTo(slot: string, isAlone: boolean): readonly Device[] {
		return this.#shared.filter(({ name }) => isAlone || name === slot).map(({ device }) => device);
	}

	/** Cancels a running benchmark. Idempotent. */
	async stop(): Promise<void> {
		this.#stop.abort(new PosterError('prover-cancelled', 'the node stops'));
		this.#stopped.resolve();
		await this.#running;
	}

	async #run(): Promise<void> {
		const { log, metrics } = this.#ports;
		if (this.#shared.length === 0) return;
		for (const proofType of this.#options.proofTypes) {
			try {
				await this.#measure(proofType);
			} catch (error) {
				if (this.#stop.signal.aborted) return;
				if (!isPosterError(error)) throw error;
				metrics.count('poster_measurements_failed_total', { code: error.code });
				log.warn({ error, code: error.code, proofType }, 'a proof could not be measured');
			}
		}
	}

	async #measure(proofType: PoStProofType, isRepeat = false): Promise<void> {
		const { sample, verifier, log } = this.#ports;
		if (this.#known.has(proofType)) return;
		const { signal } = this.#stop;
		const job = await sample(proofType, signal);
		try {
			const done = await this.#prove(job);
			if (done === undefined) return;
			const { ok, detail } = await verifier.verifyPost(job.statement, done.proof, signal);
			if (!ok) {
				const error = new PosterError('measure-refused', `the measured proof does not verify: ${detail}`, {
					advice: 'This machine produces invalid proofs. Check its parameters, memory and GPU.',
				});
				this.#reportFailure(done.slot, error);
				throw error;
			}
			this.judged(done.slot, proofType, true);
			for (const event of engineEvents(done.slot, proofType, done)) this.#options.enqueue(event);
			if (done.alarm === undefined) return await this.learn(done.slot, proofType, done, {});
		} finally {
			await dropJob(job, log);
		}
		// That time included a failed attempt. The slot now uses the engine that succeeded.
		if (!isRepeat) await this.#measure(proofType, true);
	}

	/** Bases the estimates on a sample. With `engineChanged`, the earlier ones were another engine's. */
	async learn(
		slot: string,
		proofType: PoStProofType,
		done: ProofDone & { readonly wasPaused?: boolean },
		change: { readonly engineChanged?: true },
	): Promise<void> {
		const { partitionSectors: sectors } = proofShape(proofType);
		this.#ports.log.info({ proofType, sectors, ms: done.ms, slot }, 'measured a proof');
		// Assume the worst case: two jobs in flight each take twice as long.
		const inFlight = done.engine === 'own' ? 1 + this.#shared.filter(({ spareOf }) => spareOf === slot).length : 1;
		this.#options.enqueue({ type: 'measured', proofType, sectors, ms: done.ms * inFlight, ...change });
		// Phase times include pauses, so they would be wrong.
		if (done.wasPaused !== true) await this.#options.learn?.(slot, proofType, done);
	}

	/** Raises an alarm, because the slot would also fail real jobs. */
	#reportFailure(slot: string, { message, advice }: PosterError): void {
		const reason = message.slice(0, limits.errorChars);
		this.#options.enqueue({ type: 'measure-failed', slot, reason, ...(advice !== undefined && { advice }) });
	}

	/** Returns undefined if a real proof of this type finished first. */
	async #prove(job: ProofJob): Promise<Measured | undefined> {
		const { clock } = this.#ports;
		const { signal } = this.#stop;
		const { takes = () => true, enqueue } = this.#options;
		const fitting = this.#shared.filter(
			({ name, spareOf }) => spareOf === undefined && takes(name, job.statement.proofType),
		);
		while (fitting.length > 0 && !this.#known.has(job.statement.proofType)) {
			signal.throwIfAborted();
			const slot = fitting.find(({ device }) => !device.isBusy);
			if (slot === undefined) {
				await Promise.race([this.#stopped.promise, ...fitting.map(({ device }) => device.idle)]);
				continue;
			}
			const stopwatch = new ProofStopwatch(clock, slot.name, this.#options.pausedMs);
			const late = new AbortController();
			const stopWaiting = clock.after(limits.measureMs, () => late.abort(tooSlow()));
			const made = await slot
				.measure(job, (phase) => stopwatch.onPhase(phase), AbortSignal.any([signal, late.signal]))
				.catch((cause: unknown) => {
					const error: unknown = late.signal.aborted ? late.signal.reason : cause;
					if (late.signal.aborted) {
						const { measureMs: ms } = limits;
						const { proofType } = job.statement;
						const estimate = { proofType, device: '', p50Ms: ms, p95Ms: ms, p99Ms: ms };
						enqueue({ type: 'slot-time', slot: slot.name, estimate });
					}
					// A slot without a worker already has an out-of-service alarm.
					if (isPosterError(error, 'prover-failed', 'prover-crashed', 'prover-hung'))
						this.#reportFailure(slot.name, error);
					// The other slots still need an estimate.
					fitting.splice(fitting.indexOf(slot), 1);
					if (fitting.length > 0 && isPosterError(error, 'prover-unavailable', 'prover-failed')) return undefined;
					throw error;
				})
				.finally(stopWaiting);
			if (made === undefined) continue;
			const { ms, pausedMs } = stopwatch;
			return { ...made, ms, slot: slot.name, wasPaused: pausedMs > 0 };
		}
		return undefined;
	}
}

function tooSlow(): PosterError {
	return new PosterError(
		'prover-hung',
		'the benchmark proof did not finish within the time from challenge to deadline close',
		{
			advice:
				'Check the machine load, the parameter disk and the GPU (nvidia-smi, kernel log). If all are healthy, this slot is too slow for the sector size.',
		},
	);
}

const ignore = (): void => undefined;

/** Counts the real jobs of all slots that share a device or process. */
class Device {
	#jobs = 0;
	#idle = Promise.withResolvers<void>();
	/** Cancels the running benchmark, and resolves when the device is free. */
	preempt: (() => Promise<void>) | undefined;

	get isBusy(): boolean {
		return this.#jobs > 0;
	}

	/** Resolves when it is not busy any more. */
	get idle(): Promise<void> {
		return this.#idle.promise;
	}

	begins(): void {
		this.#jobs++;
	}

	ends(): void {
		if (--this.#jobs > 0) return;
		this.#idle.resolve();
		this.#idle = Promise.withResolvers();
	}
}

/** A slot in which real jobs preempt the benchmark. */
class SharedSlot implements ProverSlot {
	readonly name: string;
	readonly spareOf: string | undefined;
	readonly device: Device;
	readonly #slot: ProverSlot;
	readonly #proven: (proofType: PoStProofType) => void;

	constructor(slot: ProverSlot, device: Device, proven: (proofType: PoStProofType) => void) {
		this.name = slot.name;
		this.spareOf = slot.spareOf;
		this.#slot = slot;
		this.device = device;
		this.#proven = proven;
	}

	get lockWait(): ProverSlot['lockWait'] {
		return this.#slot.lockWait;
	}

	get activity(): string | undefined {
		return this.#slot.activity;
	}

	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		this.#slot.watch(changed);
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		this.device.begins();
		try {
			await this.device.preempt?.();
			const made = await this.#slot.prove(job, onPhase, signal);
			this.#proven(job.statement.proofType);
			return made;
		} finally {
			this.device.ends();
		}
	}

	/** Returns undefined if a real job on one of the devices preempted the benchmark. */
	async measure(
		job: ProofJob,
		onPhase: (phase: ProofPhase) => void,
		signal: AbortSignal,
		devices: readonly Device[] = [this.device],
	): Promise<ProofOutput | undefined> {
		const wanted = new AbortController();
		const run = this.#slot.prove(job, onPhase, AbortSignal.any([signal, wanted.signal]));
		const preempt = (): Promise<void> => {
			wanted.abort(new PosterError('prover-cancelled', 'real work needs the slot'));
			return run.then(ignore, ignore);
		};
		for (const device of devices) device.preempt = preempt;
		try {
			return await run;
		} catch (error) {
			if (wanted.signal.aborted) return undefined;
			throw error;
		} finally {
			for (const device of devices) device.preempt = undefined;
		}
	}

	close(): Promise<void> {
		return this.#slot.close();
	}
}
