/**
 * Decides when a WindowPoSt slot proves a sample, which is a proof that only tests or times the slot
 * (docs/development/slots.md#samples). One sample runs at a time, and real work cancels it. It never shares a worker
 * with a real proof, because cancelling it ends that process.
 *
 * Each round visits every slot and proof type. `#reasonFor` says whether a sample is due, `#mayStart` whether there is
 * room for it, and `#sample` runs it. proving.ts calls `makeRoom` before each real proof.
 */
import { raceSignal } from 'race-signal';
import type { SlotFilter } from '../../../core/api.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { sectorSizeOf } from '../../../domain/proofs/parameters.ts';
import { type PoStProofType, proofShape } from '../../../domain/proofs/proof.ts';
import type { ProofJob } from '../../../ports/prover.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Workers } from '../workers/workers.ts';
import { dropJob } from './drop-job.ts';
import { engineEvents } from './engines.ts';
import { isFarFaster, type ProofTimes } from './proof-times.ts';
import { takesSamples } from './slot-filters.ts';
import type { MadeProof, SlotSupervisor } from './supervisor.ts';
import type { Supervisors } from './supervisors.ts';
import { TIMEOUTS } from './timeouts.ts';

export interface SampleSchedulerPorts extends Needs<'clock' | 'log' | 'metrics' | 'core' | 'tasks' | 'enqueue'> {
	readonly supervisors: Supervisors;
	readonly workers: Pick<Workers, 'sample'>;
	readonly proofTypes: readonly PoStProofType[];
	readonly slotFilters: readonly SlotFilter[];
	readonly proofTimes: ProofTimes;
	/** Whether a lotus-miner is attached. It can prove by itself, so it is offered only slots that have passed a test. */
	readonly wantsOffers: () => boolean;
	/** The mesh's slots in service for a miner. */
	readonly meshSlots: (proofType: PoStProofType, miner: ActorId) => number;
}

interface MinerDeadlines {
	readonly minerId: number;
	readonly proofType: PoStProofType;
	readonly deadlines: readonly { readonly challenge: number; readonly duePartitions: number }[];
}

/** What the rehearsal adds to the tests of a slot. */
export interface Rehearsal {
	/** The longest time between two valid proofs, or 0 if the slot is not rehearsed. */
	everyEpochs(): number;
	/** False while the parameter files or the verifier are known to be unusable. */
	isReady(signal: AbortSignal): Promise<boolean>;
	/** A real sector, for a prover that reads the files itself. */
	localJob(): Promise<ProofJob | undefined>;
}

/** One slot with one of its proof types. */
export interface SampleTarget {
	readonly supervisor: SlotSupervisor;
	readonly proofType: PoStProofType;
	readonly accepts: (miner: ActorId) => boolean;
	rehearsal?: Rehearsal;
	/**
	 * When a sample last showed that a reserve slot is too slow for any deadline. Other work may only have starved that
	 * sample, so the slot gets another after `TIMEOUTS.retiredMs`. A valid one clears this.
	 */
	retiredAtMs?: number | undefined;
}

interface Target extends SampleTarget {
	/** False for a prover that reads the sector files itself, and so needs a real sector. */
	readonly takesSynthetic: boolean;
	/** Since when a sample has been due. It is kept when real work cancels the sample. */
	dueSinceMs?: number | undefined;
	/** The worker's count of crashes without a job, when it was last read. */
	idleCrashes: number;
}

/**
 * After this many failed samples, a slot stops trying for the first timing. A test or a real proof then provides it.
 */
const FIRST_TIMING_ATTEMPTS = 2;

/**
 * Why a sample is due. `first-timing`: the node has no time for the proof type yet. `test`: the slot must show that it
 * works. `retiming`: its times are too slow for a deadline. `trial`: an engine that has failed gets another chance.
 */
type Reason = 'first-timing' | 'test' | 'retiming' | 'trial';

interface RunningSample {
	/** Undefined if a real job in any worker cancels the sample. */
	readonly worker: object | undefined;
	readonly cancel: () => Promise<unknown>;
}

