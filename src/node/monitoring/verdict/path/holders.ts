/** What depends on which storage node. A summary counts only the sectors that a single node serves. */
import type { Coverage, MinerSummary } from '../../observations/sectors/api.ts';

type Counts = Pick<Coverage, 'noHolder' | 'lostWith'> & { readonly live: number };

/** The names of the members that serve sectors. That includes those that drain or have only just stopped. */
export function holdersOf({ paths, lostWith }: MinerSummary): readonly string[] {
	const serving = paths.filter(({ sectors, problem }) => sectors > 0 && problem === null);
	return [...new Set([...serving.map(({ node }) => node), ...Object.keys(lostWith)])];
}

/** The number of sectors that several members serve. */
export function sharedSectors({ live, noHolder, lostWith }: Counts): number {
	return Object.values(lostWith).reduce((rest, sole) => rest - sole, live - noHolder);
}

/** The number of sectors that no other member can serve. */
export function soleSectors({ lostWith }: Pick<Coverage, 'lostWith'>, name: string): number {
	return Object.hasOwn(lostWith, name) ? (lostWith[name] ?? 0) : 0;
}

/** The sectors that may have no copy without these holders. Two of them may be all the holders of a shared sector. */
export function sectorsLostWith(counts: Counts, holders: readonly string[]): number {
	return holders.reduce((sum, name) => sum + soleSectors(counts, name), holders.length > 1 ? sharedSectors(counts) : 0);
}
