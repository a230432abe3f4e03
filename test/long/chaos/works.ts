/**
 * Maps work IDs to partitions. Events carry only the ID and nodes list only open partitions, so this polls throughout
 * the run.
 */
import { isPosterError } from '../../../src/domain/errors.ts';
import type { ClaimRow, ClaimsReport } from '../../../src/node/operations/control/api.ts';
import { pause } from './nemesis.ts';

/** Well below the 80 s for which a partition is listed. */
const POLL_MS = 15_000;

/** A node to poll. A stopped or paused node rejects. */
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

	/** One row per work ID seen so far. */
	get rows(): readonly ClaimRow[] {
		return [...this.#rows.values()];
	}

	/** Polls until the signal aborts. */
	async watch(over: AbortSignal): Promise<void> {
		while (!over.aborted) {
			await this.look();
			await pause(POLL_MS, over);
		}
	}

	/** Reads the claims of the first node that responds. */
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
