/** A machine's prover processes, with their timing and failure modes. It applies the supervisor's own rules to them. */
import type { EffectOf } from '../../../src/core/api.ts';
import {
	blameOf,
	type Evidence,
	HUNG,
	nextHealth,
	type SlotHealth,
	UNTESTED,
} from '../../../src/node/proving/prover/slot-health.ts';
import { hungAfterMs, TIMEOUTS } from '../../../src/node/proving/prover/timeouts.ts';
import type { Random } from '../common/random.ts';
import type { SimNode } from './node.ts';
import type { Machine, SlotKind } from './plan.ts';
import { makeProof } from './proofs.ts';

/** Quantiles of a lognormal distribution with sigma 0.2, in thousandths of its median. */
const TIMES = [650, 720, 770, 810, 850, 880, 910, 940, 970, 1000, 1030, 1060, 1100, 1140, 1180, 1230, 1300, 1390, 1540];
/** The slowest quantile, which the oracle assumes. */
export const SLOWEST_PERMILLE = 1_540;
export const STRAGGLER_FACTOR = 6;
export const RESERVE = 'reserve';
const PROOF_TYPE = 10;
const START_MS = 20;
/** Progress reports per proof when slots differ, so that a slow slot does not look hung. */
const PARTS = 8;
const CANCEL_MS = 50;

interface Attempt {
	readonly effect: EffectOf<'prove'>;
	readonly startedAt: number;
	reports: number;
}

export class SimProver {
	readonly #node: SimNode;
	readonly #random: Random;
	readonly #medianMs: number;
	readonly #running = new Map<string, Attempt>();
	readonly #health = new Map<string, SlotHealth>();
	#attempts = 0;
	/** Active faults. */
	straggling = 0;
	hanging = 0;
	reserveHanging = 0;
	wrong = 0;
	lostSlots = 0;

	constructor(node: SimNode, random: Random, medianMs: number) {
		this.#node = node;
		this.#random = random;
		this.#medianMs = medianMs;
	}

	/** Reports the slot timings known at startup. */
	measure(): void {
		const measured = (ms: number): void => this.#node.give({ type: 'measured', proofType: PROOF_TYPE, sectors: 2, ms });
		if (this.#kinds === undefined) measured(this.#medianMs);
		for (const [i, { proveMs, isMeasured }] of this.#kinds?.entries() ?? []) {
			if (!isMeasured) continue;
			measured(proveMs);
			this.#tellTime(`slot${i}`, proveMs);
		}
		if (this.#reserve?.isMeasured) this.#tellTime(RESERVE, this.#reserve.proveMs);
	}

	#tellTime(slot: string, ms: number): void {
		const estimate = { proofType: PROOF_TYPE, device: slot, p50Ms: ms, p95Ms: ms, p99Ms: ms };
		this.#node.give({ type: 'slot-time', slot, estimate });
	}

	get #kinds(): readonly SlotKind[] | undefined {
		return this.#node.world.plan.machines[this.#node.index]?.kinds;
	}

