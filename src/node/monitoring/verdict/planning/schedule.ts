/**
 * Estimates when each deadline's proofs end. Deadlines are taken in order of their close, and each proof goes to the
 * slot that would finish it first.
 *
 * Invariant: a slot makes one proof at a time, and counts only with a measured proof time. Reserve slots are used
 * only if the ordinary ones cannot finish before the safety margin.
 *
 * Example: slot A needs 4 minutes per proof, and slot B needs 10. Of 4 proofs, A finishes three after 4, 8 and 12
 * minutes, and B one after 10. The deadline ends after 12 minutes, and B is free for the next after 10.
 */
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Member } from '../../observations/members/members.ts';
import type { PlannedPath } from './planned-path.ts';

/** The proofs that one deadline still needs. Times are in milliseconds from now. */
export interface Demand {
	readonly miner: ActorId;
	readonly proofType: number;
	readonly proofs: number;
	readonly startMs: number;
	readonly closeMs: number;
}

export interface Slot {
	readonly isReserve: boolean;
	/** The p95 proof time. Null if the slot refuses the demand or fails. */
	proofMs(demand: Demand): number | 'untimed' | null;
}

export interface Finish {
	readonly slots: number;
	/** Slots that would take the demand, but have not timed a proof yet. */
	readonly untimedSlots: number;
	/** The time of one proof in the fastest slot, or 0. */
	readonly proofMs: number;
	/** The proofs that only a reserve slot can take. */
	readonly reserveProofs: number;
	/** Null without a slot. */
	readonly endMs: number | null;
}

interface ListedSlot {
	readonly name?: string | undefined;
	readonly miners: readonly number[] | null;
	readonly proofTypes: readonly number[] | null;
	readonly isReserve: boolean;
	readonly timeOf: (proofType: number) => ReturnType<Slot['proofMs']>;
}

/** A slot as one deadline sees it: from `fromMs` on, it finishes a proof every `proofMs`. */
interface Queue {
	readonly slot: Slot;
	readonly fromMs: number;
	readonly proofMs: number;
}

/** Enough to reach the precision of a double. */
const BISECTIONS = 64;

/** Slots that are limited to some miners come first, so that ties leave the general ones free. */
export function slotsOf(present: readonly Member[], paths: readonly PlannedPath[]): readonly Slot[] {
	const provers = new Map(paths.map((path) => [path, path.inRole('prover')]));
	const slots = present.flatMap((member) =>
		listedSlots(member).map(({ name, miners, proofTypes, isReserve, timeOf }) => {
			const served = paths
				.filter((path) => provers.get(path)?.includes(member) && path.hasSlot(member, name))
				.flatMap(({ miner }) => (miners?.includes(miner) === false ? [] : miner));
			return {
				isGeneral: miners === null && member.miners.length === 0,
				isReserve,
				proofMs: ({ miner, proofType }: Demand): ReturnType<Slot['proofMs']> =>
					served.includes(miner) && proofTypes?.includes(proofType) !== false ? timeOf(proofType) : null,
			};
		}),
	);
	return slots.sort((a, b) => Number(a.isGeneral) - Number(b.isGeneral));
}

/**
 * The slots that a member lists, up to the number that the roster grants it. A reserve slot without a timing gives
 * null instead of `untimed`. Otherwise a plan that fails would seem only to wait for that timing.
 */
function listedSlots({ profile, record, slots }: Member): readonly ListedSlot[] {
	const unknown = Array.from({ length: record?.slots ?? 0 }, () => ({ device: null, miners: null, proofTypes: null }));
	const ordinary = (profile?.slots ?? unknown).slice(0, slots).map(({ device, ...slot }) => ({
		...slot,
		isReserve: false,
		timeOf: (proofType: number): number | 'untimed' => {
			const timed = record?.estimates.filter((estimate) => estimate.proofType === proofType) ?? [];
			if (timed.length === 0) return 'untimed';
			const own = timed.find((estimate) => estimate.device === device);
			return Math.max(1, ...(own === undefined ? timed : [own]).map(({ p95Ms }) => p95Ms));
		},
	}));
	const reserves = (profile?.reserves ?? []).slice(0, slots).map(({ times, ...slot }) => ({
		...slot,
		isReserve: true,
		timeOf: (proofType: number): number | null => times.find((time) => time.proofType === proofType)?.p95Ms ?? null,
	}));
	return [...ordinary, ...reserves];
}

