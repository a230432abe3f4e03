/** A slot that has made no verified proof lately proves a sample, which gives way to real work. */
import { findReplicas } from '../../../../adapters/native/replica-files.ts';
import { expected, PosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import type { PoStProofType } from '../../../../domain/proof.ts';
import type { ProofJob } from '../../../../ports/prover.ts';
import type { Needs } from '../../../base/node-base.ts';
import { dropJob } from '../../../proving/prover/drop-job.ts';
import type { ConfiguredSlot, IdleSlot } from '../../../proving/prover/idle-slot.ts';
import type { SlotBenchmark } from '../../../proving/prover/measure.ts';
import type { ProofTimes } from '../../../proving/prover/proof-times.ts';
import { engineEvents } from '../../../proving/prover/proving.ts';
import { takesSamples } from '../../../proving/prover/slot-filters.ts';
import type { ParamsStep } from './params-step.ts';
import { minersOfSize, type StepParts } from './parts.ts';
import { checkProof } from './proof-check.ts';
import type { Attempt, Step, StepResult } from './step.ts';
import type { StorageStep } from './storage-step.ts';

/** A sample that takes this many usual proof times may hang. The alarm waits much longer, because it may be a cold start. */
const OVERDUE_PROOFS = 4;
const NO_SPOOL: ProofJob['spool'] = { path: '', slotOf: () => 0 };

export interface ProofStepParts extends StepParts, Needs<'enqueue'> {
	readonly measuring: Pick<SlotBenchmark, 'recordOf'>;
	readonly proofTimes: Pick<ProofTimes, 'learn'>;
	readonly storage: Pick<StorageStep, 'ownSample'>;
}

/** The slots of one device slow down together, so an overdue sample in one of them puts all in doubt. */
interface Device {
	overdueAtMs: number;
}

export class ProofStep {
	readonly #parts: ProofStepParts;
	readonly #idle: IdleSlot;
	readonly #slot: ConfiguredSlot;
	readonly #proofType: PoStProofType;
	readonly #files: ParamsStep;
	readonly #device: Device;
	#waitingSinceMs: number | undefined;
	/** The time of the last valid sample. A node's further slots have no other timing until they get real work. */
	#sampleMs = Infinity;
	#isTooSlow = false;
	/** When the slot was last seen out of service. It proves again after its return. */
	#outMs: number | undefined;

	constructor(parts: ProofStepParts, idle: IdleSlot, files: ParamsStep, device: Device = { overdueAtMs: Infinity }) {
		this.#device = device;
		this.#parts = parts;
		this.#idle = idle;
		this.#slot = idle.slot;
		this.#proofType = idle.proofType;
		this.#files = files;
	}

	steps(): readonly Step[] {
		const { clock, settings, measuring, workers } = this.#parts;
		const { name } = this.#slot;
		const miners = minersOfSize(this.#parts, this.#proofType).filter((miner) => this.#idle.accepts(miner));
		if (miners.length === 0 || this.#isTooSlow || settings.current.rehearsal.proofIntervalEpochs === 0) return [];
		const { passedMs, failures } = measuring.recordOf(name, this.#proofType);
		if ((passedMs ?? -1) > (this.#waitingSinceMs ?? Number.POSITIVE_INFINITY)) this.#waitingSinceMs = undefined;
		if ((passedMs ?? -1) > this.#device.overdueAtMs) this.#device.overdueAtMs = Infinity;
		const step = { step: 'proof', target: name, variant: String(this.#proofType), miners, passedMs, isCostly: true };
		if (!this.#isInService()) this.#outMs = clock.now();
		const crashes = workers.slots.find((slot) => slot.name === name)?.idleCrashes;
		const inputs = [this.#files.changes, failures, this.#outMs, crashes];
		return [
			{
				...step,
				inputs,
				isOverdue: clock.now() >= this.#device.overdueAtMs,
				everyEpochs: settings.current.rehearsal.proofIntervalEpochs,
				run: (attempt) => this.#run(attempt),
			},
		];
	}

	#isInService(): boolean {
		const { core } = this.#parts;
		return [...core.slots(), ...core.reserveSlots()].some(({ name }) => name === this.#slot.name);
	}

	async #run(attempt: Attempt): Promise<StepResult> {
		const { clock, log, enqueue } = this.#parts;
		const { name: slot, program } = this.#slot;
		// The slot has its own alarm, and a sample would compete with a sealer for the memory of a full GPU.
		if (!this.#isInService()) return 'later';
		this.#waitingSinceMs ??= clock.now();
		const isAlone = this.#idle.wantsIdleNode(this.#waitingSinceMs);
		if (!this.#idle.isIdle(isAlone)) return 'later';
		const problems = await this.#files.check(attempt);
		if (problems.length > 0) return problems;
		const job = await this.#job(attempt);
		if (job === undefined) return 'later';
		await using cleanup = new AsyncDisposableStack();
		if (job.spool !== NO_SPOOL) cleanup.defer(() => dropJob(job, log));
		const startedMs = clock.now();
		const usualMs = this.#slot.sharesGpu ? Infinity : (this.#idle.usualMs() ?? this.#sampleMs);
		// Another slot may have begun its sample meanwhile.
		if (!this.#idle.isIdle(isAlone)) return 'later';
		const device = this.#device;
		const allowedMs = Math.max(OVERDUE_PROOFS * usualMs, attempt.timeoutMs);
		device.overdueAtMs = Math.min(device.overdueAtMs, startedMs + allowedMs);
		const made = await this.#idle.prove(job, isAlone, attempt);
		// An overdue sample that gives way to real work leaves the doubt until a proof ends.
		if (made !== undefined || clock.now() < device.overdueAtMs) device.overdueAtMs = Infinity;
		const ms = clock.now() - startedMs;
		if (made === undefined) return 'later';
		this.#waitingSinceMs = undefined;
		if (made instanceof PosterError && (await this.#retireIfTooSlow(ms))) return 'later';
		const result = await checkProof(
			this.#parts,
			this.#files,
			{ slot, program, statement: job.statement, made },
			attempt,
		);
		if (made instanceof PosterError || result === 'later' || result.length > 0) return result;
		this.#sampleMs = ms;
		enqueue({ type: 'measure-passed', slot });
		for (const event of engineEvents(slot, this.#proofType, made)) enqueue(event);
		// A reserve slot rarely makes a real proof, so its samples are its timings.
		if (this.#slot.isReserve) await this.#parts.proofTimes.learn(slot, this.#proofType, { ...made, ms });
		else await this.#idle.followEngine(made);
		return result;
	}

	/** A weak CPU beside a GPU is no fault, and each retry would occupy it for as long as a deadline. */
	async #retireIfTooSlow(ms: number): Promise<boolean> {
		const { log, proofTimes } = this.#parts;
		const { name: slot, isReserve } = this.#slot;
		if (!isReserve || Math.min(ms, this.#idle.usualMs() ?? ms) < limits.measureMs) return false;
		this.#isTooSlow = true;
		log.warn({ slot, proofType: this.#proofType }, 'the reserve slot is too slow for any deadline');
		await proofTimes.learn(slot, this.#proofType, { ms, phaseMs: {}, device: 'cpu' });
		return true;
	}

	/** The `spool` step reports a sample that cannot be made. */
	async #job({ signal }: Attempt): Promise<ProofJob | undefined> {
		const { workers, slotFilters, storage, settings } = this.#parts;
		if (takesSamples(slotFilters, this.#slot.name, this.#proofType)) {
			const job = await workers.sample(this.#proofType, signal).catch(expected);
			return job instanceof PosterError ? undefined : job;
		}
		// A prover that reads the files itself gets a challenge that this node's storage has just passed.
		const sample = storage.ownSample(this.#proofType);
		const sector = sample?.sectors[0];
		if (sample === undefined || sector === undefined) return undefined;
		for (const updated of [true, false]) {
			const sectors = [{ ...sector, updated }];
			const found = await findReplicas(settings.current.storage?.paths ?? [], sample.miner, sectors).catch(expected);
			if (!(found instanceof PosterError)) return { statement: { ...sample, sectors }, spool: NO_SPOOL };
		}
		return undefined;
	}
}
