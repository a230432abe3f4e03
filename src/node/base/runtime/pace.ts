/**
 * The pace of routine work: judging the same incidents again, scheduling rehearsals, and a quiet member's reading of the
 * mesh's news. Each round takes time for every miner and member, so the pause between two rounds grows with both.
 * An open alarm does not shorten it.
 */
import type { Roster } from '../../../domain/roster.ts';

const MS_PER_MINER = 400;
const MS_PER_MEMBER = 150;

export function routinePauseMs({ miners, peers }: Pick<Roster, 'miners' | 'peers'>, epochMs: number): number {
	return Math.min(epochMs / 2, miners.length * MS_PER_MINER + peers.length * MS_PER_MEMBER);
}
