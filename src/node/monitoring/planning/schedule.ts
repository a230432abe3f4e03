/** Estimates when each deadline's proofs end, if the slots take deadlines in order of their close. */
import type { ActorId } from '../../../domain/ids.ts';
import type { Member } from '../inventory/members.ts';
import { ableMembers, failingSlots } from './able.ts';
import type { Situation } from './situation.ts';

/** Times are in milliseconds from now. */
export interface Demand {
	readonly miner: ActorId;
	readonly proofType: number;
	readonly proofs: number;
	readonly startMs: number;
	readonly closeMs: number;
}

export interface Slot {
	/** The p95 proof time. Null if the slot refuses the demand or fails. */
	proofMs(demand: Demand): number | 'untimed' | null;
}

export interface Finish {
	readonly slots: number;
	/** Slots that would take the demand, but have not timed a proof yet. */
	readonly untimedSlots: number;
	/** The time of one proof in the fastest slot, or 0. */
	readonly proofMs: number;
	/** Null without a slot. */
	readonly endMs: number | null;
}

interface Queue {
	readonly slot: Slot;
	readonly fromMs: number;
	readonly proofMs: number;
}

/** Enough to reach the precision of a double. */
const BISECTIONS = 64;

/** Slots that are limited to some miners come first, so that ties leave the general ones free. */
export function slotsOf(situation: Situation, present: readonly Member[]): readonly Slot[] {
	const provers = new Map(situation.miners.map((miner) => [miner, ableMembers(situation, present, 'prover', miner)]));
	const slots = present.flatMap((member) => {
		const { profile, record } = member;
		const unknown = Array.from({ length: record?.slots ?? 0 }, () => ({
			name: undefined,
			device: null,
			miners: null,
			proofTypes: null,
		}));
		return (profile?.slots ?? unknown).slice(0, member.slots).map(({ name, device, miners, proofTypes }) => {
			const served = situation.miners.filter(
				(miner) =>
					miners?.includes(miner) !== false &&
					provers.get(miner)?.includes(member) &&
					!failingSlots(situation, member, miner).some((failing) => failing === name),
			);
			return {
				isGeneral: miners === null && member.miners.length === 0,
				proofMs: ({ miner, proofType }: Demand): ReturnType<Slot['proofMs']> => {
					if (!served.includes(miner) || proofTypes?.includes(proofType) === false) return null;
					const timed = record?.estimates.filter((estimate) => estimate.proofType === proofType) ?? [];
					if (timed.length === 0) return 'untimed';
					const own = timed.find((estimate) => estimate.device === device);
					return Math.max(1, ...(own === undefined ? timed : [own]).map(({ p95Ms }) => p95Ms));
				},
			};
		});
	});
	return slots.sort((a, b) => Number(a.isGeneral) - Number(b.isGeneral));
}

/** Gives each proof to the slot that would finish it first. */
export function schedule<D extends Demand>(demands: readonly D[], slots: readonly Slot[]): readonly (D & Finish)[] {
	const freeAt = new Map<Slot, number>();
	const place = (demand: D): D & Finish => {
		const times = slots.map((slot) => ({ slot, proofMs: slot.proofMs(demand) }));
		const queues = times.flatMap(({ slot, proofMs }): Queue[] =>
			typeof proofMs === 'number' ? [{ slot, proofMs, fromMs: Math.max(demand.startMs, freeAt.get(slot) ?? 0) }] : [],
		);
		const placed = {
			...demand,
			slots: queues.length,
			untimedSlots: times.filter(({ proofMs }) => proofMs === 'untimed').length,
			proofMs: queues.length === 0 ? 0 : Math.min(...queues.map(({ proofMs }) => proofMs)),
		};
		if (demand.proofs === 0) return { ...placed, endMs: demand.startMs };
		if (queues.length === 0) return { ...placed, endMs: null };
		const endMs = earliestEnd(queues, demand.proofs);
		let last = demand.proofs - finishedBy(queues, endMs - 1);
		for (const queue of queues) {
			let count = finishedBy([queue], endMs - 1);
			if (finishedBy([queue], endMs) > count && last-- > 0) count++;
			// Provers abandon a partition at its close.
			if (count > 0) freeAt.set(queue.slot, Math.min(queue.fromMs + count * queue.proofMs, demand.closeMs));
		}
		return { ...placed, endMs };
	};
	return demands.toSorted((a, b) => a.closeMs - b.closeMs).map(place);
}

function finishedBy(queues: readonly Queue[], ms: number): number {
	return queues.reduce((sum, { fromMs, proofMs }) => sum + Math.max(0, Math.floor((ms - fromMs) / proofMs)), 0);
}

/** Bisects, because `--add` can ask for any number of proofs. */
function earliestEnd(queues: readonly Queue[], proofs: number): number {
	let early = 0;
	let late = Math.min(...queues.map(({ fromMs, proofMs }) => fromMs + proofs * proofMs));
	for (let i = 0; i < BISECTIONS && late - early > 1; i++) {
		const middle = Math.floor((early + late) / 2);
		if (finishedBy(queues, middle) >= proofs) late = middle;
		else early = middle;
	}
	return late;
}
