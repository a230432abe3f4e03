/** What a model of an outside system gives to a fault case, and what it gets. */
import type { Rig } from './rig.ts';

/** One deadline or one block. */
export interface Duty {
	/** Three partitions, or the one sector of a block. */
	readonly wanted;
	/** Aborts when the deadline closes or the block is too late. */
	readonly signal: AbortSignal;
	/** Verifies a proof of the mesh. */
	accept(statement, proof: Uint8Array): Promise<void>;
	/** Records sectors that the mesh reported as unreadable. */
	skip(sectors: readonly number[]): void;
}

export interface Caller {
	/** From the caller's first attempt to the close. */
	readonly epochs: number;
	readonly env?: object;
	/** The config section of one more node that runs the adapter. */
	config(): Promise<object>;
	/** Resolves when the caller would use the mesh. */
	attach?(rig: Rig): Promise<unknown>;
	/** Resolves after the caller's next periodic check of the node. */
	checked?(): Promise<unknown>;
	/** Rejects when the caller gives up. */
	prove(duty: Duty): Promise<void>;
}

export const EPOCH_MS = 30_000;
/** From a deadline's challenge to its close. */
export const CHALLENGE_TO_CLOSE_EPOCHS = 80;

/** Splits ascending sectors into partitions of two, the size at 2 KiB. */
export function partitionsOf(wanted) {
	return Array.from({ length: Math.ceil(wanted.sectors.length / 2) }, (_, index) => ({
		...wanted,
		sectors: wanted.sectors.slice(2 * index, 2 * index + 2),
	}));
}

export function without(wanted, skipped: readonly number[]) {
	return { ...wanted, sectors: wanted.sectors.filter(({ number }) => !skipped.includes(number)) };
}
