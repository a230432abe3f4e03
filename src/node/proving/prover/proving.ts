/**
 * Executes the core's `prove`, `prove-cancel` and `verify` effects.
 *
 * For `prove`, it builds the job from the partition's spool and manifest, and gives it to the slot's supervisor.
 * `verify` covers the proofs of peers too. For one of this node, it reuses the supervisor's verification.
 */

import { raceSignal } from 'race-signal';
import { resultHash } from '../../../codec/mesh/work-id.ts';
import type { EffectOf } from '../../../core/api.ts';
import type { Bitfield } from '../../../domain/bitfield.ts';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Hex32, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { WorkItem } from '../../../domain/work.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import { DEVICE_FAULTS, GPU_LOCKED, type ProverSlot } from '../../../ports/prover.ts';
import type { Spool } from '../../../ports/vanilla.ts';
import type { PostStatement, Verifier } from '../../../ports/verifier.ts';
import type { Needs } from '../../base/node-base.ts';
import type { EventHub } from '../../base/runtime/event-hub.ts';
import { withTimeout } from '../../base/runtime/with-timeout.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import { engineEvents } from './engines.ts';
import { planPadding } from './padding.ts';
import { trackProgress } from './proof-progress.ts';
import type { ProofTimes } from './proof-times.ts';
import type { SampleScheduler } from './sample-scheduler.ts';
import { HUNG } from './slot-health.ts';
import { explain } from './slot-record.ts';
import type { MadeProof } from './supervisor.ts';
import type { Supervisors } from './supervisors.ts';

export interface ProvingPorts extends Needs<'clock' | 'log'> {
	readonly slots: readonly ProverSlot[];
	readonly supervisors: Pick<Supervisors, 'of'>;
	readonly samples: Pick<SampleScheduler, 'makeRoom'>;
	readonly verifier: Verifier;
	readonly manifestStore: ManifestStore;
}

export interface ProvingOptions extends Needs<'times' | 'enqueue'> {
	/** Returns the finished spool of a job. Rejects with `spool-missing`. */
	readonly spool: (work: WorkItem, signal: AbortSignal) => Promise<Spool>;
	readonly proofTimes: ProofTimes;
	/** Receives every phase report. */
	readonly progressed: Pick<EventHub, 'emit'>;
}

interface LatestProof extends Pick<MadeProof, 'verify'> {
	readonly work: WorkId;
	readonly hash: Hex32;
}

export class Proving {
	readonly #ports: ProvingPorts;
	readonly #options: ProvingOptions;
	readonly #verifyError: LastingError;
	/** By slot. */
	readonly #running = new Map<string, { readonly work: WorkId; readonly abort: AbortController }>();
	/** Each slot's latest proof, which its supervisor verifies. */
	readonly #latestProofs = new Map<string, LatestProof>();

	constructor(ports: ProvingPorts, options: ProvingOptions) {
		this.#ports = ports;
		this.#options = options;
		this.#verifyError = new LastingError(ports.log, 'a proof could not be verified');
	}

	/** Effect `prove`. */
	async prove(effect: EffectOf<'prove'>): Promise<void> {
		const { enqueue, times, progressed } = this.#options;
		const { work, slot, skipped } = effect;
		const abort = new AbortController();
		this.#running.set(slot, { work: work.id, abort });
		const usedBuiltInProver = this.#options.proofTimes.isOwn(slot, work.proofType);
		const made = await this.#prove(effect, abort.signal).catch(expected);
		// Delete first: the core may answer the event with the slot's next job.
		this.#running.delete(slot);
		if (made instanceof PosterError) return this.#reportFailure(work, slot, made);
		const { proof, ms, device, peakRssMb = null, verify } = made;
		times.set(work.id, 'prove', ms);
		progressed.emit('proof-made', { work: work.id, slot, device, peakRssMb });
		this.#latestProofs.set(slot, { work: work.id, hash: resultHash(proof, skipped), verify });
		enqueue({
			type: 'proved',
			work: work.id,
			slot,
			proof,
			proveMs: ms,
			...(usedBuiltInProver && made.engine === 'stock' && { engineChanged: true }),
			...(!made.isTimed && { untimed: true }),
		});
		for (const event of engineEvents(slot, work.proofType, made)) enqueue(event);
	}

