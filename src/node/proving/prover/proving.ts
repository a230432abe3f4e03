/** Executes the core's `prove`, `prove-cancel` and `verify` effects. */

import { raceSignal } from 'race-signal';
import type { EffectOf, Event, SlotOut } from '../../../core/api.ts';
import type { Bitfield } from '../../../domain/bitfield.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { WorkItem } from '../../../domain/work.ts';
import { DEVICE_FAULTS, type ProofOutput, type ProverSlot } from '../../../ports/prover.ts';
import type { Spool } from '../../../ports/vanilla.ts';
import type { PostStatement, Verifier } from '../../../ports/verifier.ts';
import type { Needs } from '../../base/node-base.ts';
import type { EventHub } from '../../base/runtime/event-hub.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import { planPadding } from './padding.ts';
import { PhaseWatch } from './phase-watch.ts';
import { trackProgress } from './proof-progress.ts';
import { type PausedMs, ProofStopwatch } from './proof-stopwatch.ts';
import type { ProofDone, ProofTimes } from './proof-times.ts';

export interface ProvingPorts extends Needs<'clock' | 'log'> {
	readonly slots: readonly ProverSlot[];
	readonly verifier: Verifier;
	readonly manifestStore: ManifestStore;
}

export interface ProvingOptions extends Needs<'times' | 'enqueue'> {
	/** Returns the finished spool of a job. Rejects with `spool-missing`. */
	readonly spool: (work: WorkItem, signal: AbortSignal) => Promise<Spool>;
	readonly proofTimes: ProofTimes;
	/** @default never */
	readonly pausedMs?: PausedMs;
	/** Receives every phase report. */
	readonly progressed: Pick<EventHub, 'emit'>;
	/** Learns whether each proof failed, or verified. */
	readonly judged?: (slot: string, proofType: PoStProofType, isGood: boolean) => void;
}

interface Made {
	readonly proofType: PoStProofType;
	readonly proof: Uint8Array;
	/** Undefined if the timings are not representative. */
	readonly done: ProofDone | undefined;
}

const HUNG = 'prover-hung';
export const SLOT_FAULTS: ReadonlySet<string> = new Set(['prover-failed', 'prover-crashed', HUNG]);
/** The worker's codes for missing or damaged parameter files. */
const BAD_FILES: ReadonlySet<unknown> = new Set(['no-params', 'bad-params', 'no-key', 'key-refused']);

export class Proving {
	readonly #ports: ProvingPorts;
	readonly #options: ProvingOptions;
	/** By slot. */
	readonly #running = new Map<string, { readonly work: WorkId; readonly abort: AbortController }>();
	/** Each slot's latest proof. Its timings are saved once it verifies. */
	readonly #made = new Map<string, Made>();

	constructor(ports: ProvingPorts, options: ProvingOptions) {
		this.#ports = ports;
		this.#options = options;
	}

	/** Reports every change in the slots' service state to the core. */
	watchSlots(): void {
		const { slots, log } = this.#ports;
		/** Slots that are out of service. An undefined value raises no alarm. */
		const out = new Map<string, SlotOut | undefined>();
		const report = (): void => {
			const names = slots.map(({ name }) => name).filter((name) => !out.has(name));
			const failed = [...out.values()].filter((slot) => slot !== undefined);
			this.#options.enqueue({ type: 'slots', slots: names, out: failed });
		};
		for (const slot of slots) {
			slot.watch((inService, why) => {
				if (!inService && out.get(slot.name) !== undefined) {
					// An alarm keeps its first reason, so clear it before raising it with the new one.
					out.set(slot.name, undefined);
					report();
				}
				if (inService) out.delete(slot.name);
				else out.set(slot.name, why === undefined ? undefined : outFor(slot.name, why));
				const reason = out.get(slot.name)?.reason;
				log[reason === undefined ? 'info' : 'warn'](
					{ slot: slot.name, inService, reason },
					`slot ${slot.name} is ${inService ? 'in' : 'out of'} service`,
				);
				report();
			});
		}
	}

