/** When standby mode sends a proof. `standbyEpoch` in the core chooses the turn, and can end the last one's wait earlier. */
import { Bitfield } from './bitfield.ts';
import { limits } from './limits.ts';

/**
 * - `first`: the miner software would skip sectors that the mesh has proven, and the chain keeps only the first proof.
 * - `usual`: the miner software has had its time.
 * - `last`: the mesh's message could make the chain refuse a better one from the miner software.
 */
export type StandbyTurn = 'first' | 'usual' | 'last';

/** The sectors that the miner software will or may skip. The mesh sends first only to save one of them. */
export function possibleSkips(software?: { readonly unreadable: Bitfield; readonly suspected?: Bitfield }): Bitfield {
	const { unreadable = Bitfield.empty, suspected } = software ?? {};
	return suspected?.size ? unreadable.union(suspected) : unreadable;
}

/** The first epoch in which the mesh may send. */
export function standbySendEpoch(
	{ open, close }: { readonly open: number; readonly close: number },
	beforeCloseEpochs: number,
	turn: StandbyTurn,
): number {
	if (turn === 'first') return open + 1;
	return close - (turn === 'usual' ? beforeCloseEpochs : limits.lastEpochs);
}
