/** Sectors for which the operator has told the mesh not to wait. They are still proven if a holder can read them. */

import { decodeGiveUp, type GiveUp } from '../../codec/mesh/give-up.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, NodeId } from '../../domain/ids.ts';
import { ROLES } from '../../domain/roster.ts';
import type { Partition } from '../deadlines/index.ts';
import { extensionsOf, extensionsWith } from '../extensions/index.ts';
import { hasRole } from '../membership/index.ts';
import { derived, type StatementOf } from '../runtime/index.ts';
import type { Uses } from './state.ts';

export type MemberGiveUp = GiveUp & { readonly author: NodeId };

const decisionsIn = derived((statements: readonly StatementOf<'ext'>[]): readonly MemberGiveUp[] =>
	statements.flatMap(({ envelope: { from, body } }) => {
		const decision = decodeGiveUp(body);
		return decision === null ? [] : [{ ...decision, author: from }];
	}),
);

/** True if the member works for the miner. A node that only bootstraps others does not. */
export function mayGiveUp(state: Uses<'roster'>, id: NodeId, miner: ActorId): boolean {
	return ROLES.some((role) => role !== 'bootstrap' && hasRole(state, id, role, miner));
}

/** The decisions about the miner, oldest first. Of two with one version, the undo comes last. */
export function giveUpsOf(state: Uses<'roster' | 'extensions'>, miner: ActorId): readonly MemberGiveUp[] {
	const authors = new Set(extensionsWith(state, 'give-up/').map(({ from }) => from));
	return [...authors]
		.flatMap((author) => decisionsIn(extensionsOf(state, author)))
		.filter((decision) => decision.miner === miner && mayGiveUp(state, decision.author, miner))
		.sort((a, b) => a.version - b.version || Number(a.undo) - Number(b.undo));
}

/** Those of the sectors that are given up for the partition's deadline. */
export function givenUp(state: Uses<'roster' | 'extensions'>, { item }: Partition, sectors: Bitfield): Bitfield {
	if (item.kind !== 'post' || sectors.size === 0) return Bitfield.empty;
	return giveUpsOf(state, item.miner)
		.filter(({ lastClose }) => item.close <= lastClose)
		.reduce(
			(all, decision) =>
				decision.undo ? all.subtract(decision.sectors) : all.union(decision.sectors.intersect(sectors)),
			Bitfield.empty,
		);
}
