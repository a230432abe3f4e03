/**
 * Says which members may have a sector, and in which order to ask them. Partitions and blocks both follow this list.
 *
 * The DHT finds the storage nodes of a miner. The node looks them up in the background, so no rule waits for it.
 * Gossiped holdings say which of these nodes has a given sector, and stand in for a node that the DHT has missed. Both
 * can be outdated, so the list ends with the other storage members of the roster.
 *
 * The evidence for a skip is another matter. It needs a holder's signed list, so those rules read the holdings alone.
 */

import type { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId } from '../../domain/ids.ts';
import type { EventOf, HowFound } from '../api.ts';
import { type Listing, listingsOf, listsAny } from './holdings.ts';
import type { Uses } from './state.ts';

export interface Source extends Listing {
	readonly found: HowFound;
}

/** Every storage member of the miner. The likeliest holders of the sectors come first. */
export function sourcesOf(
	state: Uses<'roster' | 'extensions' | 'holdings' | 'providers'>,
	miner: ActorId,
	sectors: Bitfield,
): readonly Source[] {
	const providers = new Set(state.providers.get(miner));
	const sources = listingsOf(state, miner, sectors).all.map(({ id, listed }): Source => {
		if (id === state.config.self) return { id, listed, found: 'local' };
		if (providers.has(id)) return { id, listed, found: 'dht' };
		return { id, listed, found: listsAny({ id, listed }) ? 'gossip' : 'roster' };
	});
	return sources.sort((a, b) => rankOf(a) - rankOf(b));
}

function rankOf(source: Source): number {
	if (listsAny(source)) return ['local', 'dht', 'gossip'].indexOf(source.found);
	return isFoundOnlyInDht(source) ? 3 : 4;
}

/** False for a member that is asked only to avoid a skip. */
export function isLikelyHolder(source: Source): boolean {
	return listsAny(source) || isFoundOnlyInDht(source);
}

/** The member stores sectors of the miner, and nothing says which. So it may have any of them. */
export function isFoundOnlyInDht({ found, listed }: Source): boolean {
	return found === 'dht' && listed === null;
}

export function onHoldersFound(state: Uses<'providers'>, { miner, peers }: EventOf<'holders-found'>): void {
	state.providers.set(miner, peers);
	state.dirty = true;
}