	get #reserve(): Machine['reserve'] {
		return this.#node.world.plan.machines[this.#node.index]?.reserve;
	}

	/** By slot. */
	get running(): ReadonlyMap<string, Attempt> {
		return this.#running;
	}

	begin(effect: EffectOf<'prove'>): void {
		const { work, slot, skipped } = effect;
		const attempt = { effect, startedAt: this.#node.world.heap.now, reports: 0 };
		const number = this.#attempts++;
		this.#running.set(slot, attempt);
		this.#watchForHang(attempt);
		this.#node.world.watch.proofStarted(this.#node, work);
		const { strayPermille = 0 } = this.#node.world.plan;
		const strays = this.straggling > 0 || (strayPermille > 0 && this.#random.chance(strayPermille));
		const factor = strays ? STRAGGLER_FACTOR : 1;
		const kind = slot === RESERVE ? this.#reserve : this.#kinds?.[this.#node.config.slots.indexOf(slot)];
		const ms = kind?.proveMs ?? Math.ceil((this.#medianMs * this.#random.pick(TIMES) * factor) / 1_000);
		this.#progress(START_MS, attempt, 'synthesis', 0);
		const parts = kind === undefined ? 2 : PARTS;
		for (let i = 1; i < parts; i++)
			this.#progress(Math.floor((ms * i) / parts), attempt, 'groth16', (1_000 * i) / parts);
		this.#node.later(ms, () => {
			if (!this.#moves(attempt)) return;
			this.#end(slot);
			const proof = makeProof(work.id, skipped, `${this.#node.id}/${this.#node.life}/${number}`);
			const isWrong = this.wrong > 0 && slot !== RESERVE;
			this.#judge(slot, isWrong ? { type: 'broken' } : { type: 'verified', ms });
			if (isWrong) proof[0] = ((proof[0] ?? 0) + 1) & 0xff;
			else this.#node.world.watch.proofMade(this.#node, work);
			if (kind !== undefined) this.#tellTime(slot, ms);
			this.#node.give({ type: 'proved', work: work.id, slot, proof, proveMs: this.#node.clock.localMs(ms) });
		});
	}

	#progress(ms: number, attempt: Attempt, phase: string, permille: number): void {
		const { slot, work } = attempt.effect;
		this.#node.later(ms, () => {
			if (!this.#moves(attempt)) return;
			this.#watchForHang(attempt);
			this.#node.give({ type: 'prove-progress', work: work.id, slot, phase, permille });
		});
	}

	#watchForHang(attempt: Attempt): void {
		const { slot, usualMs, attempts, spareMs } = attempt.effect;
		const reports = ++attempt.reports;
		if (usualMs === null) return;
		this.#node.later(Math.max(hungAfterMs(usualMs, attempts), TIMEOUTS.hungLeastMs), () => {
			const isSilent = this.#running.get(slot) === attempt && attempt.reports === reports;
			if (isSilent && this.#node.world.heap.now - attempt.startedAt < spareMs) this.fail(HUNG, [slot]);
		});
	}

	#judge(slot: string, evidence: Evidence): void {
		const health = nextHealth(this.#health.get(slot) ?? UNTESTED, evidence);
		this.#health.set(slot, health);
		this.#node.give({ type: 'slot-state', slot, state: health.state, failures: health.failures });
	}

	/** True if the proof is running and not hung. */
	#moves(attempt: Attempt): boolean {
		const { slot } = attempt.effect;
		return this.#running.get(slot) === attempt && (slot === RESERVE ? this.reserveHanging : this.hanging) === 0;
	}

	cancel({ work, slot, hung }: EffectOf<'prove-cancel'>): void {
		if (this.#running.get(slot)?.effect.work.id !== work) return;
		this.#end(slot);
		if (hung) this.#node.later(CANCEL_MS, () => this.#judge(slot, { type: 'broken' }));
		this.#node.answer(CANCEL_MS, { type: 'prove-failed', work, slot, code: 'prover-cancelled' });
	}

	/** Crashes the prover processes. */
	fail(code: string, slots: readonly string[] = this.#node.config.slots): void {
		for (const [slot, { effect }] of [...this.#running]) {
			if (!slots.includes(slot)) continue;
			this.#end(slot);
			const blame = blameOf({ code, meta: {} });
			if (blame !== undefined) this.#judge(slot, { type: blame });
			this.#node.give({ type: 'prove-failed', work: effect.work.id, slot, code });
		}
	}

	/** The machine is gone. */
	stop(): void {
		this.#health.clear();
		for (const slot of [...this.#running.keys()]) this.#end(slot);
	}

	#end(slot: string): void {
		const attempt = this.#running.get(slot);
		if (attempt === undefined) return;
		this.#running.delete(slot);
		this.#node.world.watch.proofEnded(this.#node, attempt.effect.work.id);
	}

	/** Slots that are in service. */
	slots(): readonly string[] {
		const all = this.#node.config.slots;
		const ordinary = all.filter((slot) => slot !== RESERVE).length;
		return all.filter((slot, i) => slot === RESERVE || i < ordinary - this.lostSlots);
	}
}
