/**
 * Batches per-sector outcomes, so that a partition causes dozens of core events instead of thousands. A batch is
 * emitted when it is full, after a timeout or on `flush`.
 */
import type { SectorFault } from '../../../core/api.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { SectorNumber } from '../../../domain/ids.ts';
import type { Clock } from '../../../ports/clock.ts';

/** A batch goes to the core when it has this many sectors, or after `SECTOR_BATCH_MS`. */
export const SECTOR_BATCH = 64;
export const SECTOR_BATCH_MS = 100;

export interface SectorOutcomes {
	readonly ok: Bitfield;
	/** The latest failure of each sector, in ascending order. */
	readonly failed: readonly SectorFault[];
}

export class SectorBatch {
	readonly #clock: Clock;
	readonly #emit: (outcomes: SectorOutcomes) => void;
	#ok: SectorNumber[] = [];
	#failed = new Map<SectorNumber, string>();
	#cancelTimer: (() => void) | undefined;

	constructor(clock: Clock, emit: (outcomes: SectorOutcomes) => void) {
		this.#clock = clock;
		this.#emit = emit;
	}

	/** Omit `code` for a good sector. */
	add(sector: SectorNumber, code?: string): void {
		if (code === undefined) this.#ok.push(sector);
		else this.#failed.set(sector, code);
		if (this.#ok.length + this.#failed.size >= SECTOR_BATCH) this.flush();
		else this.#cancelTimer ??= this.#clock.after(SECTOR_BATCH_MS, () => this.flush());
	}

	flush(): void {
		this.#cancelTimer?.();
		this.#cancelTimer = undefined;
		if (this.#ok.length + this.#failed.size === 0) return;
		const failed = [...this.#failed].map(([sector, code]) => ({ sector, code })).sort((a, b) => a.sector - b.sector);
		const outcomes = { ok: Bitfield.of(this.#ok), failed };
		this.#ok = [];
		this.#failed = new Map();
		this.#emit(outcomes);
	}

	/** Discards the pending outcomes. */
	drop(): void {
		this.#ok = [];
		this.#failed = new Map();
		this.flush();
	}
}
