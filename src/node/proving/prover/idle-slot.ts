/** Uses a slot's idle time for sample proofs, which give way to real work. The rehearsal, self-tests and trials need them. */

import type { SlotFilter } from '../../../core/api.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { sectorSizeOf } from '../../../domain/parameters.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { ProofJob, ProofOutput } from '../../../ports/prover.ts';
import { duration } from '../../../text/format.ts';
import type { Needs } from '../../base/node-base.ts';
import { withTimeout } from '../../base/runtime/with-timeout.ts';
import { dropJob } from './drop-job.ts';
import type { SlotBenchmark } from './measure.ts';
import type { ProofTimes } from './proof-times.ts';
import { takesSamples } from './slot-filters.ts';

/** A sample proof waits this long for a time without real work on its node. Then it needs only its own device. */
const REHEARSAL_QUIET_EPOCHS = 120;
/** A sample proof is hung after this many times the slot's p95, which covers a cold start with the slower engine. */
const REHEARSAL_HUNG_PROOFS = 64;
/**
 * Real work in every deadline preempts a sample before that. So the slot also counts as hung if two samples in a row
 * had reported nothing for this many times its p95 when they gave way.
 */
const REHEARSAL_SILENT_PROOFS = 2;
const HUNG_ADVICE = 'Check the load of the machine, the disk of the parameters and the GPU.';

interface MinerDeadlines {
	readonly minerId: number;
	readonly proofType: PoStProofType;
	readonly deadlines: readonly { readonly challenge: number; readonly duePartitions: number }[];
}

export interface IdleSlotParts extends Needs<'clock' | 'log' | 'core'> {
	readonly health: { summaries(): readonly MinerDeadlines[] };
	readonly workers: { sample(proofType: PoStProofType, signal: AbortSignal): Promise<ProofJob> };
	readonly slotFilters: readonly SlotFilter[];
	readonly measuring: Pick<SlotBenchmark, 'isFree' | 'rehearse' | 'hasTrial' | 'learn'>;
	readonly proofTimes: Pick<ProofTimes, 'whole' | 'latest'>;
}

export interface ConfiguredSlot {
	readonly name: string;
	/** Set for an external prover. */
	readonly program: string | undefined;
	/** The slot may have to wait for a sealing job. */
	readonly sharesGpu: boolean;
	readonly isReserve?: boolean | undefined;
}

/** One slot with one of its proof types. */
export class IdleSlot {
	readonly slot: ConfiguredSlot;
	readonly proofType: PoStProofType;
	readonly #parts: IdleSlotParts;
	/** Since when each kind of sample has been due. */
	readonly #dueSinceMs = new Map<'trial' | 'self-test', number>();
	#wasSilent = false;

	constructor(parts: IdleSlotParts, slot: ConfiguredSlot, proofType: PoStProofType) {
		this.#parts = parts;
		this.slot = slot;
		this.proofType = proofType;
	}

	accepts(miner: ActorId): boolean {
		const { core, slotFilters } = this.#parts;
		const allowed = slotFilters.find(({ slot }) => slot === this.slot.name)?.miners;
		return core.hasRole('prover', miner) && (allowed?.includes(miner) ?? true);
	}

	/** Gives a sample to the engine whose trial is due, if the slot is idle. The slot judges the engine. */
	async tryEngine(signal: AbortSignal): Promise<void> {
		const { core, log, measuring } = this.#parts;
		const { name: slot } = this.slot;
		const isDue = measuring.hasTrial(slot, this.proofType) && core.slots().some(({ name }) => name === slot);
		const made = await this.#proveSample('trial', isDue, signal);
		if (made instanceof PosterError) log.warn({ error: made, slot }, 'the trial of an engine failed');
		else if (made?.engine === 'own') await this.followEngine(made);
	}

	/** Proves a sample if that is needed and the slot is idle. The slot records the result. */
	async testItself(isNeeded: boolean, signal: AbortSignal): Promise<void> {
		const { core, log, slotFilters } = this.#parts;
		const { name: slot } = this.slot;
		const isDue =
			isNeeded &&
			takesSamples(slotFilters, slot, this.proofType) &&
			[...core.slots(), ...core.reserveSlots()].some(({ name }) => name === slot);
		const made = await this.#proveSample('self-test', isDue, signal);
		if (made instanceof PosterError) log.info({ error: made, slot }, 'the self-test of a withdrawn slot failed');
	}

