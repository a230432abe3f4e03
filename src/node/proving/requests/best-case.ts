/**
 * Predicts when the mesh will have made a list of proofs, if everything goes as well as it still can. hand-back.ts
 * compares that with the close. Unlike the forecast for the operator, it plans no reserve for bad luck:
 *
 * - A slot needs its median time, and a running proof only the rest of it.
 * - A running proof that has become slower goes on at its measured pace. The slot's later proofs get that pace only once
 *   it has lasted for the retry time, because a burst of other work may end.
 * - A slot that has left within the retry time returns now. Its proof has gone on, because only a link may have failed.
 *
 * Example: a slot usually needs 10 minutes. It has done half of the first of three proofs, so they end after 25 minutes.
 * If it has just slowed to half its speed, they end after 30. If it is still that slow four minutes later, the two that
 * wait count with 20 minutes each.
 */
import type { Lease } from '../../../codec/mesh/lease.ts';
import { type CoreReader, fitProofs, type MemberView, type NeededProof } from '../../../core/reader.ts';
import type { NodeId, WorkId } from '../../../domain/ids.ts';
import type { WorkItem } from '../../../domain/work.ts';
import type { RequestSlots, WindowSlot } from './request-slots.ts';

export interface PaceTimes {
	/** A slot that has left counts for this long, and a pace applies to later proofs after this long. */
	readonly retryMs: number;
	/** The shortest interval over which a pace is measured. */
	readonly intervalMs: number;
}

/** A pause spoils one measurement. So a pace counts only once the next measurement has had the time to correct it. */
const CONFIRMING_INTERVALS = 1.3;
/** The measurements that are kept for one proof. They cover the retry time. */
const MAX_PACES = 8;

interface RunningProof {
	readonly holder: NodeId;
	readonly work: WorkId;
	permille: number;
	/** When it reached `permille`. */
	advancedAt: number;
	/** When its prover was last up. */
	seenAt: number;
	/** The start of the interval that is being measured. */
	mark: { readonly at: number; readonly permille: number };
	/** The time of a whole proof at the pace of each interval, with the end of that interval. */
	paces: readonly { readonly at: number; readonly ms: number }[];
}

export class BestCase {
	readonly #core: Pick<CoreReader, 'members'>;
	readonly #advertised: Pick<RequestSlots, 'windowSlotsOf'>;
	/** By prover and name, with the time at which each last worked. */
	readonly #slots = new Map<string, WindowSlot & { readonly holder: NodeId; readonly seenAt: number }>();
	/** By lease. */
	#running = new Map<string, RunningProof>();
	#updatedAt = -Infinity;

	constructor(core: Pick<CoreReader, 'members'>, advertised: Pick<RequestSlots, 'windowSlotsOf'>) {
		this.#core = core;
		this.#advertised = advertised;
	}