	/** Effect `prove`. */
	async prove({ work, slot: name, skipped, attempts, spareMs, leftMs }: EffectOf<'prove'>): Promise<void> {
		const { log, clock } = this.#ports;
		const { enqueue, times, proofTimes, progressed } = this.#options;
		const abort = new AbortController();
		this.#running.set(name, { work: work.id, abort });
		const startedMs = clock.now();
		const stopwatch = new ProofStopwatch(clock, name, this.#options.pausedMs);
		const wasOwn = proofTimes.isOwn(name, work.proofType);
		const slot = this.#ports.slots.find((candidate) => candidate.name === name);
		const hasSeveralSlots = this.#ports.slots.length > 1;
		const watch = new PhaseWatch(clock, {
			known: (engine) => proofTimes.bounds(name, work.proofType, engine),
			attempts,
			pausedMs: () => stopwatch.pausedMs,
			activity: () => slot?.activity,
			hung: (phase) => {
				const why = `the phase ${phase} made no progress for twice its usual duration in ${name}`;
				// A wait for another program is no fault of the engine, but another slot may still be free.
				const lockWait = slot?.lockWait;
				if (lockWait !== undefined) enqueue({ type: 'measure-failed', ...outFor(name, lockWait) });
				if (clock.now() - startedMs < spareMs) abort.abort(lockWait ?? new PosterError(HUNG, why));
				else log.warn({ work: work.id, slot: name, phase }, 'a proof seems hung, but it is too late to restart it');
			},
		});
		try {
			if (slot === undefined) throw new PosterError('prover-unavailable', `there is no slot ${name}`);
			const spool = await raceSignal(this.#options.spool(work, abort.signal), abort.signal);
			const statement = await this.#statement(work, skipped);
			const track = (): ReturnType<typeof trackProgress> => trackProgress(proofTimes.phases(name, work.proofType));
			let permilleOf = track();
			const { mergePadding, isRepresentative } = planPadding(proofTimes, name, statement);
			const made = await slot.prove(
				{ statement, spool, mergePadding, leftMs, spareMs: Math.max(0, spareMs - (clock.now() - startedMs)) },
				(phase) => {
					stopwatch.onPhase(phase);
					watch.onPhase(phase);
					if (phase.state === 'waits') permilleOf = track();
					const permille = permilleOf(phase);
					progressed.emit('progress', { work: work.id, slot: name, phase: phase.phase, state: phase.state, permille });
					// The core's timings mix engines and slots. Turn off its hang detection where they may not apply.
					const mayDiffer = wasOwn || hasSeveralSlots || watch.hasFallenBack;
					const timing = mayDiffer && ({ engineChanged: true } as const);
					enqueue({ type: 'prove-progress', work: work.id, slot: name, phase: phase.phase, permille, ...timing });
				},
				abort.signal,
			);
			const { ms: proveMs, pausedMs } = stopwatch;
			this.#running.delete(name);
			times.set(work.id, 'prove', proveMs);
			progressed.emit('proof-made', {
				work: work.id,
				slot: name,
				device: made.device,
				peakRssMb: made.peakRssMb ?? null,
			});
			// Timings are not representative after an engine fallback or a pause.
			const isTimed = made.alarm === undefined && pausedMs === 0 && isRepresentative({ ...made, ms: proveMs });
			const done = isTimed ? { ms: proveMs, ...made } : undefined;
			this.#made.set(name, { proofType: work.proofType, done, proof: made.proof });
			const measure = {
				...(wasOwn && made.engine === 'stock' && ({ engineChanged: true } as const)),
				// A worker may pause late or not at all, so the paused time is not exact.
				...(!isTimed && ({ untimed: true } as const)),
			};
			enqueue({ type: 'proved', work: work.id, slot: name, proof: made.proof, proveMs, ...measure });
			for (const event of engineEvents(name, work.proofType, made)) enqueue(event);
		} catch (thrown) {
			if (!isPosterError(thrown)) throw thrown;
			this.#reportFailure(work, name, thrown, abort.signal.reason);
		} finally {
			watch.end();
		}
	}

	#reportFailure(work: WorkItem, name: string, thrown: PosterError, abortReason: unknown): void {
		const { log } = this.#ports;
		const { enqueue, progressed } = this.#options;
		// The slot reports every abort as a cancel.
		const error = isPosterError(abortReason, 'prover-failed') ? abortReason : thrown;
		const code = isPosterError(abortReason, HUNG) ? HUNG : error.code;
		if (code === 'prover-cancelled') log.info({ work: work.id, slot: name }, 'a proof was cancelled');
		else log.warn({ error, code, work: work.id, slot: name }, 'a proof failed');
		const { message } = code === HUNG && isPosterError(error.cause) ? error.cause : error;
		if (code !== 'prover-cancelled') progressed.emit('proof-failed', { work: work.id, slot: name, code, message });
		if (SLOT_FAULTS.has(code)) this.#options.judged?.(name, work.proofType, false);
		// Delete first: the core may answer the event with the slot's next job.
		this.#running.delete(name);
		// Every retry would fail the same way, so raise the slot's alarm now, with the file's name.
		if (BAD_FILES.has(error.meta['code'])) enqueue({ type: 'measure-failed', ...outFor(name, error) });
		const device = (error !== thrown || DEVICE_FAULTS.has(error.meta['code'])) && explain(error);
		enqueue({ type: 'prove-failed', work: work.id, slot: name, code, ...(device && { device }) });
	}

	/** Reports progress for paused slots, so that the core does not consider them hung. */
	onPaused(slots: ReadonlySet<string>): void {
		for (const [slot, { work }] of this.#running) {
			if (!slots.has(slot)) continue;
			this.#options.enqueue({ type: 'prove-progress', work, slot, phase: 'paused', permille: 0 });
		}
	}

	/** Effect `prove-cancel`. */
	cancel({ work, slot, hung }: EffectOf<'prove-cancel'>): void {
		const running = this.#running.get(slot);
		if (running?.work !== work) return;
		const code = hung === true ? HUNG : 'prover-cancelled';
		running.abort.abort(new PosterError(code, 'the core cancelled the proof'));
	}

	/** Effect `verify`. */
	async verify({ work, hash, proof, skipped }: EffectOf<'verify'>): Promise<void> {
		const { verifier, clock, log } = this.#ports;
		const startedMs = clock.now();
		const answer = (verdict: 'good' | 'bad' | 'unavailable'): void =>
			this.#options.enqueue({ type: 'verified', work: work.id, hash, verdict });
		try {
			const { ok, detail } = await verifier.verifyPost(await this.#statement(work, skipped), proof);
			this.#options.times.set(work.id, 'verify', clock.now() - startedMs);
			if (!ok) log.warn({ work: work.id, hash, detail }, 'a proof does not verify');
			answer(ok ? 'good' : 'bad');
			await this.#learn(proof, ok);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			log.error({ error, code: error.code, work: work.id }, 'a proof could not be verified');
			answer('unavailable');
		}
	}

	/** Saves timings only for valid proofs, because a wrong proof can be arbitrarily fast. */
	async #learn(verified: Uint8Array, ok: boolean): Promise<void> {
		for (const [slot, { proof, proofType, done }] of this.#made) {
			if (Buffer.compare(proof, verified) !== 0) continue;
			this.#made.delete(slot);
			this.#options.judged?.(slot, proofType, ok);
			if (ok && done !== undefined) await this.#options.proofTimes.learn(slot, proofType, done);
		}
	}

	async #statement({ sectorRoot, proofType, miner, randomness }: WorkItem, skipped: Bitfield): Promise<PostStatement> {
		const manifest = await this.#ports.manifestStore.require(sectorRoot);
		const sectors = manifest.filter(({ number }) => !skipped.has(number));
		return { proofType, miner, randomness, sectors };
	}
}

function outFor(slot: string, why: unknown): SlotOut {
	return { slot, ...explain(why) };
}

function explain(why: unknown): Omit<SlotOut, 'slot'> {
	const reason = (why instanceof Error ? why.message : String(why)).slice(0, limits.errorChars);
	return { reason, ...(isPosterError(why) && why.advice !== undefined && { advice: why.advice }) };
}

/** The events that raise or clear the `own-prover` alarm after a proof by a worker that chooses its engine itself. */
export function engineEvents(
	slot: string,
	proofType: PoStProofType,
	{ engine, alarm, isSelected }: ProofOutput,
): readonly Event[] {
	if (isSelected !== undefined) return [];
	if (alarm !== undefined) return [{ type: 'own-prover', slot, proofType, failure: alarm }];
	return engine === 'own' ? [{ type: 'own-prover', slot, proofType, failure: null }] : [];
}
