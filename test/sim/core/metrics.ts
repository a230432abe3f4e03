/** Measures claim latency, takeover latency and duplicate work. */
import type { Effect } from '../../../src/core/api.ts';
import { manifestOf } from '../../../src/core/deadlines/index.ts';
import { MASS_LOSS_LEAST } from '../../../src/core/membership/failure-detector.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { WorkId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import type { SimNode } from './node.ts';
import type { World } from './world.ts';

interface Attempt {
	readonly node: SimNode;
	readonly from: number;
	to: number | null;
}

/** Work whose holder died. */
interface Orphan {
	readonly at: number;
	readonly silent: boolean;
	/** A slot was free, the sectors were available, and the failure did not look like a split. */
	readonly free: boolean;
}

export class Metrics {
	/** Time from claimable to claimed, and from the challenge to claimable. */
	readonly claimMs: number[] = [];
	readonly claimableMs: number[] = [];
	readonly takeoverResetMs: number[] = [];
	readonly takeoverSilentMs: number[] = [];
	/** Takeovers delayed by busy slots, unreachable sectors or a suspected split. */
	readonly takeoverBusyMs: number[] = [];
	proofsStarted = 0;
	/** Proofs other than backups that started while another was running or finished. */
	duplicateStarts = 0;
	readonly #world: World;
	readonly #attempts = new Map<WorkId, Attempt[]>();
	/** Backups of slow leases that started while a partition was still unclaimed. */
	earlyBackups = 0;
	/** World time of the first claim and of the first proof of each item. */
	readonly claimedAt = new Map<WorkId, number>();
	readonly madeAt = new Map<WorkId, number>();
	/** The challenge time of each unclaimed partition. */
	readonly #unclaimed = new Map<WorkId, number>();
	/** Since when each machine could have claimed each partition. */
	readonly #mayClaim = new Map<SimNode, Map<WorkId, number>>();
	readonly #orphans = new Map<WorkId, Orphan>();
	readonly #deaths: number[] = [];

	constructor(world: World) {
		this.#world = world;
	}

