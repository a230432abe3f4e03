/**
 * The pace of routine work: reports, verdicts, rehearsals, and a quiet member's reading of the mesh's news. It depends on
 * the size of the mesh and on this node's load. An open alarm does not change it.
 */
import type { CoreReader } from '../../../core/reader.ts';
import type { Roster } from '../../../domain/roster.ts';

const MS_PER_MINER = 400;
const MS_PER_MEMBER = 150;

interface Paced {
	readonly core: Pick<CoreReader, 'shortEpochMs'>;
	readonly roster: () => Pick<Roster, 'miners' | 'peers'>;
}

/** A round takes time for every miner and member, so the pause between two rounds grows with both. */
export function routinePauseMs({ core, roster }: Paced): number {
	const { miners, peers } = roster();
	return Math.min(core.shortEpochMs() / 2, miners.length * MS_PER_MINER + peers.length * MS_PER_MEMBER);
}

/** An overloaded quiet member adds up to two epochs to the pauses of its reports and verdicts. */
export function overloadPauseMs(
	node: Paced & { readonly core: Pick<CoreReader, 'hasQuietRoles' | 'overload'> },
): number {
	return node.core.hasQuietRoles() ? (routinePauseMs(node) * node.core.overload()) / 2 : 0;
}
