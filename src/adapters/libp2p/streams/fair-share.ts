/** Who gives way where all places are taken: a few members that take all they may must keep nobody else out. */
import type { NodeId } from '../../../domain/ids.ts';

/** The newest entry of the peer that has the most; undefined when it has no more than `newcomer`, whose entry is among them. */
export function mostGreedy<T extends { readonly peer: NodeId }>(
	entries: readonly T[],
	newcomer: NodeId,
): T | undefined {
	const counts = new Map<NodeId, number>();
	for (const { peer } of entries) counts.set(peer, (counts.get(peer) ?? 0) + 1);
	const most = Math.max(...counts.values());
	return most > (counts.get(newcomer) ?? 0) ? entries.findLast(({ peer }) => counts.get(peer) === most) : undefined;
}
