/** A miner's sectors, stored as ranges so that millions of identical test sectors take little memory. */
import type { SectorOnChain } from '../../domain/chain/chain.ts';
import { sectorNumber } from '../../domain/ids.ts';

export interface SealedSector extends SectorOnChain {
	readonly sealProof: number;
}

/** `count` consecutive sectors that differ from `first` only in their number. */
export interface SectorRange {
	readonly first: SealedSector;
	readonly count: number;
}

/** Ascending and disjoint. */
export type SectorTable = readonly SectorRange[];

export function findSector(table: SectorTable, number: number): SealedSector | undefined {
	let low = 0;
	let high = table.length;
	while (low < high) {
		const middle = (low + high) >>> 1;
		const { first, count } = table[middle] as SectorRange;
		if (number < first.number) high = middle;
		else if (number >= first.number + count) low = middle + 1;
		else return { ...first, number: sectorNumber(number) };
	}
	return undefined;
}
