/** Carries out what the core decides about proofs: prove in a slot, cancel, verify. */
import type { EffectOf, Event, SlotOut } from '../../core/api.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import type { WorkItem } from '../../domain/work.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { ProofMade, ProverSlot } from '../../ports/prover.ts';
import { unlessAborted } from '../../ports/unless-aborted.ts';
import type { Spool } from '../../ports/vanilla.ts';
import type { PostStatement, Verifier } from '../../ports/verifier.ts';
import type { ManifestBook } from '../chain/manifest-store.ts';
import type { EventHub } from '../runtime/event-hub.ts';
import type { StepTimes } from '../runtime/step-times.ts';
import { PhaseWatch } from './phase-watch.ts';
import { trackProgress } from './proof-progress.ts';
import { type PausedMs, ProofStopwatch } from './proof-stopwatch.ts';
import type { ProofDone, ProofTimes } from './proof-times.ts';

export interface ProvingPorts {
	readonly slots: readonly ProverSlot[];
	readonly verifier: Verifier;
	readonly book: ManifestBook;
	readonly clock: Clock;
	readonly log: Log;
}

export interface ProvingOptions {
	/** The spool that a complete gather left, closed for writing. Rejects `spool-missing`. */
	readonly spool: (work: WorkItem, signal: AbortSignal) => Promise<Spool>;
	readonly times: StepTimes;
	readonly proofTimes: ProofTimes;
	readonly enqueue: (event: Event) => void;
	/** @default never */
	readonly pausedMs?: PausedMs;
	/** Hears of every phase of a proof. */
	readonly progressed: Pick<EventHub, 'emit'>;
}

interface Made {
	readonly proofType: PoStProofType;
	readonly proof: Uint8Array;
	readonly done: ProofDone;
}

const HUNG = 'prover-hung';

export class Proving {
	readonly #ports: ProvingPorts;
	readonly #options: ProvingOptions;
	/** By slot. */
	readonly #running = new Map<string, { readonly work: WorkId; readonly abort: AbortController }>();
	/** What the newest proof of each slot took: learned when it verifies. */
	readonly #made = new Map<string, Made>();

	constructor(ports: ProvingPorts, options: ProvingOptions) {
		this.#ports = ports;
		this.#options = options;
	}

	/** Tells the core which slots are in service, and why the others are not, whenever that changes. */
	watchSlots(): void {
		const { slots, log } = this.#ports;
		/** Undefined while the reason changes, and where nothing is wrong: a slot that is of no use for now. */
		const out = new Map<string, SlotOut | undefined>();
		const tell = (): void => {
			const names = slots.map(({ name }) => name).filter((name) => !out.has(name));
			const told = [...out.values()].filter((slot) => slot !== undefined);
			this.#options.enqueue({ type: 'slots', slots: names, out: told });
		};
		for (const slot of slots) {
			slot.watch((inService, why) => {
				if (!inService && out.get(slot.name) !== undefined) {
					// An alarm keeps the reason that it was raised for: it is over before the one with the new reason.
					out.set(slot.name, undefined);
					tell();
				}
				if (inService) out.delete(slot.name);
				else out.set(slot.name, why === undefined ? undefined : outFor(slot.name, why));
				const reason = out.get(slot.name)?.reason;
				log[reason === undefined ? 'info' : 'warn']({ slot: slot.name, inService, reason }, 'a slot changed');
				tell();
			});
		}
	}

