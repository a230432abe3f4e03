/**
 * The pace of routine work, such as reports, verdicts and rehearsals. It depends on the size of the mesh and on this
 * node's load. An open alarm does not change it.
 *
 * A quiet member is one that only stores sectors or relays, in a large mesh. It also reacts to the other members'
 * updates at this pace (compose/open-base.ts).
 */
import type { CoreReader } from '../../../core/reader.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster } from '../../../domain/roster.ts';

const MS_PER_MINER = 400;
const MS_PER_MEMBER = 150;

interface Paced {
	readonly core: Pick<CoreReader, 'shortEpochMs'>;
	readonly roster: () => Pick<Roster, 'miners' | 'peers'>;
}

/**
 * A round of routine work takes time for every miner and member, so the pause between two rounds grows with both, up to
 * half an epoch. For example, 5 miners and 20 members give 5 s.
 */
export function routinePauseMs({ core, roster }: Paced): number {
	const { miners, peers } = roster();
	return Math.min(core.shortEpochMs() / 2, miners.length * MS_PER_MINER + peers.length * MS_PER_MEMBER);
}

/** The pause of the tasks that keep the history of partitions and blocks. A quiet member only holds copies. */
export function historyPauseMs(node: Paced & { readonly core: Pick<CoreReader, 'hasQuietRoles'> }): number {
	return Math.max(limits.historyPollMs, node.core.hasQuietRoles() ? routinePauseMs(node) : 0);
}

/**
 * What an overloaded quiet member adds to the pauses of its reports and verdicts. `overload` runs from 0 to 8, so this
 * is at most four routine pauses, or two epochs.
 */
export function overloadPauseMs(
	node: Paced & { readonly core: Pick<CoreReader, 'hasQuietRoles' | 'overload'> },
): number {
	return node.core.hasQuietRoles() ? (routinePauseMs(node) * node.core.overload()) / 2 : 0;
}
