/**
 * The one computation of whether proofs fit into slots. The core's rules, the hand-back and the operator's forecast each
 * describe the slots and the work as they know them, and get the times from here.
 *
 * Each proof goes to the slot that would finish it first. A slot makes one proof at a time. Reserve slots are used only
 * if the ordinary ones cannot finish before the safety margin. All times are in milliseconds from now.
 *
 * Example: slot A needs 4 minutes per proof, and slot B needs 10. Of 4 proofs, A finishes three after 4, 8 and 12
 * minutes, and B one after 10. The demand ends after 12 minutes, and B is free for the next after 10.
 *
 * `fitProofs` takes one demand after the other. `place` chooses between the ordinary and the reserve slots, and
 * `occupy` books them. It does not assign proofs one by one: it finds the time by which the slots have made enough of
 * them.
 */

import { limits } from '../../domain/limits.ts';

/** Proofs that can start at the same time, and have the same close. */
export interface Demand {
	readonly proofs: number;
	readonly startMs: number;
	/** Provers abandon the proofs at this time. */
	readonly closeMs: number;
	/** Demands of one kind take the same time in each slot, so the slots are asked only about the first. */
	readonly kind?: number | string;
}

/** Null if the slot refuses the demand. An untimed slot gets no work. */
type ProofTime = number | 'untimed' | null;

export interface Slot<D extends Demand = Demand> {
	/** The number of equal slots that this entry stands for. @default 1 */
	readonly count?: number;
	readonly isReserve?: boolean;
	/** The slot is busy or absent for this long. */
	readonly busyMs?: number;
	proofMs(demand: D): ProofTime;
}

export interface Fit {
	/** The slots that may share the demand. */
	readonly slots: number;
	/** Slots that would take the demand, but have not timed a proof yet. */
	readonly untimedSlots: number;
	/** The time of one proof in the fastest slot, or 0. */
	readonly proofMs: number;
	/** The proofs that the ordinary slots cannot finish before the safety margin. */
	readonly lateProofs: number;
	/** The proofs that go to reserve slots. */
	readonly reserveProofs: number;
	/** When the last proof ends. Null without a slot. */
	readonly endMs: number | null;
}

/** Equal slots that become free at the same time. */
interface Group {
	/** Their entry in the list of slots. */
	readonly index: number;
	readonly isReserve: boolean;
	count: number;
	freeAtMs: number;
}

/** A group as one demand sees it: from `fromMs` on, each of its slots finishes a proof every `proofMs`. */
interface Queue {
	readonly group: Group;
	readonly fromMs: number;
	readonly proofMs: number;
}

/** Enough to reach the precision of a double. */
const BISECTIONS = 64;

/** Pass the demands in the order in which they are proven. Each one occupies its slots when the iterator reaches it. */
export function* fitProofs<D extends Demand>(
	demands: readonly D[],
	slots: readonly Slot<D>[],
	epochMs: number,
): Generator<readonly [D, Fit], void> {
	const groups = slots
		.map(({ count = 1, isReserve = false, busyMs = 0 }, index) => ({ index, isReserve, count, freeAtMs: busyMs }))
		.filter(({ count }) => count > 0);
	const timesByKind = new Map<Demand['kind'], readonly ProofTime[]>();
	for (const demand of demands) {
		const times = timesByKind.get(demand.kind) ?? slots.map((slot) => slot.proofMs(demand));
		if (demand.kind !== undefined) timesByKind.set(demand.kind, times);
		yield [demand, place(groups, demand, times, epochMs)];
	}
}

