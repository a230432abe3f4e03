/**
 * An immutable set of non-negative integers, stored as runs like Filecoin's bitfields.
 *
 * Example: the set {1, 2, 3, 7} has two runs, and its `bounds` are [1, 4, 7, 8]. An index into `bounds` is even at the
 * start of a run, so the loops below step by two.
 */
import { assert } from './errors.ts';

/** `start` inclusive, `end` exclusive. */
export interface Run {
	readonly start: number;
	readonly end: number;
}

export class Bitfield {
	/**
	 * The start and end of each run, strictly ascending. Scattered sectors form millions of runs, and one object per run
	 * would cause long garbage collection pauses.
	 */
	readonly bounds: readonly number[];
	readonly size: number;

	private constructor(bounds: readonly number[]) {
		let size = 0;
		for (let i = 0; i < bounds.length; i += 2) size += (bounds[i + 1] as number) - (bounds[i] as number);
		this.bounds = bounds;
		this.size = size;
	}

	// TypeScript 7.0 miscompiles this initializer if a #private method names the class, so those methods use `private`.
	static readonly empty: Bitfield = new Bitfield([]);
	/** Lists a set that can only be intersected, such as a member's holdings. Never iterate over it. */
	static readonly all: Bitfield = new Bitfield([0, Number.MAX_SAFE_INTEGER]);

	/** Accepts numbers in any order, with duplicates. */
	static of(numbers: Iterable<number>): Bitfield {
		const bounds: number[] = [];
		for (const value of Float64Array.from(numbers).sort()) appendRun(bounds, value, value + 1);
		return Bitfield.wrap(bounds);
	}

	/** Accepts runs ordered by start. Merges overlapping and adjacent runs and drops empty ones. */
	static ofRuns(runs: Iterable<Run>): Bitfield {
		const bounds: number[] = [];
		for (const { start, end } of runs) appendRun(bounds, start, end);
		return Bitfield.wrap(bounds);
	}

	/** Like `ofRuns`, for a flat list of starts and ends. */
	static ofBounds(flat: ArrayLike<number>): Bitfield {
		const bounds: number[] = [];
		for (let i = 0; i < flat.length; i += 2) appendRun(bounds, flat[i] as number, flat[i + 1] as number);
		return Bitfield.wrap(bounds);
	}

	/** The union of sets that cover disjoint, ascending ranges. Copies their runs in bulk. */
	static concat(parts: Iterable<Bitfield>): Bitfield {
		const pieces: (readonly number[])[] = [];
		let end = -1;
		for (const { bounds } of parts) {
			if (bounds.length === 0) continue;
			assert((bounds[0] as number) >= end, 'parts are ordered');
			// If this part begins where the last one ended, dropping that bound from both joins their runs.
			if (bounds[0] === end) pieces.push((pieces.pop() ?? []).slice(0, -1), bounds.slice(1));
			else pieces.push(bounds);
			end = bounds.at(-1) as number;
		}
		return new Bitfield(Bitfield.empty.bounds.concat(...pieces));
	}

	/** The copy drops the spare capacity of an array that grew by `push`. */
	private static wrap(bounds: readonly number[]): Bitfield {
		return bounds.length === 0 ? Bitfield.empty : new Bitfield(bounds.slice());
	}

	get runCount(): number {
		return this.bounds.length / 2;
	}

