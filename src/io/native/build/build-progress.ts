/**
 * Estimates the progress of a build. Cargo reports only finished crates, and the worker's own few crates come last and
 * take about half of the time. So the estimate follows the clock, and finished dependencies correct it.
 */

export interface BuildProgress {
	/** Crates finished so far, and an upper bound of their number. */
	readonly done: number;
	readonly total: number;
	/** Estimated share of the time. It grows between crates too, and stays below 1. */
	readonly share: number;
	/** Estimated time left. Undefined until a few crates are finished. */
	readonly leftMs: number | undefined;
}

/** The fields of cargo's JSON messages that show progress. */
export interface CargoMessage {
	readonly reason: string;
	readonly package_id?: string;
	readonly fresh?: boolean;
}

/** Crates before their pace is trusted. */
const CRATES_TO_JUDGE_BY = 5;
/** A guess for the worker's own crates. They wait for each other, so more cores help little. */
const OWN_CRATES_MS = 90_000;

/** All times count from the start of the build. */
export class BuildEstimate {
	readonly #total: number;
	readonly #finished = new Set<string>();
	/** Dependencies that were not cached, and when the last of them was finished. */
	#compiled = 0;
	#compiledMs = 0;
	#share = 0;
	#reportedMs = 0;

	constructor(total: number) {
		this.#total = total;
	}

	/** Returns whether the message finishes another crate. */
	record({ reason, package_id: id, fresh }: CargoMessage, nowMs: number): boolean {
		if (reason !== 'compiler-artifact' || id === undefined || this.#finished.has(id)) return false;
		this.#finished.add(id);
		// Cargo calls a cached crate `fresh`. The ids of the worker's own crates start with `path+`.
		if (fresh === false && !id.startsWith('path+')) {
			this.#compiled++;
			this.#compiledMs = nowMs;
		}
		return true;
	}

	report(nowMs: number): BuildProgress {
		const done = this.#finished.size;
		const total = this.#total;
		const stepMs = nowMs - this.#reportedMs;
		this.#reportedMs = nowMs;
		// Cargo may still be downloading, or waiting for another build.
		if (done < CRATES_TO_JUDGE_BY) return { done, total, share: 0, leftMs: undefined };
		const perCrateMs = this.#compiledMs / Math.max(CRATES_TO_JUDGE_BY, this.#compiled);
		const expectedMs = perCrateMs * Math.max(0, total - done) + OWN_CRATES_MS;
		// The countdown starts at `expectedMs` when a dependency finishes. It slows down, so that it never ends before the
		// build: when the expected time has passed, it shows half of it.
		const leftMs = expectedMs ** 2 / (expectedMs + nowMs - this.#compiledMs);
		// This step covers its part of the remaining share. So the share never falls, even if the estimate rises.
		this.#share += ((1 - this.#share) * stepMs) / (stepMs + leftMs);
		return { done, total, share: this.#share, leftMs };
	}
}
