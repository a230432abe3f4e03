/** Deterministic substitutes for random numbers, so that a replay makes the same choices. */

import { sha256Text } from '../../codec/sha256.ts';
import type { NodeId } from '../../domain/ids.ts';

/** A pseudorandom integer from 0 to `below` - 1, determined by node, key and attempt. */
export function jitter(self: NodeId, key: string, attempt: number, below: number): number {
	return below <= 1 ? 0 : pseudorandom(self, key, attempt) % below;
}

/** A pseudorandom integer from 0 to 2^24 - 1. */
export function pseudorandom(self: NodeId, key: string, attempt: number): number {
	const hash = sha256Text(`jitter/${self}/${key}/${attempt}`);
	return ((hash[0] ?? 0) << 16) | ((hash[1] ?? 0) << 8) | (hash[2] ?? 0);
}

/** The same elements, starting at index `start` and wrapping around. */
export function rotate<T>(list: readonly T[], start: number): T[] {
	return [...list.slice(start), ...list.slice(0, start)];
}