function place(groups: Group[], demand: Demand, times: readonly ProofTime[], epochMs: number): Fit {
	const { proofs, startMs, closeMs } = demand;
	const ordinary: Queue[] = [];
	const reserves: Queue[] = [];
	let untimedSlots = 0;
	for (const group of groups) {
		const time = times[group.index];
		if (time === 'untimed') untimedSlots += group.count;
		if (typeof time !== 'number') continue;
		const readyMs = startMs + (group.isReserve ? limits.reserveWaitEpochs * epochMs : 0);
		const fromMs = Math.ceil(Math.max(readyMs, group.freeAtMs));
		(group.isReserve ? reserves : ordinary).push({ group, fromMs, proofMs: Math.max(1, Math.ceil(time)) });
	}
	const marginStartMs = closeMs - limits.marginEpochs * epochMs;
	const lateProofs = Math.max(0, proofs - finishedBy(ordinary, marginStartMs));
	const usable = lateProofs === 0 ? ordinary : [...ordinary, ...reserves];
	const slots = usable.reduce((sum, { group }) => sum + group.count, 0);
	const proofMs = slots === 0 ? 0 : Math.min(...usable.map((queue) => queue.proofMs));
	const fit = (endMs: number | null, reserveProofs = 0): Fit => ({
		slots,
		untimedSlots,
		proofMs,
		lateProofs,
		reserveProofs,
		endMs,
	});
	if (proofs === 0) return fit(startMs);
	if (slots === 0) return fit(null);

	// If the reserve slots can make the late proofs in time, they get only those. Otherwise all usable slots share the work.
	if (lateProofs > 0 && lateProofs < proofs && finishedBy(reserves, marginStartMs) >= lateProofs) {
		const ordinaryEndMs = occupy(groups, ordinary, proofs - lateProofs, closeMs).endMs;
		const reserveEndMs = occupy(groups, reserves, lateProofs, closeMs).endMs;
		return fit(Math.max(ordinaryEndMs, reserveEndMs), lateProofs);
	}
	const { endMs, reserveProofs } = occupy(groups, usable, proofs, closeMs);
	return fit(endMs, reserveProofs);
}

/** Gives the proofs to the queues, and notes in `groups` when each slot is free again. */
function occupy(
	groups: Group[],
	queues: readonly Queue[],
	proofs: number,
	closeMs: number,
): { readonly endMs: number; readonly reserveProofs: number } {
	const endMs = earliestEnd(queues, proofs);
	// Several slots may be able to finish a proof exactly at `endMs`. Only as many as are needed get one.
	let finalProofs = proofs - finishedBy(queues, endMs - 1);
	let reserveProofs = 0;
	for (const queue of queues) {
		const { group, fromMs, proofMs } = queue;
		const rounds = roundsBy(queue, endMs - 1);
		const finalSlots = roundsBy(queue, endMs) > rounds ? Math.min(group.count, finalProofs) : 0;
		finalProofs -= finalSlots;
		if (group.isReserve) reserveProofs += group.count * rounds + finalSlots;

		const freeAfter = (ms: number): number => Math.max(group.freeAtMs, Math.min(ms, closeMs));
		if (rounds > 0) group.freeAtMs = freeAfter(fromMs + rounds * proofMs);
		if (finalSlots === group.count) {
			group.freeAtMs = freeAfter(endMs);
		} else if (finalSlots > 0) {
			// Only some of the group's slots make a last proof. They become free later, and so form a new group.
			groups.push({ ...group, count: finalSlots, freeAtMs: freeAfter(endMs) });
			group.count -= finalSlots;
		}
	}
	return { endMs, reserveProofs };
}

/** How many proofs each of the queue's slots has finished by `ms`. */
function roundsBy({ fromMs, proofMs }: Queue, ms: number): number {
	return Math.max(0, Math.floor((ms - fromMs) / proofMs));
}

function finishedBy(queues: readonly Queue[], ms: number): number {
	let proofs = 0;
	for (const queue of queues) proofs += queue.group.count * roundsBy(queue, ms);
	return proofs;
}

/** The first time by which the queues have made `proofs` proofs. It bisects, because a plan may ask about millions. */
function earliestEnd(queues: readonly Queue[], proofs: number): number {
	let early = Math.min(...queues.map(({ fromMs, proofMs }) => fromMs + proofMs)) - 1;
	let late = Math.min(
		...queues.map(({ group, fromMs, proofMs }) => fromMs + Math.ceil(proofs / group.count) * proofMs),
	);
	for (let i = 0; i < BISECTIONS && late - early > 1; i++) {
		const middle = Math.floor((early + late) / 2);
		if (finishedBy(queues, middle) >= proofs) late = middle;
		else early = middle;
	}
	return late;
}
