/** Measures when each partition is claimed and proven, and how much work is done twice. */
import type { Effect } from '../../../src/core/api.ts';
import type { WorkId } from '../../../src/domain/ids.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import type { SimNode } from './node.ts';
import type { World } from './world.ts';

interface Attempt {
	readonly node: SimNode;
	readonly from: number;
	to: number | null;
}

export class Metrics {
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

	constructor(world: World) {
		this.#world = world;
	}

	effect(effect: Effect): void {
		if (effect.type !== 'decision') return;
		const { name, work, reason } = effect.decision;
		if (work === undefined || (name !== 'claim' && name !== 'takeover' && name !== 'hedge')) return;
		if (name === 'hedge' && reason === 'slow' && this.#someWaits()) this.earlyBackups++;
		if (!this.claimedAt.has(work)) this.claimedAt.set(work, this.#world.heap.now);
	}

	/** True if a due partition has never been claimed. */
	#someWaits(): boolean {
		const { chain } = this.#world;
		const known = chain.slots.filter(({ challenge, close }) => challenge < chain.epoch - 1 && chain.epoch < close);
		return known.flatMap((slot) => this.#world.itemsOf(slot)).some(({ id }) => !this.claimedAt.has(id));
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
