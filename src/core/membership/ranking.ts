/**
 * Weighted rendezvous hashing. Nodes with the same roster compute the same order for a key, shares follow the weights,
 * and a member that joins or leaves moves only its own share. The usual logarithm is avoided because floating point is
 * not bit-exact everywhere.
 */

import { textHash } from '../../codec/mesh/work-id.ts';
import type { ActorId, NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Role, Roster } from '../../domain/roster.ts';
import { membersWith } from './roster.ts';
import type { Uses } from './state.ts';

export interface Ranked {
	readonly id: NodeId;
	/** 1 to 64. */
	readonly weight: number;
}

export interface Scored {
	readonly id: NodeId;
	/** 64 hex digits. */
	readonly score: string;
}

/** A cached order. Scores are dropped: 16,384 partitions and 50 members take 140 MB with them and 16 MB without. */
interface Ranking {
	readonly role: Role;
	readonly miner: ActorId;
	readonly order: readonly NodeId[];
}

/** Rankings depend only on the roster, so the cache lives as long as the roster does. */
const rankingCache = new WeakMap<Roster, Map<string, readonly Ranking[]>>();

/** All members with the role for the miner, in rendezvous order for the key. */
export function ranking(state: Uses<'roster'>, key: string, role: Role, miner: ActorId): readonly NodeId[] {
	const { roster, byId } = state.roster;
	const rankings = rankingCache.getOrInsert(roster, new Map());
	const known = rankings.get(key) ?? [];
	for (const kept of known) if (kept.role === role && kept.miner === miner) return kept.order;
	// Rankings are cheap to recompute, so clear the cache instead of tracking recent use.
	if (rankings.size >= limits.works) rankings.clear();
	const nodes = membersWith(state, role, miner).map((id) => ({ id, weight: byId.get(id)?.weight ?? 1 }));
	const order = preference(key, nodes).map(({ id }) => id);
	rankings.set(key, [...known, { role, miner, order }]);
	return order;
}

/** The largest of `weight` hashes of the key and node. Its chance of winning is proportional to the weight. */
export function score(key: string, node: Ranked): string {
	let best = '';
	for (let k = 0; k < node.weight; k++) {
		const hash = textHash(`${key}/${node.id}/${k}`);
		if (hash > best) best = hash;
	}
	return best;
}

/** Sorts by highest score, then lowest id. */
export function preference(key: string, nodes: readonly Ranked[]): readonly Scored[] {
	return nodes.map((node) => ({ id: node.id, score: score(key, node) })).sort(compareScored);
}

function compareScored(a: Scored, b: Scored): number {
	if (a.score !== b.score) return a.score > b.score ? -1 : 1;
	return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}