/** Yields the demands in order of their close. Each one occupies its slots when the iterator reaches it. */
export function schedule<D extends Demand>(
	demands: readonly D[],
	slots: readonly Slot[],
	epochMs: number,
): IteratorObject<readonly [D, Finish]> {
	// When each slot has finished the demands that were placed so far.
	const freeAtMs = new Map<Slot, number>();
	const occupy = (queues: readonly Queue[], proofs: number, closeMs: number): { endMs: number; inReserve: number } => {
		const endMs = earliestEnd(queues, proofs);
		// Several slots may be able to finish a proof exactly at `endMs`. Only as many as are needed get one.
		let finalProofs = proofs - finishedBy(queues, endMs - 1);
		let inReserve = 0;
		for (const queue of queues) {
			let count = finishedBy([queue], endMs - 1);
			if (finishedBy([queue], endMs) > count && finalProofs > 0) {
				count++;
				finalProofs--;
			}
			// Provers abandon a partition at its close.
			if (count > 0) freeAtMs.set(queue.slot, Math.min(queue.fromMs + count * queue.proofMs, closeMs));
			if (queue.slot.isReserve) inReserve += count;
		}
		return { endMs, inReserve };
	};
	// A slot's time depends only on the miner and its proof type.
	const timesByMiner = new Map<ActorId, readonly { slot: Slot; proofMs: ReturnType<Slot['proofMs']> }[]>();
	const place = (demand: D): Finish => {
		const { proofs, startMs, closeMs } = demand;
		const times = timesByMiner.get(demand.miner) ?? slots.map((slot) => ({ slot, proofMs: slot.proofMs(demand) }));
		timesByMiner.set(demand.miner, times);
		const all: Queue[] = [];
		for (const { slot, proofMs } of times) {
			if (typeof proofMs !== 'number') continue;
			const readyMs = startMs + (slot.isReserve ? limits.reserveWaitEpochs * epochMs : 0);
			all.push({ slot, proofMs, fromMs: Math.max(readyMs, freeAtMs.get(slot) ?? 0) });
		}
		const ordinary = all.filter(({ slot }) => !slot.isReserve);
		const reserves = all.filter(({ slot }) => slot.isReserve);
		const limitMs = closeMs - limits.marginEpochs * epochMs;
		const late = Math.max(0, proofs - finishedBy(ordinary, limitMs));
		const queues = late === 0 ? ordinary : all;
		const finish = (endMs: number | null, reserveProofs = 0): Finish => ({
			slots: queues.length,
			untimedSlots: times.filter(({ proofMs }) => proofMs === 'untimed').length,
			proofMs: queues.length === 0 ? 0 : Math.min(...queues.map(({ proofMs }) => proofMs)),
			reserveProofs,
			endMs,
		});
		if (proofs === 0) return finish(startMs);
		if (queues.length === 0) return finish(null);
		// If the reserve slots can make the late proofs in time, they get only those. Otherwise all usable slots share the
		// work.
		const areSomeLate = late !== 0 && late !== proofs;
		if (!areSomeLate || finishedBy(reserves, limitMs) < late) {
			const { endMs, inReserve } = occupy(queues, proofs, closeMs);
			return finish(endMs, inReserve);
		}
		const ordinaryEndMs = occupy(ordinary, proofs - late, closeMs).endMs;
		const reserveEndMs = occupy(reserves, late, closeMs).endMs;
		return finish(Math.max(ordinaryEndMs, reserveEndMs), late);
	};
	return demands
		.toSorted((a, b) => a.closeMs - b.closeMs)
		.values()
		.map((demand) => [demand, place(demand)]);
}

function finishedBy(queues: readonly Queue[], ms: number): number {
	let proofs = 0;
	for (const { fromMs, proofMs } of queues) proofs += Math.max(0, Math.floor((ms - fromMs) / proofMs));
	return proofs;
}

/** The first time by which the queues have made `proofs` proofs. It bisects, because `--add` allows huge numbers. */
function earliestEnd(queues: readonly Queue[], proofs: number): number {
	let early = Math.ceil(Math.min(...queues.map(({ fromMs, proofMs }) => fromMs + proofMs))) - 1;
	let late = Math.min(...queues.map(({ fromMs, proofMs }) => fromMs + proofs * proofMs));
	for (let i = 0; i < BISECTIONS && late - early > 1; i++) {
		const middle = Math.floor((early + late) / 2);
		if (finishedBy(queues, middle) >= proofs) late = middle;
		else early = middle;
	}
	return late;
}