export class SampleScheduler {
	readonly #ports: SampleSchedulerPorts;
	readonly #targets: readonly Target[];
	/** The types that have had their first timing, or for which no sample could be made. */
	readonly #timedTypes = new Set<PoStProofType>();
	readonly #realJobs = new Set<{ readonly worker: object }>();
	readonly #stop = new AbortController();
	#running: RunningSample | undefined;
	#round: Promise<void> = Promise.resolve();
	/** Until this is known, only first timings run. */
	#miners: (() => readonly MinerDeadlines[]) | undefined;

	constructor(ports: SampleSchedulerPorts) {
		this.#ports = ports;
		const { core, supervisors, slotFilters, proofTypes } = ports;
		this.#targets = supervisors.window.flatMap((supervisor) => {
			const filter = slotFilters.find(({ slot }) => slot === supervisor.name);
			return (filter?.proofTypes ?? proofTypes).map((proofType) => ({
				supervisor,
				proofType,
				accepts: (miner: ActorId) => core.hasRole('prover', miner) && (filter?.miners?.includes(miner) ?? true),
				takesSynthetic: takesSamples(slotFilters, supervisor.name, proofType),
				idleCrashes: 0,
			}));
		});
	}

	get targets(): readonly SampleTarget[] {
		return this.#targets;
	}

	start(): void {
		const { core, tasks } = this.#ports;
		if (this.#targets.length === 0) return;
		const pauseMs = (): number => Math.min(core.shortEpochMs() / 2, limits.rehearsalPatienceMs);
		tasks.every('slot-samples', pauseMs, () => this.runDue(), this.#stop.signal);
	}

	followDeadlines(miners: () => readonly MinerDeadlines[]): void {
		this.#miners = miners;
	}

	/** Cancels a running sample, and waits until its spool is removed. */
	async stop(): Promise<void> {
		this.#stop.abort(new PosterError('prover-cancelled', 'the node stops'));
		await Promise.allSettled([this.#round]);
	}

	/** Cancels a sample that is in the way of a real job, and keeps others away until the result is disposed. */
	async makeRoom(supervisor: SlotSupervisor): Promise<Disposable> {
		const job = { worker: workerOf(supervisor) };
		this.#realJobs.add(job);
		const sampleWorker = this.#running?.worker;
		const needsIdleNode = sampleWorker === undefined;
		if (needsIdleNode || sampleWorker === job.worker) await this.#running?.cancel();
		return { [Symbol.dispose]: () => void this.#realJobs.delete(job) };
	}

	/** Gives each slot the sample that is due, one after another. Do not call it again before it has ended. */
	runDue(): Promise<void> {
		this.#round = this.#runRound();
		return this.#round;
	}

	async #runRound(): Promise<void> {
		// Real work can cancel a sample, which is then due again in the next round. A broken slot could use up all idle
		// time that way, so the slots that have failed go last.
		const failures = ({ supervisor, proofType }: Target): number => supervisor.record(proofType).health.failures;
		for (const target of this.#targets.toSorted((a, b) => failures(a) - failures(b))) {
			const { idleCrashes = 0 } = target.supervisor.slot;
			// A worker that has crashed without a job needs a new test.
			if (idleCrashes !== target.idleCrashes) target.supervisor.markStale(target.proofType);
			target.idleCrashes = idleCrashes;
			const reason = this.#reasonFor(target);
			target.dueSinceMs = reason === undefined ? undefined : (target.dueSinceMs ?? this.#ports.clock.now());
			if (reason !== undefined && this.#mayStart(target, reason)) await this.#sample(target, reason);
		}
	}

	#reasonFor(target: Target): Reason | undefined {
		const { supervisor, proofType } = target;
		if (this.#ports.clock.now() < (target.retiredAtMs ?? -Infinity) + TIMEOUTS.retiredMs) return undefined;
		// A sample on a full GPU would compete with a sealer for its memory.
		if (!this.#ports.supervisors.isInService(supervisor.name)) return undefined;
		if (this.#needsFirstTiming(target)) return 'first-timing';
		if (this.#miners === undefined) return undefined;
		if (this.#needsTest(target)) return 'test';
		if (supervisor.traits.isReserve) return undefined;
		if (supervisor.hasTrial(proofType)) return 'trial';
		return this.#needsRetiming(target) ? 'retiming' : undefined;
	}

	/**
	 * The first timing becomes the node's estimate for the proof type. A reserve slot is much slower than the others, so
	 * it never provides that timing.
	 */
	#needsFirstTiming({ supervisor, proofType, takesSynthetic }: Target): boolean {
		const { core, supervisors } = this.#ports;
		if (core.timedProofTypes().includes(proofType)) this.#timedTypes.add(proofType);
		if (this.#timedTypes.has(proofType) || supervisor.traits.isReserve || !takesSynthetic) return false;
		const awaitsVerifier = supervisors.window.some((one) => one.record(proofType).unverified !== undefined);
		const { health, failedSamples } = supervisor.record(proofType);
		return !awaitsVerifier && health.state !== 'failing' && (failedSamples?.count ?? 0) < FIRST_TIMING_ATTEMPTS;
	}

	#needsTest({ supervisor, proofType, rehearsal, takesSynthetic }: Target): boolean {
		const { clock, core, wantsOffers } = this.#ports;
		const everyMs = (rehearsal?.everyEpochs() ?? 0) * core.shortEpochMs();
		const wantsOffer = takesSynthetic && wantsOffers();
		const { passedMs = -Infinity, staleSinceMs } = supervisor.record(proofType);
		const isRehearsed = everyMs > 0;
		const hasResultExpired = isRehearsed && staleSinceMs === undefined && clock.now() - passedMs >= everyMs;
		if (hasResultExpired) supervisor.markStale(proofType);
		return (isRehearsed || wantsOffer) && supervisor.needsTest(proofType, wantsOffer);
	}

	/**
	 * lotus-miner keeps the deadlines that the slots are too slow for, so only a sample can show a repair. A fast one is
	 * followed by the next at once, until they have ended the slow period (`ProofTimes.noteSpeed`). A slot that has never
	 * been fast enough is tested rarely, because Lotus's own prover may need the machine.
	 */
	#needsRetiming(target: Target): boolean {
		const { clock, proofTimes, wantsOffers } = this.#ports;
		const { supervisor, proofType, takesSynthetic } = target;
		const plannedMs = proofTimes.planningMs(supervisor.name, proofType);
		const { health, unverified, passedMs, earliestTestAtMs } = supervisor.record(proofType);
		const mayTest =
			takesSynthetic && health.state === 'healthy' && unverified === undefined && clock.now() >= earliestTestAtMs;
		if (!mayTest || plannedMs === undefined || !wantsOffers() || this.#fitsDeadlines(target, plannedMs)) return false;
		if (isFarFaster(health.proofMs ?? Infinity, plannedMs)) return true;
		const hasFitted = this.#fitsDeadlines(target, proofTimes.fastestMs(supervisor.name, proofType));
		const pauseMs = hasFitted ? TIMEOUTS.slowPauseMs : TIMEOUTS.latePauseSamples * plannedMs;
		return clock.now() >= (passedMs ?? -Infinity) + pauseMs;
	}

	/** Whether each deadline would end before the safety margin, if all slots of the mesh needed `proofMs`. */
	#fitsDeadlines(target: Target, proofMs: number): boolean {
		const { core, meshSlots } = this.#ports;
		const rounds = Math.floor((TIMEOUTS.requestEpochs * core.longEpochMs()) / proofMs);
		return this.#minersOf(target).every(({ minerId, deadlines }) => {
			const proofs = rounds * Math.max(1, meshSlots(target.proofType, actorId(minerId)));
			return deadlines.every(({ duePartitions }) => duePartitions <= proofs);
		});
	}

	#minersOf({ proofType, accepts }: Target): readonly MinerDeadlines[] {
		return (this.#miners?.() ?? []).filter(
			(miner) => accepts(actorId(miner.minerId)) && sectorSizeOf(miner.proofType) === sectorSizeOf(proofType),
		);
	}

	/**
	 * A test or a trial waits until the node has no real work. Some nodes are never idle, so after `idleWaitEpochs` it
	 * needs only its own worker to be free.
	 */
	#needsIdleNode({ dueSinceMs = 0 }: Target, reason: Reason): boolean {
		const { clock, core } = this.#ports;
		return reason !== 'first-timing' && clock.now() - dueSinceMs < TIMEOUTS.idleWaitEpochs * core.longEpochMs();
	}

	#mayStart(target: Target, reason: Reason): boolean {
		const { isDraining, jobs } = this.#ports.core.load();
		if (isDraining || this.#stop.signal.aborted) return false;
		if (this.#needsIdleNode(target, reason))
			return this.#realJobs.size === 0 && jobs.length === 0 && !this.#isChallengeNear(target);
		return !this.#realJobs.values().some(({ worker }) => worker === workerOf(target.supervisor));
	}

	/**
	 * Whether the sample would still run when the next partitions become due. They would cancel it, which restarts its
	 * worker, and the real proof would have to load the parameters again.
	 */
	#isChallengeNear(target: Target): boolean {
		const { supervisor, proofType } = target;
		const { core, proofTimes } = this.#ports;
		const endEpoch = core.epoch() + (proofTimes.planningMs(supervisor.name, proofType) ?? 0) / core.shortEpochMs();
		return this.#minersOf(target)
			.flatMap(({ deadlines }) => deadlines)
			.some(({ duePartitions, challenge }) => duePartitions > 0 && challenge > core.epoch() && challenge <= endEpoch);
	}

	async #sample(target: Target, reason: Reason): Promise<void> {
		const { workers, log } = this.#ports;
		const { proofType, rehearsal, takesSynthetic } = target;
		const { signal } = this.#stop;
		const isRehearsed = reason === 'test' && rehearsal !== undefined && rehearsal.everyEpochs() > 0;
		if (isRehearsed && !(await rehearsal.isReady(signal))) return;
		// Copies of one sector would take a card longer than a real partition does.
		const sectors = target.supervisor.slot.gpu ? proofShape(proofType).partitionSectors : 1;
		const job = takesSynthetic
			? await workers.sample(proofType, signal, sectors).catch(expected)
			: await rehearsal?.localJob();
		if (job === undefined) return;
		if (job instanceof PosterError) {
			// The rehearsal of the spool reports a sample that cannot be made.
			if (reason !== 'first-timing') return;
			this.#timedTypes.add(proofType);
			return this.#logFailure(target, reason, job);
		}
		try {
			// Real work may have arrived meanwhile.
			if (this.#mayStart(target, reason)) await this.#prove(target, reason, job, isRehearsed);
		} finally {
			if (takesSynthetic) await dropJob(job, log);
		}
	}

	async #prove(target: Target, reason: Reason, job: ProofJob, isRehearsed: boolean): Promise<void> {
		const { clock } = this.#ports;
		const { supervisor } = target;
		const startedMs = clock.now();
		const preempted = new AbortController();
		const signal = AbortSignal.any([this.#stop.signal, preempted.signal]);
		const proof = supervisor.prove({
			// A first timing does not wait for a sealing job, because the wait would become the estimate.
			job: { ...job, isTrial: reason === 'trial', background: reason !== 'first-timing' },
			purpose: { kind: 'sample', isRehearsed },
			signal,
			onVerified: (made, error) =>
				error ? this.#logFailure(target, reason, error) : this.#recordTiming(target, reason, made),
		});
		this.#running = {
			worker: this.#needsIdleNode(target, reason) ? undefined : workerOf(supervisor),
			cancel: () => {
				preempted.abort(new PosterError('prover-cancelled', 'real work needs the slot'));
				return Promise.allSettled([proof]);
			},
		};
		const made = await proof.catch(expected);
		this.#running = undefined;
		if (signal.aborted) return;
		target.dueSinceMs = undefined;
		const error = made instanceof PosterError ? made : await raceSignal(made.verify(), signal).catch(expected);
		if (error instanceof PosterError) this.#logFailure(target, reason, error);
		const hasTimedOut = made instanceof PosterError && clock.now() - startedMs >= TIMEOUTS.sampleMostMs;
		if (hasTimedOut) await this.#recordTimeout(target, reason, made);
	}

	#logFailure({ supervisor, proofType }: Target, reason: Reason, error: PosterError): void {
		const { log, metrics } = this.#ports;
		if (this.#stop.signal.aborted) return;
		const facts = { error, code: error.code, slot: supervisor.name, proofType, reason };
		if (reason !== 'first-timing') {
			log.info(facts, 'a sample proof failed');
			return;
		}
		metrics.count('poster_measurements_failed_total', { code: error.code });
		log.warn(facts, 'a proof could not be measured');
	}

	/** A sample that ran for as long as a deadline lasts gives a lower bound for a slot without timings. */
	async #recordTimeout(target: Target, reason: Reason, { code }: PosterError): Promise<void> {
		const { clock, log, proofTimes, enqueue } = this.#ports;
		const { supervisor, proofType } = target;
		const slot = supervisor.name;
		const ms = TIMEOUTS.sampleMostMs;
		if (reason === 'first-timing')
			enqueue({ type: 'slot-time', slot, estimate: { proofType, device: '', p50Ms: ms, p95Ms: ms, p99Ms: ms } });
		// The supervisor cancels the sample of a reserve slot that is merely slow. Any other code is a fault.
		if (!supervisor.traits.isReserve || code !== 'prover-cancelled') return;
		target.retiredAtMs = clock.now();
		log.warn({ slot, proofType }, 'the reserve slot is too slow for any deadline');
		await proofTimes.learn(slot, proofType, { ms, phaseMs: {}, device: 'cpu' });
	}

	/** Real proofs give better timings, so a valid sample is timed only where there are none for its engine, or too slow ones. */
	async #recordTiming(target: Target, reason: Reason, made: MadeProof): Promise<void> {
		const { clock, log, proofTimes, enqueue } = this.#ports;
		const { supervisor, proofType } = target;
		const slot = supervisor.name;
		target.retiredAtMs = undefined;
		for (const event of engineEvents(slot, proofType, made)) enqueue(event);
		// After a failed attempt of another engine, the phases are those of the attempt that succeeded.
		const hasFallenBack = made.alarm !== undefined;
		const ms = hasFallenBack ? Object.values(made.phaseMs).reduce((sum, each) => sum + each, 0) : made.ms;
		await proofTimes.noteSpeed(slot, proofType, { ms, fill: 1, endMs: clock.now() });
		// A reserve slot rarely makes a real proof, so its samples are its timings.
		if (supervisor.traits.isReserve) return proofTimes.learn(slot, proofType, { ...made, ms });
		// The hand-back plans with the median, so this brings the real proofs back.
		const isFaster = reason === 'retiming' && !made.wasPaused && ms < (supervisor.medianMs(proofType) ?? 0);
		if (isFaster && !this.#hasNewEngine(target, made)) return proofTimes.learn(slot, proofType, { ...made, ms });
		const isFirst = reason === 'first-timing';
		if (!isFirst && !this.#hasNewEngine(target, made)) return;
		this.#timedTypes.add(proofType);
		const { partitionSectors: sectors } = proofShape(proofType);
		log.info({ proofType, sectors, ms, slot }, 'measured a proof');
		enqueue({ type: 'measured', proofType, sectors, ms, ...(!isFirst && { engineChanged: true }) });
		// Phase times include pauses, so they would be wrong.
		if (!made.wasPaused) await proofTimes.learn(slot, proofType, { ...made, ms });
	}

	#hasNewEngine({ supervisor, proofType }: Target, made: MadeProof): boolean {
		const { core, proofTimes } = this.#ports;
		if (made.isSelected !== true || supervisor.traits.sharesGpu) return false;
		const timed = proofTimes.latest(supervisor.name, proofType);
		if (timed === undefined) return !core.timedProofTypes().includes(proofType);
		return timed.engine !== made.engine || timed.device !== made.device;
	}
}

function workerOf({ slot }: SlotSupervisor): object {
	return slot.program ?? slot;
}
