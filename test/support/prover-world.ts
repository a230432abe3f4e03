/** Runs one prover through deadlines second by second, with slow or absent holders and hung proofs. */

import assert from 'node:assert/strict';
import type { Objection } from '../../src/codec/mesh/record.ts';
import { workItem } from '../../src/codec/mesh/work-id.ts';
import type { Effect, Event } from '../../src/core/api.ts';
import { FIRST_SYNC_MS } from '../../src/core/membership/identity.ts';
import { OBJECTIONS_PER_WORK } from '../../src/core/proofs/objections.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import {
	type ActorId,
	attoFil,
	deadlineIndex,
	epoch,
	hex32,
	type NodeId,
	partitionIndex,
	sectorNumber,
	type WorkId,
} from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import type { Challenge, DuePartition, WorkItem } from '../../src/domain/work.ts';
import { hungAfterMs } from '../../src/node/proving/prover/timeouts.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord, MINER } from './core.ts';

/** Sectors per partition. */
export const SECTORS = 1_000;
const DISK_SECTORS = 100;
const ROOT = hex32('33'.repeat(32));
const EPOCH_SECONDS = 30;
const DEADLINE_EPOCHS = DUE_CHALLENGE.close - DUE_CHALLENGE.challenge;

export interface MinerOptions {
	readonly miner: ActorId;
	/** Partitions by the epoch of their challenge. */
	readonly due: Readonly<Record<number, number>>;
	/** Sectors per partition that `near` delivers immediately. Only `far` stores the others. */
	readonly near: number;
}

export interface WorldOptions {
	readonly miners: readonly MinerOptions[];
	/** The delay between sectors from `far` in an epoch, in ms. Null means that `far` is offline. */
	readonly far: (at: number) => number | null;
	/** Simulates a lost disk: until this epoch, `near` refuses its last `DISK_SECTORS` sectors. */
	readonly refusesUntil?: number;
	/** A fault of the mount of `far`, by fractional epoch. It answers `unavailable` at once, or never answers. */
	readonly mount?: (at: number) => 'gone' | 'hung' | null;
	/** The stream of `far` breaks after each sector. */
	readonly breaks?: boolean;
	readonly proofMs: number;
	readonly slots?: number;
	/** Gives the prover one timed slot for each of these proof times. */
	readonly slotMs?: readonly number[];
	/** The proof that hangs, counted from 0. */
	readonly hangs?: number;
	/** Adds another prover that never claims. */
	readonly beside?: boolean;
	/** The epoch at which the prover starts. Defaults to the first challenge. */
	readonly from?: number;
}

export class ProverWorld {
	readonly bench: CoreBench;
	/** Proofs that were begun. */
	begun = 0;
	/** The fractional epoch at which each of them began. */
	readonly starts: number[] = [];
	readonly #options: WorldOptions;
	readonly #items: readonly WorkItem[];
	readonly #owed = new Map<WorkId, { left: Bitfield; nextAt: number }>();
	readonly #proofs = new Map<WorkId, { readonly slot: string; readonly beganAt: number }>();
	readonly #proven = new Set<WorkId>();
	/** The epoch at which each partition's best proof was stored. */
	readonly #storedAt = new Map<WorkId, number>();
	#at: number;
	#second = 0;
	#isFarHere = false;
	/** The hung proof, and when its supervisor gives it up. */
	#hung: { readonly work: WorkId; readonly slot: string; readonly endsAt: number } | undefined;

