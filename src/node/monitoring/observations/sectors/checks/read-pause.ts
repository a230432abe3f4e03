/**
 * Says when the miner software needs the disks for its own proof, so that our checks can pause and not slow it down.
 *
 * Invariant: a deadline's pause ends when its proofs are on chain, and at the latest after half a deadline's length.
 *
 * Example: a deadline of 60 epochs has its challenge at epoch 100, and lotus-miner starts to read at 101. The pause
 * lasts until 131, so at epoch 110 the result is 21. If the proofs land at 125, the result is 0 from then on.
 */

import { hasSectorsToProve } from '../../../../../domain/chain/chain.ts';
import type { DeadlineSectors, MinerState } from '../api.ts';

/** A pause takes at most this share of a deadline, so that checks also run for a miner with sectors in every deadline. */
export const PAUSE_SHARE = 0.5;

/**
 * The epochs for which the miner software may still read, or 0. It starts `startEpochs` after a challenge, and has finished
 * when its proofs are on chain. The default is lotus-miner's, whose pause also covers the start of Damocles and Curio.
 */
export function readPauseEpochs({ deadlines, head }: Pick<MinerState, 'deadlines' | 'head'>, startEpochs = 1): number {
	const epochsLeft = (deadline: DeadlineSectors): number => {
		const start = deadline.challenge + startEpochs;
		const length = Math.floor((deadline.close - deadline.open) * PAUSE_SHARE);
		return head.height >= start && lacksProof(deadline) ? start + length - head.height : 0;
	};
	return Math.max(0, ...deadlines.map(epochsLeft));
}

function lacksProof({ partitions, proven }: DeadlineSectors): boolean {
	return partitions.some((partition, index) => hasSectorsToProve(partition) && !proven.has(index));
}
