/** Serializes the whole state, so that a recording can start while the node is running. */

import { PosterError } from '../../domain/errors.ts';
import type { State } from '../poster.ts';
import { SortedMap } from '../runtime/index.ts';
import type { Packer } from './packer.ts';

/**
 * Writes the state without pending effects. No step may run until it finishes. It yields after each entry of the
 * outermost maps, so that thousands of partitions or millions of sectors do not block the event loop.
 */
export function* putSnapshot(packer: Packer, state: State): Generator<void> {
	const fields = Object.entries({ ...state, out: { persist: [], after: [] } });
	packer.put(fields.length);
	for (const [field, value] of fields) {
		packer.put(field);
		packer.put(value instanceof SortedMap ? value.size : null);
		yield* value instanceof SortedMap ? packer.putEntries(value) : packer.putInSteps(value);
		yield;
	}
}

/**
 * Consumes exactly the values that `putSnapshot` wrote. Throws `bad-packed`.
 * Only the core version that wrote a snapshot can read it.
 */
export function readSnapshot(values: Iterator<unknown>): State {
	const next = (): unknown => {
		const { done, value } = values.next();
		if (done === true) throw badSnapshot('it is truncated');
		return value;
	};
	const count = (): number => {
		const value = next();
		if (typeof value !== 'number') throw badSnapshot('a number is missing');
		return value;
	};
	const fields = new Map<string, unknown>();
	for (let left = count(); left > 0; left--) {
		const field = String(next());
		const size = next();
		if (size === null) {
			fields.set(field, next());
			continue;
		}
		const map = new SortedMap<string | number, unknown>();
		for (let members = Number(size); members > 0; members--) map.set(next() as string | number, next());
		fields.set(field, map);
	}
	return Object.fromEntries(fields) as unknown as State;
}

function badSnapshot(why: string): PosterError {
	return new PosterError('bad-packed', `malformed snapshot of the core: ${why}`);
}