	/** Effect `prove`. */
	async prove({ work, slot: name, skipped, stock, attempts, spareMs }: EffectOf<'prove'>): Promise<void> {
		const { log, clock } = this.#ports;
		const { enqueue, times, proofTimes, progressed } = this.#options;
		const abort = new AbortController();
		this.#running.set(name, { work: work.id, abort });
		const startedMs = clock.now();
		const stopwatch = new ProofStopwatch(clock, name, this.#options.pausedMs);
		const wasOwn = proofTimes.isOwn(name, work.proofType);
		const slot = this.#ports.slots.find((candidate) => candidate.name === name);
		const isOneOfMany = this.#ports.slots.length > 1;
		const watch = new PhaseWatch(clock, {
			known: (engine) => proofTimes.bounds(name, work.proofType, engine),
			attempts,
			pausedMs: () => stopwatch.pausedMs,
			activity: () => slot?.activity,
			hung: (phase) => {
				const why = `the phase ${phase} takes more than twice its usual time in ${name}`;
				if (clock.now() - startedMs < spareMs) abort.abort(new PosterError(HUNG, why));
				else log.warn({ work: work.id, slot: name, phase }, 'a proof hangs, and another one would come too late');
			},
		});
		try {
			if (slot === undefined) throw new PosterError('prover-unavailable', `there is no slot ${name}`);
			const spool = await unlessAborted(this.#options.spool(work, abort.signal), abort.signal);
			const statement = await this.#statement(work, skipped);
			const track = (): ReturnType<typeof trackProgress> => trackProgress(proofTimes.phases(name, work.proofType));
			let permilleOf = track();
			const made = await slot.prove(
				{ statement, spool, stock },
				(phase) => {
					stopwatch.heard(phase);
					watch.heard(phase);
					if (phase.state === 'waits') permilleOf = track();
					const permille = permilleOf(phase);
					progressed.emit('progress', { work: work.id, slot: name, phase: phase.phase, state: phase.state, permille });
					// The core knows only what proofs took here, whoever made them, and in which slot.
					const anew = wasOwn || isOneOfMany || watch.isAnew ? ({ anew: true } as const) : {};
					enqueue({ type: 'prove-progress', work: work.id, slot: name, phase: phase.phase, permille, ...anew });
				},
				abort.signal,
			);
			const { ms: proveMs, pausedMs } = stopwatch;
			this.#running.delete(name);
			times.set(work.id, 'prove', proveMs);
			// With the attempt of our own prover before it the time is nobody's; and the phases that stood still are not told.
			if (made.alarm === undefined && pausedMs === 0) {
				this.#made.set(name, { proofType: work.proofType, done: { ms: proveMs, ...made }, proof: made.proof });
			}
			const measure = {
				...(wasOwn && made.engine === 'stock' && ({ anew: true } as const)),
				// In a pause some stand still later than told, or not at all.
				...((made.alarm !== undefined || pausedMs > 0) && ({ untimed: true } as const)),
			};
			enqueue({ type: 'proved', work: work.id, slot: name, proof: made.proof, proveMs, ...measure });
			for (const event of engineEvents(name, work.proofType, made)) enqueue(event);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			// The slot tells that the proof was cancelled, whoever did it.
			const code = isPosterError(abort.signal.reason, HUNG) ? HUNG : error.code;
			log.warn({ error, code, work: work.id, slot: name }, 'a proof failed');
			// Before the answer: the core may give the slot its next work on it.
			this.#running.delete(name);
			const ownEngine = error.meta['ownEngine'] === true;
			enqueue({ type: 'prove-failed', work: work.id, slot: name, code, ...(ownEngine && { ownEngine }) });
		} finally {
			watch.end();
		}
	}

	/** These slots stand still for a block, or did until now: the core is not to take that for hanging. */
	stoodStill(slots: ReadonlySet<string>): void {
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
		running.abort.abort(new PosterError(code, 'the core gave the proof up'));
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

	/** A wrong proof may have been made in no time. */
	async #learn(judged: Uint8Array, ok: boolean): Promise<void> {
		for (const [slot, { proof, proofType, done }] of this.#made) {
			if (Buffer.compare(proof, judged) !== 0) continue;
			this.#made.delete(slot);
			if (ok) await this.#options.proofTimes.learn(slot, proofType, done);
		}
	}

	async #statement({ sectorRoot, proofType, miner, randomness }: WorkItem, skipped: Bitfield): Promise<PostStatement> {
		const manifest = await this.#ports.book.require(sectorRoot);
		const sectors = manifest.filter(({ number }) => !skipped.has(number));
		return { proofType, miner, randomness, sectors };
	}
}

function outFor(slot: string, why: unknown): SlotOut {
	const reason = (why instanceof Error ? why.message : String(why)).slice(0, limits.errorChars);
	return { slot, reason, ...(isPosterError(why) && why.advice !== undefined && { advice: why.advice }) };
}

/** What the core is to know of our own prover after a proof: nothing where it had no part in it. */
export function engineEvents(slot: string, proofType: PoStProofType, { engine, alarm }: ProofMade): readonly Event[] {
	if (alarm !== undefined) return [{ type: 'own-prover', slot, proofType, failure: alarm }];
	return engine === 'own' ? [{ type: 'own-prover', slot, proofType, failure: null }] : [];
}
