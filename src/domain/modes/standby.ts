/**
 * In standby mode, both the mesh and the miner software prove a partition, and the chain keeps only the first proof. So
 * it matters when the mesh sends. `standbyEpoch` in the core chooses one of three turns.
 *
 * Example: a deadline opens at epoch 100 and closes at 160. By default, the turns begin at 101, at 140, and by 157.
 */
import { CHAIN_TIMING } from '../chain/chain-timing.ts';
import { limits } from '../limits.ts';
import { type MinerMode, type OldWindowPost, softwareMaySend } from './mode.ts';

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
	return setting.mode === 'active' && softwareMaySend(setting.mode, old) ? CHAIN_TIMING.challengeWindow - 1 : undefined;
}

/** The first epoch in which the mesh may send. */
export function standbySendEpoch(
	{ open, close }: { readonly open: number; readonly close: number },
	beforeCloseEpochs: number,
	turn: Exclude<StandbyTurn, 'last'>,
): number {
	return turn === 'first' ? open + 1 : close - beforeCloseEpochs;
}

/** A cautious count of the calls that one message waits for. Each also waits for those of the message before it. */
const CALLS_PER_MESSAGE = 6;
/** A cautious rate for one sender whose full node answers at once. */
const MESSAGES_PER_EPOCH = 8;

interface FullNodePace {
	readonly isSlow?: boolean;
	readonly answerMs?: number;
}

/** How many epochs before the close the first of these messages must start, so that the last one still lands. */
export function sendingEpochs({ isSlow, answerMs = 0 }: FullNodePace, messages: number): number {
	const measured = Math.max((CALLS_PER_MESSAGE * answerMs) / CHAIN_TIMING.epochMs, 1 / MESSAGES_PER_EPOCH);
	// A degraded full node may answer quickly, and lose its time on refused calls.
	const each = isSlow ? limits.slowMessageEpochs : Math.min(measured, limits.slowMessageEpochs);
	return limits.lastEpochs + Math.floor(each * messages);
}

/** The `--before-close` that a deadline needs at least. On a degraded full node, that includes the time for repeats. */
export function leastStandbyEpochs(pace: FullNodePace, partitions: number): number {
	const repeatEpochs = pace.isSlow ? limits.hurryEpochs - limits.lastEpochs : 0;
	return Math.min(sendingEpochs(pace, partitions) + repeatEpochs, CHAIN_TIMING.challengeWindow - 1);
}
