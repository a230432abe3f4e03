/** Wraps a slot, and records whether each of its proofs verifies and how long it takes, whoever asked for it. */
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import type { Needs } from '../../base/node-base.ts';
import { type PausedMs, ProofStopwatch } from './proof-stopwatch.ts';
import { SLOT_FAULTS } from './proving.ts';
import type { SlotResults } from './slot-results.ts';

/** The worker's codes that blame the job. */
const BAD_INPUT: ReadonlySet<unknown> = new Set([
	...['bad-request', 'bad-randomness', 'bad-sector-list', 'bad-vanilla'],
	...['spool', 'not-held-here', 'faults', 'queue-full'],
]);
/** A phase's pace predicts its end once this much of it is done. */
const PACE_PERMILLE = 100;
/** A cancelled proof had hung if it was silent for this long plus two proofs. A caller leaves a stalled mesh later. */
const SILENT_EPOCHS = 8;
/** The pause between two checks of a real proof's pace. */
const PACE_CHECK_MS = 60_000;

export interface JudgedSlotPorts extends Needs<'clock' | 'core' | 'tasks'> {
	readonly verifier: Pick<Verifier, 'verifyPost'>;
	readonly results: SlotResults;
	readonly pausedMs?: PausedMs;
}

export class JudgedSlot implements ProverSlot {
	readonly name: string;
	readonly spareOf: string | undefined;
	readonly program: object;
	readonly #slot: ProverSlot;
	readonly #ports: JudgedSlotPorts;

	constructor(slot: ProverSlot, ports: JudgedSlotPorts) {
		this.name = slot.name;
		this.spareOf = slot.spareOf;
		this.program = slot.program ?? slot;
		this.#slot = slot;
		this.#ports = ports;
	}

	get lockWait(): ProverSlot['lockWait'] {
		return this.#slot.lockWait;
	}

	get activity(): string | undefined {
		return this.#slot.activity;
	}

	get deaths(): number {
		return this.#slot.deaths ?? 0;
	}

	hasTrial(proofType: PoStProofType): boolean {
		return this.#slot.hasTrial?.(proofType) === true;
	}

	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		this.#slot.watch(changed);
	}

	close(): Promise<void> {
		return this.#slot.close();
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		// A trial says nothing about the engine in use.
		if (job.isTrial === true) return this.#slot.prove(job, onPhase, signal);
		const { clock, core, tasks, verifier, results, pausedMs } = this.#ports;
		const { proofType } = job.statement;
		const stopwatch = new ProofStopwatch(clock, this.name, pausedMs);
		const record = (isValid: boolean, ms: number): void => results.record(this.name, proofType, { isValid, ms });
		const usualMs = results.latest(this.name, proofType)?.ms ?? Infinity;
		// A sample has low priority, and may wait for a sealing job.
		const isLate = (ms: number): boolean => job.background !== true && ms > results.requestMs();
		let [phaseStartMs, reportedMs, predictedMs, isWaiting] = [0, 0, 0, false];
		let cancelCheck: (() => void) | undefined;
		const checkPace = tasks.guard('slot-pace', () => {
			const [{ ms }, wholeMs] = [stopwatch, results.usualMs(this.name, proofType)];
			const endMs = Math.max(ms, predictedMs);
			if (!isWaiting && ms > wholeMs && endMs > overdueMs(wholeMs, job))
				results.raiseOverdue(this.name, endMs, wholeMs);
			else cancelCheck = clock.after(PACE_CHECK_MS, checkPace);
		});
		if (job.leftMs !== undefined) cancelCheck = clock.after(PACE_CHECK_MS, checkPace);
		const watched = (phase: ProofPhase): void => {
			stopwatch.onPhase(phase);
			const [{ state, permille = 0 }, { ms }] = [phase, stopwatch];
			reportedMs = ms;
			if (state === 'start') phaseStartMs = ms;
			isWaiting = state === 'waits';
			predictedMs = permille >= PACE_PERMILLE ? phaseStartMs + ((ms - phaseStartMs) * 1000) / permille : ms;
			const endMs = ms > 2 * usualMs ? predictedMs : ms;
			// At the end of such a proof, the caller would have no time for its own.
			if (isLate(endMs) && results.hasPassed(this.name, proofType)) record(false, ms);
			onPhase(phase);
		};
		try {
			const made = await this.#slot.prove(job, watched, signal);
			const { ms } = stopwatch;
			results.clearOverdue(this.name);
			results.postponeTest(this.name, proofType);
			tasks.guard('slot-results', async () => {
				// Whoever waits for the proof gets the verifier first.
				await clock.sleep(0, tasks.signal);
				const verification = await verifier.verifyPost(job.statement, made.proof).catch(expected);
				record(!(verification instanceof PosterError) && verification.ok, ms);
			})();
			return made;
		} catch (error) {
			const { ms } = stopwatch;
			const wasSilent = job.background !== true && ms - reportedMs > 2 * usualMs + SILENT_EPOCHS * core.longEpochMs();
			// A slot reports every abort as a cancel, also that of a hung proof.
			if (isSlotFault(signal.aborted ? signal.reason : error) || wasSilent || isLate(ms)) record(false, ms);
			// A hang has its own alarm.
			if (isPosterError(signal.reason, 'prover-hung')) results.clearOverdue(this.name);
			throw error;
		} finally {
			cancelCheck?.();
		}
	}
}

/** A proof is overdue at twice the usual time if it will be late, and at four times if it takes a third of the time left. */
function overdueMs(usualMs: number, { leftMs = Infinity }: ProofJob): number {
	return Math.max(2 * usualMs, Math.min(leftMs, Math.max(4 * usualMs, leftMs / 3)));
}

function isSlotFault(error: unknown): boolean {
	return isPosterError(error) && SLOT_FAULTS.has(error.code) && !BAD_INPUT.has(error.meta['code']);
}
