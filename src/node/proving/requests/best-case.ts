/**
 * Predicts when the mesh will have made a list of proofs, if everything goes as well as it still can. hand-back.ts
 * compares that with the close. Unlike the forecast for the operator, it plans no reserve for bad luck:
 *
 * - A slot needs its median time, and a running proof only the rest of it.
 * - A running proof that has fallen behind goes on at its measured pace (proof-pace.ts). The slot's later proofs get that
 *   pace only once it has lasted for the retry time, because a burst of other work may end.
 * - A slot that has left within the retry time returns now. Its proof has gone on, because only a link may have failed.
 *
 * Example: a slot usually needs 10 minutes. It has done half of the first of three proofs, so they end after 25 minutes.
 * If it has just slowed to half its speed, they end after 30. If it is still that slow four minutes later, the two that
 * wait count with 20 minutes each.
 */
import { type CoreReader, fitProofs, type NeededProof } from '../../../core/reader.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { NodeId, WorkId } from '../../../domain/ids.ts';
import type { WorkItem } from '../../../domain/work.ts';
import { type Curve, type PaceTimes, ProofPace } from './proof-pace.ts';
import type { RequestSlots, WindowSlot } from './request-slots.ts';

interface RunningProof {
	readonly holder: NodeId;
	readonly work: WorkId;
	readonly pace: ProofPace;
	/** When its prover was last up. */
	readonly seenAt: number;
	/** The slot that seems to make it: the key of its curve, and its median time. */
	slot?: { readonly key: string; readonly usualMs: number };
}

/** The curves that are kept, one for each slot and proof type. */
const MAX_CURVES = 1_024;

export class BestCase {
	readonly #core: Pick<CoreReader, 'members'>;
	readonly #advertised: Pick<RequestSlots, 'windowSlotsOf'>;
	/** By prover and name, with the time at which each last worked. */
	readonly #slots = new Map<string, WindowSlot & { readonly holder: NodeId; readonly seenAt: number }>();
	/** By lease. */
	#running = new Map<string, RunningProof>();
	/** The progress of each slot's last proof that took the usual time. */
	readonly #curves = new Map<string, Curve>();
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
				// A prover that was absent may have begun again under the same lease, so its measurement starts again.
				const known = this.#running.get(key)?.seenAt === this.#updatedAt ? this.#running.get(key) : undefined;
				const pace = known?.pace ?? new ProofPace(lease, now);
				pace.observe(lease.permille, now, intervalMs);
				running.set(key, { ...known, holder: prover.id, work: lease.work, pace, seenAt: now });
			}
			// A withdrawn slot counts while it proves, because it may only be slow.
			const slots = this.#advertised
				.windowSlotsOf(prover)
				.toSorted((a, b) => Number(a.isWithdrawn) - Number(b.isWithdrawn));
			for (const slot of slots.filter(({ isWithdrawn }, index) => !isWithdrawn || index < leases.length))
				this.#slots.set(`${prover.id}/${slot.name}`, { ...slot, holder: prover.id, seenAt: now });
		}
		for (const [key, { seenAt }] of this.#slots) if (now - seenAt >= retryMs) this.#slots.delete(key);
		for (const [key, { pace, slot, seenAt }] of this.#running) {
			const curve = running.has(key) ? undefined : slot && pace.curveIfUsual(slot.usualMs, seenAt);
			if (slot && curve) setBounded(this.#curves, slot.key, curve, MAX_CURVES);
		}
		this.#running = running;
		this.#updatedAt = now;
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
	#busySlots(proofs: readonly NeededProof[], times: PaceTimes, now: number): readonly BusySlot[] {
		const idle = new Set(this.#slots.values());
		const busy: BusySlot[] = [];
		for (const running of this.#running.values()) {
			const proof = proofs.find(({ items }) => items.some(({ id }) => id === running.work));
			if (proof === undefined) continue;
			const [item] = proof.items;
			// A lease does not name its slot, so take the one whose usual time is nearest to the pace.
			const distance = (slot: WindowSlot): number => Math.abs((slot.proofMs(item) ?? 0) - running.pace.meanMs);
			const candidates = [...idle].filter((slot) => slot.holder === running.holder && slot.proofMs(item) !== null);
			const [slot] = candidates.sort((a, b) => distance(a) - distance(b));
			if (slot === undefined) continue;
			idle.delete(slot);

			running.slot = { key: `${slot.holder}/${slot.name}/${item.proofType}`, usualMs: slot.proofMs(item) ?? 0 };
			const curve = this.#curves.get(running.slot.key);
			const { busyMs, lastingMs } = running.pace.predict(slot.proofMs(item) ?? undefined, curve, times, now);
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
