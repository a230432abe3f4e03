/** What depends on which storage node. A summary counts only the sectors that a single node serves. */
import type { Coverage, MinerSummary } from './api.ts';

type Counts = Pick<Coverage, 'noHolder' | 'lostWith'> & { readonly live: number };

/** Each verdict and plan asks, and a miner can have thousands of paths. */
const SERVING = new WeakMap<MinerSummary['paths'], ReadonlySet<string>>();

/** The names of the members that serve sectors. That includes those that drain or have only just stopped. */
export function holdersOf({
	holders,
	paths,
	lostWith,
}: Pick<MinerSummary, 'holders' | 'paths' | 'lostWith'>): readonly string[] {
	const serving =
		SERVING.get(paths) ??
		new Set(paths.filter(({ sectors, problem }) => sectors > 0 && problem === null).map(({ node }) => node));
	SERVING.set(paths, serving);
	return holders ?? [...new Set([...serving, ...Object.keys(lostWith)])];
}

/** Before release 0.7, a chain node that withholds the paths does not name the holders of mirrored sectors either. */
export function areHoldersWithheld(summary: MinerSummary): boolean {
	return summary.holders === undefined && summary.paths.length === 0 && sharedSectors(summary) > 0;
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