	/** Allocates on every call. Use `bounds` for large sets. */
	get runs(): readonly Run[] {
		const runs: Run[] = [];
		for (let i = 0; i < this.bounds.length; i += 2) runs.push({ start: this.#bound(i), end: this.#bound(i + 1) });
		return runs;
	}

	has(value: number): boolean {
		return this.#bound(this.#findRun(value)) <= value;
	}

	*[Symbol.iterator](): Generator<number> {
		for (let i = 0; i < this.bounds.length; i += 2) {
			for (let value = this.#bound(i); value < this.#bound(i + 1); value++) yield value;
		}
	}

	/** The members from `start` up to but excluding `end`. */
	slice(start: number, end: number): Bitfield {
		return this.intersect(Bitfield.ofBounds([start, end]));
	}

	union(other: Bitfield): Bitfield {
		if (other.size === 0) return this;
		if (this.runCount < other.runCount) return other.union(this);
		return this.rewrite(other, (from, to, bounds) => {
			// Merges the two lists of runs by their starts.
			for (let i = from, j = 0; i < to || j < other.bounds.length;) {
				if (this.#bound(i) <= other.#bound(j)) appendRun(bounds, this.#bound(i++), this.#bound(i++));
				else appendRun(bounds, other.#bound(j++), other.#bound(j++));
			}
		});
	}

	/** Walks the set with fewer runs and searches the other, so one partition against all holdings is cheap. */
	intersect(other: Bitfield): Bitfield {
		if (other.runCount < this.runCount) return other.intersect(this);
		const bounds: number[] = [];
		for (let i = 0, cursor = 0; i < this.bounds.length; i += 2) {
			const start = this.#bound(i);
			const end = this.#bound(i + 1);
			cursor = other.#findRun(start, cursor);
			for (let j = cursor; other.#bound(j) < end; j += 2) {
				bounds.push(Math.max(start, other.#bound(j)), Math.min(end, other.#bound(j + 1)));
			}
		}
		return Bitfield.wrap(bounds);
	}

	subtract(other: Bitfield): Bitfield {
		if (other.size === 0) return this;
		return this.rewrite(other, (from, to, bounds) => {
			for (let i = from, cursor = 0; i < to; i += 2) {
				let start = this.#bound(i);
				const end = this.#bound(i + 1);
				cursor = other.#findRun(start, cursor);
				for (let j = cursor; other.#bound(j) < end; j += 2) {
					if (other.#bound(j) > start) bounds.push(start, other.#bound(j));
					start = other.#bound(j + 1);
				}
				if (start < end) bounds.push(start, end);
			}
		});
	}

	equals(other: Bitfield): boolean {
		if (this === other) return true;
		return this.size === other.size && this.bounds.every((bound, i) => bound === other.bounds[i]);
	}

	isSubsetOf(other: Bitfield): boolean {
		return this.size <= other.size && this.subtract(other).size === 0;
	}

	/**
	 * Only the runs near the range of `other` can change, so the rest are copied in bulk. `fill` gets the indexes of the
	 * former in `this.bounds`, and appends their replacement to `bounds`.
	 */
	private rewrite(other: Bitfield, fill: (from: number, to: number, bounds: number[]) => void): Bitfield {
		const from = this.#findRun(other.#bound(0) - 1);
		const to = Math.min(this.bounds.length, this.#findRun(other.#bound(other.bounds.length - 1), from) + 2);
		const middle: number[] = [];
		fill(from, to, middle);
		const bounds = this.bounds.slice(0, from).concat(middle, this.bounds.slice(to));
		return bounds.length === 0 ? Bitfield.empty : new Bitfield(bounds);
	}

	/** Infinity past the last run, which ends every walk. */
	#bound(index: number): number {
		return index < this.bounds.length ? (this.bounds[index] as number) : Number.POSITIVE_INFINITY;
	}

	/** The index in `bounds` of the first run that ends after `value`. An exponential search from index `from`. */
	#findRun(value: number, from = 0): number {
		let index = from;
		let step = 2;
		// A run takes two entries, so steps are even and `index + step - 1` is the end of a run. The step doubles until it
		// overshoots, and then halves.
		for (; this.#bound(index + step - 1) <= value && index < this.bounds.length; step *= 2) index += step;
		for (step >>= 1; step >= 2; step >>= 1) if (this.#bound(index + step - 1) <= value) index += step;
		return index;
	}
}

function appendRun(bounds: number[], start: number, end: number): void {
	assert(Number.isSafeInteger(start) && Number.isSafeInteger(end) && start >= 0, 'run bounds are u53');
	if (end <= start) return;
	const last = bounds.length - 1;
	if (last < 0 || start > (bounds[last] as number)) {
		bounds.push(start, end);
		return;
	}
	assert(start >= (bounds[last - 1] as number), 'runs are ordered');
	bounds[last] = Math.max(bounds[last] as number, end);
}

/** Merges pairwise, because adding hundreds of scattered sets one by one takes quadratic time. */
export function unionOf(sets: readonly Bitfield[]): Bitfield {
	if (sets.length <= 1) return sets[0] ?? Bitfield.empty;
	const half = sets.length >> 1;
	return unionOf(sets.slice(0, half)).union(unionOf(sets.slice(half)));
}
