/**
 * In standby mode, both the mesh and the miner software prove a partition, and the chain keeps only the first proof. So
 * it matters when the mesh sends. `standbyEpoch` in the core chooses one of three turns, and can end the last one's
 * wait earlier.
 *
 * Example: a deadline opens at epoch 100 and closes at 160. By default, the turns begin at 101, 140 and 157.
 */
import { CHAIN_TIMING } from './chain-timing.ts';
import { limits } from './limits.ts';
import { isChangeOver, type MinerMode, type OldWindowPost } from './mode.ts';

/**
 * - `first`: the miner software may skip sectors that the mesh has proven. Or the mesh has already sent one partition
 *   of that software's batch, so the chain will refuse the whole batch.
 * - `usual`: the mesh sends only what the miner software has not sent in time.
 * - `last`: the mesh's message could make the chain refuse a better one from the miner software.
 */
export type StandbyTurn = 'first' | 'usual' | 'last';

/** lotus-miner sends no sooner than 4 epochs after the opening. */
const FIRST_FROM_EPOCHS = CHAIN_TIMING.challengeWindow - 4;

/** True if `--before-close` leaves the miner software no time to send a batch that the mesh has proven whole. */
export function isSetToSendFirst(beforeCloseEpochs: number): boolean {
	return beforeCloseEpochs >= FIRST_FROM_EPOCHS;
}

/**
 * The `--before-close` that applies, or undefined if standby's rules do not. A change-over has the earliest setting, so
 * the mesh sends each whole batch at once, and otherwise leaves the miner software its time.
 */
export function standbyEpochsOf(setting: MinerMode, old: OldWindowPost['state'] | undefined): number | undefined {
	if (setting.mode === 'standby') return setting.beforeCloseEpochs;
	return isChangeOver(setting, old) ? CHAIN_TIMING.challengeWindow - 1 : undefined;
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