	/** Adds the partitions of new challenges. */
	epoch(): void {
		const { chain, heap } = this.#world;
		for (const slot of chain.slots) {
			if (slot.challenge !== chain.epoch - 1) continue;
			for (const { id } of this.#world.itemsOf(slot)) if (!this.claimedAt.has(id)) this.#unclaimed.set(id, heap.now);
		}
	}

	/** Records the partitions that a machine with a free slot could claim. */
	stepped(node: SimNode): void {
		if (this.#unclaimed.size === 0 || node.state === null || node.config.slots.length === 0) return;
		if (!this.#world.isHonest(node)) return;
		const { state } = node;
		let mine = this.#mayClaim.get(node);
		if (state.jobs.size >= state.slots.names.length) {
			mine?.clear();
			return;
		}
		if (mine === undefined) {
			mine = new Map();
			this.#mayClaim.set(node, mine);
		}
		for (const id of this.#unclaimed.keys()) {
			if (mine.has(id) || state.claims.get(id)?.availableAt == null) continue;
			mine.set(id, this.#world.heap.now);
		}
	}

	effect(node: SimNode, effect: Effect): void {
		if (effect.type !== 'decision') return;
		const { name, work } = effect.decision;
		if (work === undefined || (name !== 'claim' && name !== 'takeover' && name !== 'hedge')) {
			if (name === 'result-stored' && work !== undefined) this.#orphans.delete(work);
			return;
		}
		const { now } = this.#world.heap;
		if (name === 'hedge' && effect.decision.reason === 'slow' && this.#someWaits()) this.earlyBackups++;
		this.#firstClaim(node, work, now);
		const orphan = this.#orphans.get(work);
		if (orphan === undefined) return;
		this.#orphans.delete(work);
		const list = !orphan.free ? this.takeoverBusyMs : orphan.silent ? this.takeoverSilentMs : this.takeoverResetMs;
		list.push(now - orphan.at);
	}

	/** True if a due partition has never been claimed. */
	#someWaits(): boolean {
		const { chain } = this.#world;
		const known = chain.slots.filter(({ challenge, close }) => challenge < chain.epoch - 1 && chain.epoch < close);
		return known.flatMap((slot) => this.#world.itemsOf(slot)).some(({ id }) => !this.claimedAt.has(id));
	}

	#firstClaim(node: SimNode, work: WorkId, now: number): void {
		const challengeAt = this.#unclaimed.get(work);
		if (!this.claimedAt.has(work)) this.claimedAt.set(work, now);
		if (challengeAt === undefined) return;
		this.#unclaimed.delete(work);
		let since: number | undefined;
		for (const times of this.#mayClaim.values()) {
			const at = times.get(work);
			if (at !== undefined && (since === undefined || at < since)) since = at;
			times.delete(work);
		}
		// The job was queued, so no slot was free.
		const { state } = node;
		if (since === undefined && state !== null && state.jobs.size > state.slots.names.length) return;
		this.claimMs.push(now - (since ?? now));
		this.claimableMs.push((since ?? now) - challengeAt);
	}

	dies(node: SimNode, silent: boolean): void {
		const { heap, nodes } = this.#world;
		this.#deaths.push(heap.now);
		this.#mayClaim.delete(node);
		const { state } = node;
		if (state === null || !this.#world.isHonest(node)) return;
		const orphans = [...state.jobs.values()].filter(
			({ work, backup }) => !backup && !nodes.some((other) => other !== node && other.state?.jobs.has(work) === true),
		);
		const able = nodes.filter((other) => other !== node && other.isAwake && this.#world.isHonest(other));
		const free = able.reduce(
			(sum, { state }) => sum + Math.max(0, (state?.slots.names.length ?? 0) - (state?.jobs.size ?? 0)),
			0,
		);
		const recent = this.#deaths.filter((at) => heap.now - at < limits.leaseMs + limits.probeMs).length;
		const hasSlot = free >= orphans.length + this.#unclaimed.size && recent < MASS_LOSS_LEAST;
		for (const { work } of orphans) {
			const item = state.partitions.get(work);
			const sectors = (item === undefined ? null : manifestOf(state, item)) ?? Bitfield.empty;
			const isHad = able.some((other) => this.#world.lacking(other, sectors, node).size === 0);
			this.#orphans.set(work, { at: heap.now, silent, free: hasSlot && isHad });
		}
	}

	proofStarted(node: SimNode, { id }: WorkItem): void {
		const attempts = this.#attempts.get(id) ?? [];
		this.#attempts.set(id, attempts);
		this.proofsStarted++;
		const isBackup = node.state?.jobs.get(id)?.backup === true;
		const running = attempts.some(({ to }) => to === null);
		if (!isBackup && (running || this.madeAt.has(id))) this.duplicateStarts++;
		attempts.push({ node, from: this.#world.heap.now, to: null });
	}

	proofEnded(node: SimNode, work: WorkId): void {
		const attempt = this.#attempts.get(work)?.findLast((other) => other.node === node && other.to === null);
		if (attempt !== undefined) attempt.to = this.#world.heap.now;
	}

	proofMade({ id }: WorkItem): void {
		if (!this.madeAt.has(id)) this.madeAt.set(id, this.#world.heap.now);
	}

	/** Total GPU time, and the part spent on partitions that another proof already covered. */
	gpuMs(): { readonly total: number; readonly duplicate: number } {
		let total = 0;
		let useful = 0;
		for (const [id, attempts] of this.#attempts) {
			const made = this.madeAt.get(id) ?? Number.MAX_SAFE_INTEGER;
			let covered = 0;
			for (const { from, to } of attempts) {
				const end = to ?? this.#world.heap.now;
				total += end - from;
				// In start order, count the time that no earlier proof covers, until the first one finishes.
				useful += Math.max(0, Math.min(end, made) - Math.max(from, covered));
				covered = Math.max(covered, end);
			}
		}
		return { total, duplicate: total - useful };
	}
}
