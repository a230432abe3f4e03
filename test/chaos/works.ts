/**
 * Which work item is which partition: what nodes tell of their decisions names works alone, and they show what is open, so
 * they are asked all through the run.
 */
import { isPosterError } from '../../src/domain/errors.ts';
import type { ClaimRow, ClaimsReport } from '../../src/node/control/api.ts';
import { pause } from './nemesis.ts';

/** A partition is shown for its 80 epochs of a second. */
const LOOK_MS = 15_000;

/** A node that may be asked; one that is down or stands still rejects. */
export interface Witness {
	readonly running: boolean;
	claims(): Promise<ClaimsReport>;
}

export class Works {
	readonly #witnesses: () => readonly Witness[];
	readonly #rows = new Map<string, ClaimRow>();

	constructor(witnesses: () => readonly Witness[]) {
		this.#witnesses = witnesses;
	}

	/** One of each work that was ever shown. */
	get rows(): readonly ClaimRow[] {
		return [...this.#rows.values()];
	}

	/** Asks until the signal. */
	async watch(over: AbortSignal): Promise<void> {
		while (!over.aborted) {
			await this.look();
			await pause(LOOK_MS, over);
		}
	}

	/** Asks the first node that answers. */
	async look(): Promise<void> {
		for (const witness of this.#witnesses()) {
			if (!witness.running) continue;
			try {
				for (const row of (await witness.claims()).claims) this.#rows.set(row.work, row);
				return;
			} catch (error) {
				if (!isPosterError(error)) throw error;
			}
		}
	}
}
