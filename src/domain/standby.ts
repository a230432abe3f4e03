/** When standby mode sends a proof. `standbyEpoch` in the core chooses the turn, and can end the last one's wait earlier. */
import { limits } from './limits.ts';

/**
 * - `first`: the miner software may skip sectors that the mesh has proven, and the chain keeps only the first proof.
 *   Or the mesh has already voided that software's batch.
 * - `usual`: the miner software has had its time.
 * - `last`: the mesh's message could make the chain refuse a better one from the miner software.
 */
export type StandbyTurn = 'first' | 'usual' | 'last';

/** The first epoch in which the mesh may send. */
export function standbySendEpoch(
	{ open, close }: { readonly open: number; readonly close: number },
	beforeCloseEpochs: number,
	turn: StandbyTurn,
): number {
	if (turn === 'first') return open + 1;
	return close - (turn === 'usual' ? beforeCloseEpochs : limits.lastEpochs);
}
