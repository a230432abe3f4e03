/** A machine's sector storage, which can be slow, corrupt or unavailable. */
import type { EffectOf, SectorFault } from '../../../src/core/api.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { SectorNumber, WorkId } from '../../../src/domain/ids.ts';
import type { Random } from '../common/random.ts';
import type { SimNode } from './node.ts';

/** Stream latency for healthy and slow disks. */
const STREAM_MS = [50, 600] as const;
const SLOW_MS = [5_000, 20_000] as const;
const OPEN_MS = [20, 200] as const;

/** What a stream delivered, or null if it broke. */
export type Served = { readonly ok: Bitfield; readonly failed: readonly SectorFault[] } | null;

export class SimStorage {
	readonly held: Bitfield;
	readonly #node: SimNode;
	readonly #random: Random;
	/** Does not prefetch, and so never objects. */
	lazy = false;
	/** The prefetch list. */
	readonly #wanted = new Map<WorkId, Bitfield>();
	/** Active faults. */
	slow = 0;
	refusing = 0;
	lying = 0;
	offline = 0;
	/** Its mount hangs, so it answers that it cannot tell. */
	hanging = 0;
	/** It has called a healthy sector missing. */
	hasRefused = false;
	/** Queueing delay before a stream's first sector. */
	lineMs = 0;
	/** Why these sectors cannot be read, if not because they are missing. */
	readonly codes = new Map<number, string>();

	constructor(node: SimNode, held: Bitfield, random: Random) {
		this.#node = node;
		this.held = held;
		this.#random = random;
	}

	/** How long a stream takes. */
	streamMs(): number {
		return this.#random.between(...STREAM_MS) + this.lineMs + (this.slow > 0 ? this.#random.between(...SLOW_MS) : 0);
	}

	/** Returns the stream as the receiver's checker would report it. */
	serve(sectors: Bitfield): Served {
		if (this.offline > 0) return null;
		this.hasRefused ||= this.refusing > 0;
		if (this.refusing > 0) return { ok: Bitfield.empty, failed: faults(sectors, 'missing') };
		const ok = sectors.intersect(this.held).subtract(this.#node.world.lost);
		if (this.hanging > 0) {
			const failed = [...faults(ok, 'unavailable'), ...faults(sectors.subtract(ok), 'missing')];
			return { ok: Bitfield.empty, failed };
		}
		if (this.lying > 0) return { ok: Bitfield.empty, failed: faults(ok, 'merkle') };
		return { ok, failed: faults(sectors.subtract(ok), 'missing') };
	}

	/** Reads newly listed sectors, and retries failed ones every epoch. */
	openAhead({ works }: EffectOf<'prefetch'>): void {
		if (this.lazy) return;
		const before = new Map(this.#wanted);
		this.#wanted.clear();
		for (const { work, sectors } of works) {
			const fresh = sectors.subtract(before.get(work.id) ?? Bitfield.empty);
			this.#wanted.set(work.id, sectors);
			if (fresh.size > 0) this.#node.later(this.#random.between(...OPEN_MS), () => this.#open(work.id, fresh));
		}
	}

	#open(work: WorkId, asked: Bitfield): void {
		const sectors = asked.intersect(this.#wanted.get(work) ?? Bitfield.empty);
		if (sectors.size === 0) return;
		const isSick = this.refusing + this.offline + this.hanging > 0;
		const readable = isSick ? Bitfield.empty : sectors.intersect(this.held);
		const ok = readable.subtract(this.#node.world.lost);
		const bad = sectors.subtract(ok);
		if (bad.size > 0) this.#node.later(this.#node.world.plan.epochMs, () => this.#open(work, bad));
		this.hasRefused ||= this.refusing > 0;
		if (this.hanging > 0) return;
		// For requests, offline storage stands for an empty mount, which refuses nothing.
		if (this.offline > 0 && this.#node.state?.partitions.get(work)?.item.kind === 'request') return;
		const failed = faults(bad, 'missing').map(({ sector, code }) => ({ sector, code: this.codes.get(sector) ?? code }));
		this.#node.give({ type: 'opened', work, ok, failed });
	}

	/** Prefetched proofs are lost with the process. */
	stop(): void {
		this.#wanted.clear();
	}
}

function faults(sectors: Bitfield, code: string): readonly SectorFault[] {
	return [...sectors].map((sector) => ({ sector: sector as SectorNumber, code }));
}