	async #prove(effect: EffectOf<'prove'>, signal: AbortSignal): Promise<MadeProof & { readonly isTimed: boolean }> {
		const { clock, slots, supervisors, samples } = this.#ports;
		const { enqueue, proofTimes, progressed } = this.#options;
		const { work, slot: name, skipped, attempts, spareMs, leftMs, fitMs, usualMs } = effect;
		const startedMs = clock.now();
		if (!slots.some((slot) => slot.name === name))
			throw new PosterError('prover-unavailable', `there is no slot ${name}`);
		const supervisor = supervisors.of(name);
		const spool = await this.#spool(work, signal);
		const statement = await this.#statement(work, skipped);
		using _room = await samples.makeRoom(supervisor);
		const track = (): ReturnType<typeof trackProgress> => trackProgress(proofTimes.phases(name, work.proofType));
		let permilleOf = track();
		const { mergePadding, fill, isRepresentative } = planPadding(proofTimes, name, statement);
		// Timings are not representative after an engine fallback. A worker may pause late, so a pause is not exact either.
		const isTimed = (made: MadeProof): boolean => made.alarm === undefined && !made.wasPaused && isRepresentative(made);
		const made = await supervisor.prove({
			job: { statement, spool, mergePadding, leftMs, spareMs: Math.max(0, spareMs - (clock.now() - startedMs)) },
			purpose: { kind: 'partition', attempts, usualMs, fitMs, isRequest: work.kind === 'request' },
			signal,
			onPhase: (phase) => {
				if (phase.state === 'waits') permilleOf = track();
				const progress = { work: work.id, slot: name, phase: phase.phase, permille: permilleOf(phase) };
				progressed.emit('progress', { ...progress, state: phase.state });
				enqueue({ type: 'prove-progress', ...progress });
			},
			// Only a valid proof is timed, because a wrong one can be arbitrarily fast.
			onVerified: async (proof, error) => {
				if (error !== undefined) return;
				if (isTimed(proof)) await proofTimes.learn(name, work.proofType, proof);
				await proofTimes.noteSpeed(name, work.proofType, { ms: proof.ms, fill, endMs: clock.now() });
			},
		});
		return { ...made, isTimed: isTimed(made) };
	}

	/** A spool on a hung disk must not hold the slot and the lease. */
	#spool(work: WorkItem, signal: AbortSignal): Promise<Spool> {
		const finish = (until: AbortSignal): Promise<Spool> => raceSignal(this.#options.spool(work, until), until);
		return withTimeout(this.#ports.clock, { signal, timeoutMs: 2 * limits.nativeAnswerMs }, finish, 'spool-io');
	}

	#reportFailure(work: WorkItem, slot: string, error: PosterError): void {
		const { log } = this.#ports;
		const { enqueue, progressed } = this.#options;
		const { code, message, meta } = error;
		if (code === 'prover-cancelled') log.info({ work: work.id, slot }, 'a proof was cancelled');
		else {
			log.warn({ error, code, work: work.id, slot }, 'a proof failed');
			progressed.emit('proof-failed', { work: work.id, slot, code, message });
		}
		const isDevice = DEVICE_FAULTS.has(meta['code']) || meta['code'] === GPU_LOCKED;
		enqueue({ type: 'prove-failed', work: work.id, slot, code, ...(isDevice && { device: explain(error) }) });
	}

	/** Reports progress for paused slots, so that the core does not move their jobs to a reserve slot. */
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
		if (hung === true) running.abort.abort(new PosterError(HUNG, `a proof stalled in ${slot}`));
		else running.abort.abort(new PosterError('prover-cancelled', 'the core cancelled the proof'));
	}

	/** Effect `verify`. */
	async verify({ work, hash, proof, skipped }: EffectOf<'verify'>): Promise<void> {
		const { verifier, clock, log } = this.#ports;
		const startedMs = clock.now();
		const answer = (verdict: 'good' | 'bad' | 'unavailable'): void =>
			this.#options.enqueue({ type: 'verified', work: work.id, hash, verdict });
		try {
			const madeHere = this.#latestProofs.values().find((made) => made.work === work.id && made.hash === hash);
			const { ok, detail } = await (madeHere?.verify() ??
				verifier.verifyPost(await this.#statement(work, skipped), proof));
			this.#options.times.set(work.id, 'verify', clock.now() - startedMs);
			if (!ok) log.warn({ work: work.id, hash, detail }, 'a proof does not verify');
			this.#verifyError.succeeded(work.proofType);
			answer(ok ? 'good' : 'bad');
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#verifyError.failed(error, { code: error.code, work: work.id }, work.proofType);
			answer('unavailable');
		}
	}

	async #statement({ sectorRoot, proofType, miner, randomness }: WorkItem, skipped: Bitfield): Promise<PostStatement> {
		const manifest = await this.#ports.manifestStore.require(sectorRoot);
		const sectors = manifest.filter(({ number }) => !skipped.has(number));
		return { proofType, miner, randomness, sectors };
	}
}
