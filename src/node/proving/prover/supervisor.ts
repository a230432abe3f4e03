/**
 * Runs and verifies every proof of one slot, and decides from them whether it is healthy (docs/development/slots.md).
 *
 * `prove` watches a proof for a hang and for its pace. The proof ends in `#onValid`, `#onFailed` or `#onCancelled`,
 * which pass their evidence to the state machine in slot-health.ts. timeouts.ts explains each limit.
 *
 * A sample is a proof that only tests the slot, and a trial is a sample for an engine that has failed. A caller is
 * miner software that requests proofs. A slot is offered to lotus-miner while it works, and withdrawn when it does not.
 *
 * The state is in two places (slot-record.ts). A `SlotRecord` for each proof type has the health, and decides when the
 * next test is due. The `Processor` says whether the hardware is too slow at present. All CPU slots of a machine share
 * one, because they slow down together.
 */
import type { EffectOf } from '../../../core/api.ts';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import type { Verification, Verifier } from '../../../ports/verifier.ts';
import { duration } from '../../../text/format.ts';
import type { Needs } from '../../base/node-base.ts';
import type { EngineOutput } from './engine-runner.ts';
import type { Engines } from './engines.ts';
import type { PausedMs } from './proof-stopwatch.ts';
import type { ProofTimes } from './proof-times.ts';
import { ProofWatch } from './proof-watch.ts';
import { blameOf, type Evidence, HUNG, INVALID, isWithdrawn, nextHealth, type SlotHealth } from './slot-health.ts';
import { failureAlarm, type Processor, type SlotAlarm, type SlotRecord, slowAlarm } from './slot-record.ts';
import { TIMEOUTS } from './timeouts.ts';

export interface SupervisorPorts extends Needs<'clock' | 'log' | 'core' | 'tasks'> {
	readonly verifier: Pick<Verifier, 'verifyPost'>;
	readonly engines: Pick<Engines, 'manage'>;
	readonly proofTimes: ProofTimes;
	readonly pausedMs: PausedMs;
	/** The health that the previous run left. */
	readonly restore: (proofType: PoStProofType) => SlotHealth;
	readonly changed: (proofType: PoStProofType, health: SlotHealth) => void;
}

export interface SlotTraits {
	/** Set for an external prover. */
	readonly program: string | undefined;
	/** A sample may have to wait for a sealing job. */
	readonly sharesGpu: boolean;
	readonly isReserve: boolean;
	readonly processor: Processor;
}

interface ForPartition extends Pick<EffectOf<'prove'>, 'attempts' | 'usualMs' | 'fitMs'> {
	readonly kind: 'partition';
	readonly isRequest: boolean;
}

/** With `isRehearsed`, the rehearsal finds the cause of a failure and raises the alarm. */
type Purpose = ForPartition | { readonly kind: 'winning' } | { readonly kind: 'sample'; readonly isRehearsed: boolean };

export interface ProofOrder {
	readonly job: ProofJob;
	readonly purpose: Purpose;
	readonly signal: AbortSignal;
	readonly onPhase?: (phase: ProofPhase) => void;
	/** Learns the verifier's answer, however late it comes. */
	readonly onVerified?: (proof: MadeProof, error: PosterError | undefined) => void | Promise<void>;
}

export interface MadeProof extends ProofOutput {
	/** The duration without pauses. */
	readonly ms: number;
	readonly wasPaused: boolean;
	/** Whether the proof is valid. It is verified once. Rejects while the verifier is absent, and may be called again. */
	readonly verify: () => Promise<Verification>;
}

interface Run extends ProofOrder {
	readonly proofType: PoStProofType;
	readonly startedMs: number;
	readonly watch: ProofWatch;
	/** Ends the proof when a time limit has passed. */
	readonly timeout: AbortController;
	/** The limit that the proof was predicted to exceed, if any. */
	exceededLimitMs?: number;
}

