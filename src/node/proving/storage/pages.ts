/**
 * A storage node's index says which path holds which sector. It is split into pages of 65,536 sector numbers, so that
 * it can be compared and sent in parts. A page lists runs of consecutive sectors, each as three u16 values: the first
 * offset in the page, the last offset, and the position of the path in `Holdings.paths`.
 *
 * Example: sectors 65,540 to 65,545 on the third path are [4, 9, 2] in page 1.
 */
import { PAGE_SECTORS } from '../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { Holdings } from '../../../ports/vanilla.ts';

export function pageOf(sector: number): number {
	return Math.floor(sector / PAGE_SECTORS);
}

export function pageRange(page: number): Bitfield {
	return Bitfield.ofBounds([page * PAGE_SECTORS, (page + 1) * PAGE_SECTORS]);
}

/** The sectors must be within one page. */
export function runsOf({ bounds }: Bitfield, path: number): Uint16Array {
	const runs = new Uint16Array((bounds.length / 2) * 3).fill(path);
	for (let i = 0, at = 0; i < bounds.length; i += 2, at += 3) {
		runs[at] = (bounds[i] as number) % PAGE_SECTORS;
		runs[at + 1] = ((bounds[i + 1] as number) - 1) % PAGE_SECTORS;
	}
	return runs;
}

export function forEachRun(
	runs: Uint16Array | undefined,
	visit: (first: number, last: number, path: number) => void,
): void {
	if (runs === undefined) return;
	for (let i = 0; i < runs.length; i += 3) visit(runs[i] as number, runs[i + 1] as number, runs[i + 2] as number);
}

/** Caches each page's counts. A scan returns the same array for an unchanged page, so that is not counted again. */
const counted = new WeakMap<Uint16Array, ReadonlyMap<number, number>>();

/** The number of sectors by position in `paths`, for the paths that have any. */
export function sectorsByPath({ copies }: Holdings): ReadonlyMap<number, number> {
	const total = new Map<number, number>();
	const add = (counts: Map<number, number>, path: number, sectors: number): void =>
		void counts.set(path, (counts.get(path) ?? 0) + sectors);
	for (const runs of copies?.values() ?? []) {
		if (!counted.has(runs)) {
			const counts = new Map<number, number>();
			forEachRun(runs, (first, last, path) => add(counts, path, last - first + 1));
			counted.set(runs, counts);
		}
		for (const [path, sectors] of counted.get(runs) ?? []) add(total, path, sectors);
	}
	return total;
}