	constructor(options: WorldOptions) {
		this.#options = options;
		this.#items = options.miners.flatMap(({ miner, due }) =>
			Object.entries(due).flatMap(([at, partitions]) =>
				dueOf(partitions).map((one) => workItem('corenet', challengeOf(miner, Number(at)), one)),
			),
		);
		this.#at = options.from ?? Math.min(...this.#items.map(({ challenge }) => challenge)) + 1;
		const beside = options.beside ? { beside: ['prover'] as const } : {};
		this.bench = new CoreBench({ self: ['prover', 'chain'], near: ['storage'], far: ['storage'], ...beside });
		const slots = options.slotMs?.length ?? options.slots;
		if (slots !== undefined) this.bench.grow('self', slots);
		for (const [i, ms] of options.slotMs?.entries() ?? []) this.bench.timeSlot(`slot${i}`, ms);
		this.give({ type: 'measured', proofType: 10, sectors: SECTORS, ms: options.proofMs });
		while (this.bench.now < FIRST_SYNC_MS) this.bench.second();
		this.#connect('near');
	}

	/** Runs past the last close. Returns the partitions that had no proof when their last epochs began. */
	missed(): readonly string[] {
		this.runTo(Math.max(...this.#items.map(({ close }) => close)));
		const missed = this.#items.filter(({ id }) => !this.#proven.has(id));
		return missed.map(({ miner, challenge, partition }) => `${miner} ${challenge}/${partition}`);
	}

	/** The number of sectors skipped by each partition's best proof. */
	leftOut(): readonly (number | undefined)[] {
		return this.#items.map(({ id }) => this.bench.state.results.get(id)?.best?.result.skipped.size);
	}

	/** The partitions that had no complete proof when their safety margin began. Call it after `missed`. */
	incompleteAtMargin(): readonly string[] {
		const skips = this.leftOut();
		return this.#items
			.filter(({ id, close }, i) => skips[i] !== 0 || this.#storedAt.get(id) > close - limits.marginEpochs)
			.map(({ id, miner }) => `${miner} at ${this.#storedAt.get(id)}`);
	}

	runTo(end: number): void {
		for (; this.#at < end; this.#at++) {
			this.#see();
			for (this.#second = 0; this.#second < EPOCH_SECONDS; this.#second++) {
				this.#deliver();
				this.#prove();
				this.answer(this.bench.second());
				for (const { phase, skipped } of this.bench.state.jobs.values())
					assert.ok(phase !== 'ready' || skipped.size === 0, 'a job without a slot has not settled its skips');
			}
			this.#second = 0;
		}
	}

	give(event: Event): void {
		this.answer(this.bench.give(event));
	}

	/** Executes all effects before delivering their answers, as a node does. */
	answer(effects: readonly Effect[]): void {
		const events = effects.flatMap((effect) => this.#carryOut(effect));
		for (const event of events) events.push(...this.bench.give(event).flatMap((effect) => this.#carryOut(effect)));
	}

	get #moment(): number {
		return this.#at + this.#second / EPOCH_SECONDS;
	}

	/** Delivers the records and chain view of a new epoch. */
	#see(): void {
		const { bench } = this;
		const at = this.#at;
		const isFarHere = this.#options.far(at) !== null;
		if (isFarHere && !this.#isFarHere) this.#connect('far');
		if (!isFarHere && this.#isFarHere) this.#disconnect();
		this.#isFarHere = isFarHere;
		this.#refuse();
		for (const name of isFarHere ? (['near', 'far'] as const) : (['near'] as const)) {
			const body = idleRecord({ slots: 0, idle: 0, objections: this.#objections(name) });
			this.answer(bench.receive(name, { kind: 'rec', body }, at));
		}
		if (this.#options.beside) this.answer(bench.receive('beside', { kind: 'rec', body: idleRecord() }, at));
		this.give({ type: 'head', epoch: epoch(at) });
		for (const { miner, due } of this.#options.miners) {
			const open = Object.entries(due).filter(([from]) => Number(from) < at && at < Number(from) + DEADLINE_EPOCHS);
			const challenges = open.map(([from, partitions]) => {
				const challenge = challengeOf(miner, Number(from));
				return { challenge, due: dueOf(partitions), posted: at < challenge.open ? null : Bitfield.empty };
			});
			const sender = { address: `f1${miner}`, nonce: 0, pool: [] };
			const view = { miner, epoch: epoch(at), baseFee: attoFil(100n), sender, challenges };
			this.give({ type: 'chain-view', view });
		}
		this.give({ type: 'manifest-held', root: ROOT, sectors: range(0, SECTORS) });
	}

	#connect(name: 'near' | 'far'): void {
		for (const { miner, near } of this.#options.miners) {
			const sectors = heldBy(name, near);
			this.answer(this.bench.receive(name, { kind: 'hold', body: { miner, sectors } }, this.#at));
		}
		this.give({ type: 'connected', peer: this.bench.id(name) });
	}

	#disconnect(): void {
		const peer = this.bench.id('far');
		const works = [...this.#owed.keys()];
		this.#owed.clear();
		for (const work of works) this.give({ type: 'gather-ended', work, peer, code: 'stream-reset' });
		this.give({ type: 'disconnected', peer, cause: 'closed' });
	}

	/** `near` refuses the sectors of its lost disk, and retracts that when the disk returns. */
	#refuse(): void {
		const at = this.#at;
		for (const { id, miner, challenge, close } of this.#items) {
			if (at > (this.#options.refusesUntil ?? 0) || at < challenge + 2 || at >= close) continue;
			const body = { work: id, sectors: this.#refused(miner), first: epoch(at - 1) };
			this.answer(this.bench.receive('near', { kind: 'ref', body }, at));
		}
	}

	#refused(miner: ActorId): Bitfield {
		const { refusesUntil = 0, miners } = this.#options;
		const near = miners.find((one) => one.miner === miner)?.near ?? 0;
		return this.#at < refusesUntil && near > 0 ? range(near - DISK_SECTORS, near) : Bitfield.empty;
	}

	/** Objections to the skipped sectors that the holder has. */
	#objections(name: 'near' | 'far'): readonly Objection[] {
		if (name === 'far' && this.#options.mount?.(this.#moment)) return [];
		return this.#options.miners.flatMap(({ miner, near }) => {
			const here = heldBy(name, near).subtract(name === 'near' ? this.#refused(miner) : Bitfield.empty);
			return this.#items.flatMap(({ id: work, close, ...item }) => {
				if (item.miner !== miner || this.#at >= close) return [];
				const skipped = this.bench.state.results.get(work)?.best?.result.skipped ?? Bitfield.empty;
				const some = [...skipped.intersect(here)].slice(0, OBJECTIONS_PER_WORK);
				return some.map((sector) => ({ work, sector: sectorNumber(sector), holder: this.bench.id(name) }));
			});
		});
	}

	/** Delivers the sectors that `far` has sent by now. */
	#deliver(): void {
		const peer = this.bench.id('far');
		const everyMs = this.#options.far(this.#at) ?? 0;
		for (const [work, share] of [...this.#owed]) {
			const fault = this.#options.mount?.(this.#moment);
			if (fault === 'gone') {
				this.#owed.delete(work);
				const failed = [...share.left].map((sector) => ({ sector: sectorNumber(sector), code: 'unavailable' }));
				this.give({ type: 'gathered', work, peer, ok: Bitfield.empty, failed });
				this.give({ type: 'gather-ended', work, peer, code: null });
			}
			if (fault || this.bench.now < share.nextAt) continue;
			const ok = Bitfield.of([...share.left].slice(0, everyMs === 0 ? SECTORS : Math.ceil(1_000 / everyMs)));
			share.left = share.left.subtract(ok);
			share.nextAt = this.bench.now + everyMs;
			const code = share.left.size > 0 ? 'stream-reset' : null;
			const ends = code === null || this.#options.breaks;
			if (ends) this.#owed.delete(work);
			this.give({ type: 'gathered', work, peer, ok, failed: [] });
			if (ends) this.give({ type: 'gather-ended', work, peer, code });
		}
	}

	#prove(): void {
		if (this.#hung !== undefined && this.bench.now >= this.#hung.endsAt) {
			const { work, slot } = this.#hung;
			this.#hung = undefined;
			this.give({ type: 'prove-failed', work, slot, code: 'prover-hung' });
		}
		for (const [work, { slot, beganAt }] of [...this.#proofs]) {
			const proofMs = this.#options.slotMs?.find((_, i) => slot === `slot${i}`) ?? this.#options.proofMs;
			const permille = Math.floor(((this.bench.now - beganAt) * 1_000) / proofMs);
			if (permille < 1_000) {
				this.give({ type: 'prove-progress', work, slot, phase: 'prove', permille });
				continue;
			}
			this.#proofs.delete(work);
			this.give({ type: 'proved', work, slot, proof: new Uint8Array(192).fill(this.begun), proveMs: proofMs });
		}
	}

	/** Produces the immediate answers to an effect. */
	#carryOut(effect: Effect): readonly Event[] {
		const { bench } = this;
		switch (effect.type) {
			case 'decision': {
				const item = this.#items.find(({ id }) => id === effect.decision.work);
				if (item === undefined || effect.decision.name !== 'result-stored') return [];
				this.#storedAt.set(item.id, this.#at);
				if (this.#at <= item.close - limits.lastEpochs) this.#proven.add(item.id);
				return [];
			}
			case 'probe':
				return [{ type: 'probed', peer: effect.peer, alive: effect.peer !== bench.id('far') || this.#isFarHere }];
			case 'gather':
				return effect.shares.flatMap(({ peer, sectors }) => this.#serve(effect.work.id, peer, sectors));
			case 'gather-stop':
				this.#owed.delete(effect.work);
				return [];
			case 'prove':
				this.starts.push(this.#moment);
				if (this.begun++ !== this.#options.hangs)
					this.#proofs.set(effect.work.id, { slot: effect.slot, beganAt: bench.now });
				else if (hungAfterMs(effect.usualMs, effect.attempts) < effect.spareMs)
					this.#hung = {
						work: effect.work.id,
						slot: effect.slot,
						endsAt: bench.now + hungAfterMs(effect.usualMs, effect.attempts),
					};
				return [];
			case 'prove-cancel': {
				const { work, slot, hung } = effect;
				this.#proofs.delete(work);
				return [{ type: 'prove-failed', work, slot, code: hung ? 'prover-hung' : 'prover-cancelled' }];
			}
			case 'verify':
				return [{ type: 'verified', work: effect.work.id, hash: effect.hash, verdict: 'good' }];
			default:
				return [];
		}
	}

	#serve(work: WorkId, peer: NodeId, sectors: Bitfield): readonly Event[] {
		const miner = this.#items.find(({ id }) => id === work)?.miner ?? MINER;
		const name = peer === this.bench.id('far') ? 'far' : 'near';
		const held = sectors.intersect(
			heldBy(name, this.#options.miners.find((other) => other.miner === miner)?.near ?? 0),
		);
		if (name === 'far' && held.size > 0) {
			this.#owed.set(work, { left: held, nextAt: this.bench.now + (this.#options.far(this.#at) ?? 0) });
			return [];
		}
		const refused = sectors.subtract(held.subtract(this.#refused(miner)));
		const failed = [...refused].map((sector) => ({ sector: sectorNumber(sector), code: 'open-failed' }) as const);
		const gathered = { type: 'gathered', work, peer, ok: sectors.subtract(refused), failed } as const;
		return [gathered, { type: 'gather-ended', work, peer, code: null }];
	}
}

export function dueOf(partitions: number): readonly DuePartition[] {
	const due = (_: unknown, i: number) => ({ partition: partitionIndex(i), sectorCount: SECTORS, sectorRoot: ROOT });
	return Array.from({ length: partitions }, due);
}

export function challengeOf(miner: ActorId, at: number): Challenge {
	const deadline = deadlineIndex(Math.floor(at / 60) % 48);
	const open = epoch(at + DUE_CHALLENGE.open - DUE_CHALLENGE.challenge);
	const close = epoch(at + DEADLINE_EPOCHS);
	return { ...DUE_CHALLENGE, miner, deadline, challenge: epoch(at), open, close };
}

function heldBy(name: 'near' | 'far', near: number): Bitfield {
	return name === 'near' ? range(0, near) : range(near, SECTORS);
}

function range(from: number, to: number): Bitfield {
	return Bitfield.ofRuns([{ start: from, end: to }]);
}
