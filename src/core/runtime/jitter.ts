/** Deterministic substitutes for random numbers, so that a replay makes the same choices. */

import { textHash } from '../../codec/mesh/work-id.ts';
import type { NodeId } from '../../domain/ids.ts';

/** A pseudorandom integer from 0 to `below` - 1, determined by node, key and attempt. */
export function jitter(self: NodeId, key: string, attempt: number, below: number): number {
	return below <= 1 ? 0 : pseudorandom(self, key, attempt) % below;
}

/** A pseudorandom integer from 0 to 2^24 - 1. */
export function pseudorandom(self: NodeId, key: string, attempt: number): number {
	return Number.parseInt(textHash(`jitter/${self}/${key}/${attempt}`).slice(0, 6), 16);
}

/** The same elements, starting at index `start` and wrapping around. */
export function rotate<T>(list: readonly T[], start: number): T[] {
	return [...list.slice(start), ...list.slice(0, start)];
}