export class SlotSupervisor {
	readonly name: string;
	readonly slot: ProverSlot;
	readonly traits: SlotTraits;
	readonly #ports: SupervisorPorts;
	readonly #records = new Map<PoStProofType, SlotRecord>();
	/** A valid proof of any type clears this, because a sector size that no miner uses may never be proven again. */
	#failureAlarm: SlotAlarm | undefined;

	constructor(slot: ProverSlot, traits: SlotTraits, ports: SupervisorPorts) {
		this.name = slot.name;
		this.slot = slot;
		this.traits = traits;
		this.#ports = ports;
	}

	get alarm(): SlotAlarm | undefined {
		return this.#failureAlarm ?? this.traits.processor.slow?.alarm;
	}

	/** A sample takes so long that the last valid proof no longer shows that the slot works. */
	get isOverdue(): boolean {
		return this.#ports.clock.now() >= this.traits.processor.sampleOverdueAtMs;
	}

	/** A delay up to this long is not held against the slot, because a restart or a burst of work could explain it. */
	get patienceMs(): number {
		return Math.max(limits.rehearsalPatienceMs, TIMEOUTS.patienceEpochs * this.#ports.core.longEpochMs());
	}

	record(proofType: PoStProofType): Readonly<SlotRecord> {
		return this.#record(proofType);
	}

	/** The epochs that a caller should expect a proof to take. Null if the slot is withdrawn, undefined if it is untested. */
	offeredEpochs(proofType: PoStProofType): number | null | undefined {
		const { clock, core } = this.#ports;
		const { health, unverified } = this.#record(proofType);
		const verifierWaitMs = clock.now() - (unverified?.sinceMs ?? Infinity);
		if (isWithdrawn(health) || this.traits.processor.slow !== undefined) return null;
		if (verifierWaitMs > Math.max(this.patienceMs, TIMEOUTS.unverifiedEpochs * core.longEpochMs())) return null;
		if (health.proofMs === undefined) return undefined;
		return this.fitsRequest(proofType) ? Math.ceil(health.proofMs / core.longEpochMs()) : null;
	}

	/** Half of the slot's proofs end within this time. Until real proofs have timed it, that of its latest sample. */
	medianMs(proofType: PoStProofType): number | undefined {
		return this.#ports.proofTimes.whole(this.name, proofType)?.p50Ms ?? this.#record(proofType).health.proofMs;
	}

	/** Whether the last valid proof took no longer than a request may. */
	fitsRequest(proofType: PoStProofType): boolean {
		const { proofMs = Infinity } = this.#record(proofType).health;
		return proofMs <= TIMEOUTS.requestEpochs * this.#ports.core.longEpochMs();
	}

	/**
	 * Whether the slot should prove a sample now. With `wantsOffer`, that also holds for a slot whose last proof was too
	 * slow for a request. It gets no requests, so only a sample can show that it has become faster.
	 */
	needsTest(proofType: PoStProofType, wantsOffer: boolean): boolean {
		const { health, staleSinceMs, unverified, earliestTestAtMs, passedMs = -Infinity } = this.#record(proofType);
		const now = this.#ports.clock.now();
		// The verifier's answer about the latest proof may make a test needless.
		const awaitsVerifier = unverified !== undefined;
		if (awaitsVerifier || now < earliestTestAtMs) return false;
		if (staleSinceMs !== undefined || health.state !== 'healthy') return true;
		const pauseMs = TIMEOUTS.latePauseSamples * (health.proofMs ?? 0);
		return wantsOffer && !this.fitsRequest(proofType) && now >= passedMs + pauseMs;
	}

	/**
	 * Something has changed that may break or repair the slot, so its last result is stale. Asks for a new test of one
	 * type or of all, and shortens any pause before that test to one epoch.
	 */
	markStale(proofType?: PoStProofType): void {
		const { clock, core } = this.#ports;
		for (const record of proofType === undefined ? this.#records.values() : [this.#record(proofType)]) {
			record.staleSinceMs = clock.now();
			record.earliestTestAtMs = Math.min(record.earliestTestAtMs, clock.now() + core.shortEpochMs());
		}
	}

	hasTrial(proofType: PoStProofType): boolean {
		return this.#ports.engines.manage(this.slot).hasTrial?.(proofType) === true;
	}

	/** Rejects like a slot, or with `prover-hung`. The proof is verified in the background, also if nobody asks. */
	async prove(order: ProofOrder): Promise<MadeProof> {
		const { clock, engines, pausedMs } = this.#ports;
		const { job, purpose } = order;
		using timers = new DisposableStack();
		const watch = timers.use(new ProofWatch(clock, this.name, pausedMs));
		const timeout = new AbortController();
		const signal = AbortSignal.any([order.signal, timeout.signal]);
		const { proofType } = job.statement;
		const run: Run = { ...order, signal, watch, timeout, proofType, startedMs: clock.now() };
		if (purpose.kind === 'partition') {
			this.#watchForHang(run, purpose);
			this.#watchPace(run, purpose);
		}
		if (purpose.kind === 'sample') timers.defer(this.#watchSample(run, order.signal));
		const onPhase = (phase: ProofPhase): void => {
			watch.onPhase(phase);
			order.onPhase?.(phase);
		};
		const made = await engines.manage(this.slot).prove(job, onPhase, signal).catch(expected);
		if (!(made instanceof PosterError)) return this.#verifySoon(run, made);
		// A slot reports every abort as a cancel, so the signal has the real reason.
		const error = isPosterError(signal.reason, HUNG, 'prover-failed') ? signal.reason : made;
		if (error.code === 'prover-cancelled') this.#onCancelled(run);
		else this.#onFailed(run, error, blameFor(purpose, error));
		throw error;
	}

	#watchForHang({ job, proofType, watch, timeout, startedMs }: Run, { attempts, usualMs }: ForPartition): void {
		const { clock, log, proofTimes } = this.#ports;
		const { slot } = this;
		watch.watchForHang({
			known: (engine) => proofTimes.bounds(slot.name, proofType, engine),
			wholeMs: usualMs,
			// A phase that the built-in prover lacks belongs to rust-fil-proofs, which is many times slower.
			otherPhaseMs: proofTimes.isOwn(slot.name, proofType) ? undefined : proofTimes.planningMs(slot.name, proofType),
			attempts,
			activity: () => slot.activity,
			hung: (phase) => {
				// A wait for another program is no fault of the engine, but another slot may still be free.
				const { lockWait } = slot;
				const why = `the phase ${phase} made no progress for twice its usual duration in ${slot.name}`;
				const hasTimeToRestart = clock.now() - startedMs < (job.spareMs ?? 0);
				if (hasTimeToRestart) return timeout.abort(lockWait ?? hung(why));
				log.warn({ slot: slot.name, phase }, 'a proof seems hung, but it is too late to restart it');
				if (lockWait !== undefined) this.#apply(proofType, { type: 'broken' }, lockWait);
			},
		});
	}

	/**
	 * A proof is too slow if it takes clearly longer than usual, and also longer than `fitMs`, the time that each proof
	 * may take if all waiting partitions are to land. Behind a request, more partitions may wait than the core can see,
	 * so its limit can be lower.
	 *
	 * Example: proofs usually take 2 minutes, and `fitMs` is 30. The limit is 30 minutes, or 10 for a request.
	 */
	#watchPace(run: Run, { fitMs, isRequest }: ForPartition): void {
		const { core, tasks } = this.#ports;
		const usualMs = this.#usualMs(run);
		const requestMs = Math.max(TIMEOUTS.slowRequestTimes * usualMs, fitMs / TIMEOUTS.hiddenPartitions);
		const affordableMs = isRequest ? Math.min(fitMs, requestMs) : fitMs;
		const limitMs = Math.max(TIMEOUTS.slowTimes * usualMs, affordableMs);
		// Lotus sends a withdrawn slot no further request, so only a sample can bring it back. That sample must not inherit
		// the limit of a request that came late, which even a healthy slot may never meet at a sample's low priority.
		const timelyRequestMs = (TIMEOUTS.requestEpochs * core.longEpochMs()) / TIMEOUTS.hiddenPartitions;
		const sampleLimitMs = isRequest ? Math.max(limitMs, timelyRequestMs) : limitMs;
		const tooSlow = (endMs: number): void => {
			run.exceededLimitMs = limitMs;
			const { processor } = this.traits;
			const slots = new Set(processor.slow?.slots).add(this.name);
			processor.slow = { alarm: slowAlarm(core.nameOf(core.self), endMs, usualMs), sampleLimitMs, slots };
			this.#apply(run.proofType, { type: 'too-slow' });
		};
		if (limitMs < Infinity) run.watch.watchPace(usualMs, limitMs, tasks.guard('slot-pace', tooSlow));
	}