	async #proveSample(
		kind: 'trial' | 'self-test',
		isDue: boolean,
		signal: AbortSignal,
	): Promise<ProofOutput | PosterError | undefined> {
		const { clock, log, workers } = this.#parts;
		if (!isDue) return void this.#dueSinceMs.delete(kind);
		const sinceMs = this.#dueSinceMs.get(kind) ?? clock.now();
		this.#dueSinceMs.set(kind, sinceMs);
		const isAlone = this.wantsIdleNode(sinceMs);
		if (!this.isIdle(isAlone)) return undefined;
		const job = await workers.sample(this.proofType, signal).catch(expected);
		if (job instanceof PosterError) return undefined;
		await using cleanup = new AsyncDisposableStack();
		cleanup.defer(() => dropJob(job, log));
		// The proof may be much slower than those whose times are known.
		const made = await this.prove({ ...job, isTrial: kind === 'trial' }, isAlone, {
			signal,
			timeoutMs: limits.measureMs,
		});
		return signal.aborted ? undefined : made;
	}

	/** On a node that is never idle, the proof runs beside those of the other slots. */
	wantsIdleNode(waitingSinceMs: number): boolean {
		const { core, clock } = this.#parts;
		return clock.now() - waitingSinceMs < REHEARSAL_QUIET_EPOCHS * core.longEpochMs();
	}

	isIdle(isAlone: boolean): boolean {
		const { core, measuring } = this.#parts;
		return !core.load().isDraining && measuring.isFree(this.slot.name, isAlone) && !(isAlone && this.#expectsWork());
	}

	/**
	 * A valid sample is timed only if the slot's timings are those of an engine that it no longer uses, or if the node has
	 * none, because an engine failed in its first proof.
	 */
	async followEngine(made: ProofOutput): Promise<void> {
		const { core, proofTimes, measuring } = this.#parts;
		const { name, sharesGpu } = this.slot;
		if (made.isSelected !== true || sharesGpu) return;
		const timed = proofTimes.latest(name, this.proofType);
		const isCurrent =
			timed === undefined
				? core.timedProofTypes().includes(this.proofType)
				: timed.engine === made.engine && timed.device === made.device;
		if (isCurrent) return;
		// The phases leave out the attempts of other engines.
		const ms = Object.values(made.phaseMs).reduce((sum, phaseMs) => sum + phaseMs, 0);
		await measuring.learn(name, this.proofType, { ...made, ms }, { engineChanged: true });
	}

	/** Preempting a proof restarts its worker, which then has to load the parameters again. */
	#expectsWork(): boolean {
		const { core, health } = this.#parts;
		const proofEpochs = (this.usualMs() ?? 0) / core.shortEpochMs();
		const isNear = (challenge: number): boolean => challenge > core.epoch() && challenge - core.epoch() <= proofEpochs;
		const deadlines = health
			.summaries()
			.filter(
				({ minerId, proofType }) =>
					this.accepts(actorId(minerId)) && sectorSizeOf(proofType) === sectorSizeOf(this.proofType),
			)
			.flatMap(({ deadlines }) => deadlines);
		return core.load().jobs.length > 0 || deadlines.some((one) => one.duePartitions > 0 && isNear(one.challenge));
	}

	usualMs(): number | undefined {
		return this.#parts.proofTimes.whole(this.slot.name, this.proofType)?.p95Ms;
	}

	/** Returns undefined if the proof gave way. */
	prove(
		job: ProofJob,
		isAlone: boolean,
		attempt: { readonly signal: AbortSignal; readonly timeoutMs: number },
	): Promise<ProofOutput | PosterError | undefined> {
		const { clock, measuring } = this.#parts;
		const { name, sharesGpu } = this.slot;
		const hungMs = REHEARSAL_HUNG_PROOFS * (this.usualMs() ?? limits.measureMs);
		const timeoutMs = Math.min(limits.measureMs, Math.max(hungMs, attempt.timeoutMs, limits.hedgeLeastMs));
		const prove = async (signal: AbortSignal): Promise<ProofOutput | PosterError | undefined> => {
			let reportedMs = clock.now();
			const onPhase = (): void => {
				reportedMs = clock.now();
			};
			const made = await measuring.rehearse(name, job, isAlone, signal, onPhase).catch(expected);
			// A sample may wait for a sealing job, and an engine on trial may be much slower than usual.
			const silentMs = made === undefined && !sharesGpu && job.isTrial !== true ? clock.now() - reportedMs : 0;
			if (this.#isSilentAgain(silentMs, attempt.timeoutMs)) return hung(`no progress in ${duration(silentMs)}`);
			if (!(made instanceof PosterError) || !signal.aborted) return made;
			return sharesGpu ? undefined : hung(`no proof in ${duration(timeoutMs)}`);
		};
		// A wait for a sealing job must not count against the engine.
		return withTimeout(clock, { ...attempt, timeoutMs }, prove, sharesGpu ? 'prover-cancelled' : 'prover-hung');
	}

	#isSilentAgain(silentMs: number, leastMs: number): boolean {
		const wasSilent = this.#wasSilent;
		this.#wasSilent = silentMs > Math.max(leastMs, REHEARSAL_SILENT_PROOFS * (this.usualMs() ?? Infinity));
		return wasSilent && this.#wasSilent;
	}
}

function hung(message: string): PosterError {
	return new PosterError('prover-hung', message, { advice: HUNG_ADVICE });
}