	/** Call this periodically, also between deadlines, so that it notices a slot that leaves just before one. */
	update({ retryMs, intervalMs }: PaceTimes, now: number): void {
		const provers = this.#core.members('prover').filter(({ isUp }) => isUp);
		const isAway = ({ holder, seenAt }: RunningProof): boolean =>
			now - seenAt < retryMs && !provers.some(({ id }) => id === holder);
		const running = new Map(this.#running.entries().filter(([, proof]) => isAway(proof)));
		for (const prover of provers) {
			const leases = prover.record?.leases.filter(({ phase }) => phase === 'prove') ?? [];
			for (const lease of leases) {
				const key = `${prover.id}/${lease.work}/${lease.term}`;
				running.set(key, this.#follow(key, prover, lease, intervalMs, now));
			}
			// A withdrawn slot counts while it proves, because it may only be slow.
			const slots = this.#advertised
				.windowSlotsOf(prover)
				.toSorted((a, b) => Number(a.isWithdrawn) - Number(b.isWithdrawn));
			for (const slot of slots.filter(({ isWithdrawn }, index) => !isWithdrawn || index < leases.length))
				this.#slots.set(`${prover.id}/${slot.name}`, { ...slot, holder: prover.id, seenAt: now });
		}
		for (const [key, { seenAt }] of this.#slots) if (now - seenAt >= retryMs) this.#slots.delete(key);
		this.#running = running;
		this.#updatedAt = now;
	}

	#follow(
		key: string,
		{ id }: MemberView,
		{ work, permille, workSeconds }: Lease,
		intervalMs: number,
		now: number,
	): RunningProof {
		const proof = this.#running.get(key);
		// An absence of the prover says nothing about its pace, so the measurement starts again after one.
		if (proof?.seenAt !== this.#updatedAt) {
			const advancedAt = permille === 0 ? now - 1_000 * workSeconds : now;
			return { holder: id, work, permille, advancedAt, seenAt: now, mark: { at: now, permille }, paces: [] };
		}
		proof.seenAt = now;
		if (permille <= proof.permille) return proof;
		proof.permille = permille;
		proof.advancedAt = now;
		if (now - proof.mark.at >= intervalMs) {
			const ms = ((now - proof.mark.at) * 1_000) / (permille - proof.mark.permille);
			proof.paces = [...proof.paces, { at: now, ms }].slice(-MAX_PACES);
			proof.mark = { at: now, permille };
		}
		return proof;
	}

	/**
	 * The time until the last requested proof ends. It leaves out a proof that no slot accepts. The last proof cannot start
	 * until all sectors are read, which takes `readMs` from now.
	 */
	endMs(proofs: readonly NeededProof[], closeMs: number, times: PaceTimes, now: number, readMs = 0): number {
		const slots = this.#busySlots(proofs, times, now);
		const open = proofs.filter(({ isLater }) => !isLater).map((proof) => ({ proof, startMs: 0 }));
		const startMs = lastEndMs(open, slots, closeMs);
		const later = proofs.filter(({ isLater }) => isLater).map((proof) => ({ proof, startMs }));
		const queue = [...open, ...later];
		const last = queue.findLast(({ proof }) => proof.isRequested);
		if (last !== undefined) last.startMs = Math.max(last.startMs, readMs);
		return lastEndMs(queue, slots, closeMs);
	}

	/** The slots, each with the needed proof that it is making. */
	#busySlots(proofs: readonly NeededProof[], { retryMs, intervalMs }: PaceTimes, now: number): readonly BusySlot[] {
		const idle = new Set(this.#slots.values());
		const busy: BusySlot[] = [];
		for (const running of this.#running.values()) {
			const proof = proofs.find(({ items }) => items.some(({ id }) => id === running.work));
			if (proof === undefined) continue;
			const [item] = proof.items;
			// A lease does not name its slot, so take the one whose usual time is nearest to the pace.
			const distance = (slot: WindowSlot): number =>
				Math.abs((slot.proofMs(item) ?? 0) - (running.paces.at(-1)?.ms ?? 0));
			const candidates = [...idle].filter((slot) => slot.holder === running.holder && slot.proofMs(item) !== null);
			const [slot] = candidates.sort((a, b) => distance(a) - distance(b));
			if (slot === undefined) continue;
			idle.delete(slot);

			const wholeMs = bestPaceSince(running, now - CONFIRMING_INTERVALS * intervalMs) ?? slot.proofMs(item) ?? 0;
			const busyMs = Math.max(0, wholeMs * (1 - running.permille / 1_000) - (now - running.advancedAt));
			const lastingMs = bestPaceSince(running, now - retryMs);
			const proofMs = (later: WorkItem): ReturnType<WindowSlot['proofMs']> => {
				const usualMs = slot.proofMs(later);
				return usualMs !== null && later.proofType === item.proofType ? (lastingMs ?? usualMs) : usualMs;
			};
			busy.push({ proof, busyMs, proofMs });
		}
		return [...busy, ...idle.values().map(({ proofMs }) => ({ busyMs: 0, proofMs }))];
	}
}

interface BusySlot extends Pick<WindowSlot, 'proofMs'> {
	readonly proof?: NeededProof;
	readonly busyMs: number;
}

function lastEndMs(
	queue: readonly { proof: NeededProof; startMs: number }[],
	slots: readonly BusySlot[],
	closeMs: number,
): number {
	const demands = queue.map(({ proof, startMs }) => {
		const runningEndMs = Math.min(...slots.filter((slot) => slot.proof === proof).map(({ busyMs }) => busyMs));
		// Another slot may overtake a running proof that is late.
		return { ...proof, runningEndMs, proofs: runningEndMs <= closeMs ? 0 : 1, startMs, closeMs: runningEndMs };
	});
	const supply = slots.map((slot) => ({
		busyMs: slot.busyMs,
		proofMs: ({ items: [item] }: NeededProof) => bestProofMs(slot, slots, item),
	}));
	const ends = [...fitProofs<(typeof demands)[number]>(demands, supply, 0)].map(([demand, fit]) => {
		if (!demand.isRequested) return 0;
		return demand.proofs === 0 ? demand.runningEndMs : Math.min(demand.runningEndMs, fit.endMs ?? Infinity);
	});
	return Math.max(0, ...ends.filter(Number.isFinite));
}

/** An untimed slot may be as fast as any other. */
function bestProofMs(slot: BusySlot, all: readonly BusySlot[], item: WorkItem): number | null {
	const ownMs = slot.proofMs(item);
	if (ownMs !== undefined) return ownMs;
	const times = all.flatMap((other) => other.proofMs(item) ?? []);
	return times.length === 0 ? null : Math.min(...times);
}

/** The shortest time of a whole proof that was measured from `since` on. Undefined if none was known by then. */
function bestPaceSince({ paces }: RunningProof, since: number): number | undefined {
	const first = paces.findLastIndex(({ at }) => at <= since);
	return first < 0 ? undefined : Math.min(...paces.slice(first).map(({ ms }) => ms));
}
