import type { SectorCounts } from '../api.ts';

/** The number of sectors that need a proof. A faulty one needs it only once it is declared recovered. */
export function dueSectors({ live, faulty, recovering }: SectorCounts): number {
	return live - faulty + recovering;
}
