/** The miners that the roster assigns to a node. */
import type { ActorId } from '../../../domain/ids.ts';
import { isAssigned, type Roster } from '../../../domain/roster.ts';
import type { Config } from './config.ts';

/** Returns no miners for a node that is not in the roster. */
export function servedMiners(roster: Roster, self: string): readonly { miner: ActorId; sender: string }[] {
	const own = roster.peers.find(({ id }) => id === self);
	if (own === undefined) return [];
	return roster.miners.filter(({ miner }) => isAssigned(own, miner));
}

export function servedMinerIds(roster: Roster, self: string): readonly ActorId[] {
	return servedMiners(roster, self).map(({ miner }) => miner);
}

/** The miners in `submitter.miners` that are not in the roster. */
export function unnamedMiners(configured: NonNullable<Config['submitter']>['miners'], { miners }: Roster): ActorId[] {
	return configured.map(({ miner }) => miner).filter((id) => !miners.some(({ miner }) => miner === id));
}
