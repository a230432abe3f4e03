/**
 * Walks through a miner's live sectors together with their copies. A miner can have millions of sectors, and a single
 * loop over them would stall the node.
 *
 * Invariant: each page of sector numbers is processed in its own turn of the event loop.
 *
 * Example: a partition has the live sectors 5 and 70,000. Sector 5 is visited with page 0, and sector 70,000 in a
 * later turn with page 1.
 */
import { PAGE_SECTORS } from '../../../../../codec/mesh/holdings-page.ts';
import type { PartitionState } from '../../../../../domain/chain/chain.ts';
import type { Clock } from '../../../../../ports/clock.ts';
import { ownTurn } from '../../../../base/runtime/own-turn.ts';
import { pageOf, pageRange } from '../../../../proving/storage/pages.ts';
import type { MinerState } from '../api.ts';
import type { PageCopies } from './copies.ts';

/** The sector's entries in `page` are at `offset`. */
export type Visit = (
	sector: number,
	deadline: number,
	partition: PartitionState,
	page: PageCopies,
	offset: number,
) => void;

/** Visits the live sectors, until `isDone` returns true before a page. Returns all pages that have live sectors. */
export async function forEachLive(
	clock: Clock,
	state: MinerState,
	copiesIn: (page: number) => PageCopies,
	visit: Visit,
	isDone?: () => boolean,
): Promise<readonly number[]> {
	const byPage = partitionsByPage(state);
	for (const [page, partitions] of byPage) {
		if (isDone?.()) break;
		await ownTurn(clock);
		const copies = copiesIn(page);
		const range = pageRange(page);
		for (const [deadline, partition] of partitions) {
			const { bounds } = partition.live.intersect(range);
			for (let i = 0; i < bounds.length; i += 2) {
				for (let sector = bounds[i] as number; sector < (bounds[i + 1] as number); sector++) {
					visit(sector, deadline, partition, copies, sector - page * PAGE_SECTORS);
				}
			}
		}
	}
	return [...byPage.keys()];
}

/** The partitions that have live sectors in each page, with their deadlines. The pages ascend. */
export function partitionsByPage({ deadlines }: MinerState): ReadonlyMap<number, readonly [number, PartitionState][]> {
	const byPage = new Map<number, [number, PartitionState][]>();
	for (const { index, partitions } of deadlines) {
		for (const partition of partitions) {
			for (const page of pagesOf(partition)) byPage.getOrInsert(page, []).push([index, partition]);
		}
	}
	return new Map([...byPage].sort(([a], [b]) => a - b));
}

/** The pages in which the partition has live sectors. `bounds` has the start and the exclusive end of each run. */
function pagesOf({ live: { bounds } }: PartitionState): readonly number[] {
	const pages: number[] = [];
	for (let i = 0, next = 0; i < bounds.length; i += 2) {
		next = Math.max(next, pageOf(bounds[i] as number));
		while (next * PAGE_SECTORS < (bounds[i + 1] as number)) pages.push(next++);
	}
	return pages;
}