	/**
	 * A sample has two limits. After the first it is overdue, and the slot's last valid proof no longer counts. After the
	 * second it is aborted. Returns a function to call at the sample's end.
	 */
	#watchSample(run: Run, preempted: AbortSignal): () => void {
		const { processor, isReserve } = this.traits;
		const usualMs = this.#usualMs(run);
		const overdueMs = Math.max(TIMEOUTS.sampleOverdueTimes * usualMs, this.patienceMs);
		processor.sampleOverdueAtMs = Math.min(processor.sampleOverdueAtMs, run.startedMs + overdueMs);
		const hungMs = Math.max(TIMEOUTS.sampleHungTimes * usualMs, this.patienceMs, TIMEOUTS.hungLeastMs);
		const limitMs = Math.min(hungMs, TIMEOUTS.sampleMostMs);
		// A sample on a shared GPU may be waiting for a sealing job, and a reserve slot may always need longer than the
		// limit. Neither is a fault, so we cancel such a sample without counting it as hung.
		const isExcused = this.#yieldsToSealing(run) || (isReserve && usualMs >= limitMs);
		const why = `no proof in ${duration(limitMs)}`;
		const giveUp = (): void => run.timeout.abort(isExcused ? new PosterError('prover-cancelled', why) : hung(why));
		const cancelTimeout = this.#ports.clock.after(limitMs, giveUp);
		return () => {
			cancelTimeout();
			// If real work cancels a sample that is already overdue, we still do not know whether the slot works. So it stays
			// overdue. Otherwise a slot whose samples never finish would look fine again after each cancel.
			const staysOverdue = preempted.aborted && this.isOverdue;
			if (!staysOverdue) processor.sampleOverdueAtMs = Infinity;
		};
	}

	/** Whether the job lets a sealing job on its GPU go first. Its duration then says nothing about the slot. */
	#yieldsToSealing({ job }: Run): boolean {
		return this.traits.sharesGpu && job.background === true;
	}

	/** Infinity if nothing says how long this proof should take. */
	#usualMs(run: Run): number {
		if (run.job.isTrial === true || this.#yieldsToSealing(run)) return Infinity;
		const timedMs = this.#ports.proofTimes.planningMs(this.name, run.proofType) ?? 0;
		const { proofMs = 0 } = this.#record(run.proofType).health;
		// The plan relies on the timings, which a slow sample does not change. So a partition is compared with those.
		const lastMs = run.purpose.kind === 'partition' ? 0 : proofMs;
		return Math.max(lastMs, timedMs) || proofMs || Infinity;
	}

	/**
	 * A hung proof is often cancelled before its time limit: a sample by the next deadline, and a request by its caller.
	 * So a proof that is both silent and late when it is cancelled counts as hung. If it is only silent, a sample decides.
	 */
	#onCancelled(run: Run): void {
		run.watch.checkPace?.();
		const { silentMs } = run.watch;
		if (silentMs <= this.patienceMs) return;
		const usualMs = this.#usualMs(run);
		if (run.purpose.kind === 'sample') {
			const error = hung(`no progress in ${duration(silentMs)}`);
			if (silentMs > TIMEOUTS.hungTimes * usualMs) this.#onFailed(run, error, 'failed');
		} else if (run.watch.stopwatch.ms > TIMEOUTS.slowTimes * usualMs) this.#apply(run.proofType, { type: 'broken' });
		else this.markStale(run.proofType);
	}

	/** `blame` is `broken` if only the slot can be at fault, `failed` if it may be, and undefined if it is not. */
	#onFailed(run: Run, error: PosterError, blame: 'failed' | 'broken' | undefined): void {
		const { clock } = this.#ports;
		const { job, purpose, proofType, startedMs } = run;
		const record = this.#record(proofType);
		// A trial says nothing about the engine in use.
		if (job.isTrial === true) return;
		// The job may have been at fault. A sample shows whether the slot refuses good input too.
		if (error.code === 'prover-failed') record.staleSinceMs = clock.now();
		if (purpose.kind !== 'partition') this.#backOffTests(record, error, startedMs);
		if (blame === undefined) return;
		const wasReportedSlow = run.exceededLimitMs !== undefined;
		if (error.code === HUNG && wasReportedSlow) this.#retractSlowness();
		const rehearsalRaisesAlarm = purpose.kind === 'sample' && purpose.isRehearsed;
		this.#apply(proofType, { type: blame }, rehearsalRaisesAlarm ? undefined : error);
	}

	/** Counts a failed sample or WinningPoSt. The pause before the next test grows with each failure, up to a limit. */
	#backOffTests(record: SlotRecord, error: PosterError, startedMs: number): void {
		const { clock, core } = this.#ports;
		const { count = 0, sinceMs = startedMs } = record.failedSamples ?? {};
		record.failedSamples = { count: count + 1, error, sinceMs };
		const pauseMs = Math.min(count, TIMEOUTS.failedPauseSamples) * (clock.now() - startedMs);
		record.earliestTestAtMs = clock.now() + Math.max(core.shortEpochMs(), pauseMs);
	}

	/** The proof looked slow only because it hung. That must not withdraw the other CPU slots, unless one is slow itself. */
	#retractSlowness(): void {
		const { processor } = this.traits;
		processor.slow?.slots.delete(this.name);
		if (processor.slow?.slots.size === 0) processor.slow = undefined;
	}

	/** The one place where a slot's proofs are verified. An absent verifier says nothing about the proof, so we ask again. */
	#verifySoon(run: Run, { onValid, ...output }: EngineOutput): MadeProof {
		const { clock, tasks, verifier } = this.#ports;
		const record = this.#record(run.proofType);
		const { ms, pausedMs } = run.watch.stopwatch;
		const askVerifier = async (): Promise<Verification> => {
			const verification = await verifier.verifyPost(run.job.statement, made.proof);
			if (record.unverified?.proof === made.proof) record.unverified = undefined;
			const error = verification.ok ? undefined : invalid(verification.detail);
			if (error === undefined) {
				onValid?.();
				this.#onValid(run, ms);
			} else this.#onFailed(run, error, 'broken');
			tasks.guard('slot-timings', () => run.onVerified?.(made, error))();
			return verification;
		};
		let answer: Promise<Verification> | undefined;
		const verify = (): Promise<Verification> => {
			answer ??= askVerifier().catch((error: unknown) => {
				answer = undefined;
				throw error;
			});
			return answer;
		};
		const made: MadeProof = { ...output, ms, wasPaused: pausedMs > 0, verify };
		// Only the latest proof is retried in the background, so an absent verifier causes no growing queue.
		record.unverified = { proof: made.proof, sinceMs: record.unverified?.sinceMs ?? clock.now() };
		const isLatestUnverified = (): boolean => record.unverified?.proof === made.proof;
		tasks.guard('slot-verification', async () => {
			// Wait one turn, so that a block's request can use the verifier before this background check does.
			await clock.sleep(0, tasks.signal);
			while ((await verify().catch(expected)) instanceof PosterError && isLatestUnverified())
				await clock.sleep(TIMEOUTS.verifyRetryMs, tasks.signal);
		})();
		return made;
	}

	/** A valid proof shows that the slot works. Its duration, `ms`, shows whether the slot is also fast enough. */
	#onValid({ job, purpose, proofType, startedMs, exceededLimitMs }: Run, ms: number): void {
		if (job.isTrial === true) return;
		const record = this.#record(proofType);
		const { processor } = this.traits;
		record.passedMs = this.#ports.clock.now();
		this.#clearDoubts(record, startedMs);
		const isSample = purpose.kind === 'sample';
		// A sample has a limit only while the processor is slow, and a real proof only if `#watchPace` has reported it.
		const limitMs = isSample ? processor.slow?.sampleLimitMs : exceededLimitMs;
		const isTooSlow = ms > (limitMs ?? Infinity);
		// A slow slot always needs a test, so without a pause it would prove one slow sample after another.
		const pauseMs = isSample && isTooSlow ? Math.min(TIMEOUTS.failedPauseSamples * ms, TIMEOUTS.slowPauseMs) : 0;
		record.earliestTestAtMs = record.passedMs + pauseMs;
		if (!isTooSlow) processor.slow = undefined;
		this.#apply(proofType, { type: 'verified', ms, isTooSlow });
	}

	/** After a valid proof, forgets the reasons to doubt the slot: failures, a stale result and an overdue sample. */
	#clearDoubts(record: SlotRecord, startedMs: number): void {
		record.failedSamples = undefined;
		this.#failureAlarm = undefined;
		// A proof that started before a change, such as a new parameter file, has not tested that change.
		const hasTestedChange = startedMs >= (record.staleSinceMs ?? Infinity);
		if (hasTestedChange) record.staleSinceMs = undefined;
		// A limit that has not passed yet belongs to a sample that is still running, and stays.
		if (this.isOverdue) this.traits.processor.sampleOverdueAtMs = Infinity;
	}

	/** `reason` raises the alarm if the slot is now failing. */
	#apply(proofType: PoStProofType, evidence: Evidence, reason?: PosterError): void {
		// A node that stops ends its workers, which says nothing about them.
		if (this.#ports.tasks.signal.aborted) return;
		const record = this.#record(proofType);
		record.health = nextHealth(record.health, evidence);
		const { state, failures } = record.health;
		// The alarm keeps its first reason, unless a hang makes it critical.
		const isNews = this.#failureAlarm === undefined || reason?.code === HUNG;
		if (state === 'failing' && reason !== undefined && isNews) this.#failureAlarm = failureAlarm(reason, failures);
		this.#ports.changed(proofType, record.health);
	}

	#record(proofType: PoStProofType): SlotRecord {
		const known = this.#records.get(proofType);
		if (known !== undefined) return known;
		const record = { health: this.#ports.restore(proofType), earliestTestAtMs: -Infinity };
		this.#records.set(proofType, record);
		return record;
	}
}

function blameFor({ kind }: Purpose, error: PosterError): 'failed' | 'broken' | undefined {
	const blame = blameOf(error);
	// A block has no time for a retry, so the caller should prove the next one itself.
	return kind === 'winning' && blame !== undefined ? 'broken' : blame;
}

function hung(message: string): PosterError {
	return new PosterError(HUNG, message, {
		advice: 'Check the load of the machine, the disk of the parameters and the GPU.',
	});
}

function invalid(detail = 'it is wrong'): PosterError {
	return new PosterError(INVALID, `a proof does not verify: ${detail}`, {
		advice: "Test the memory and the GPU, and check the prover's parameters.",
	});
}
