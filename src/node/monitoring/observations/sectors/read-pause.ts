/** When the miner software needs the disks for its own proof. */
import type { DeadlineSectors, MinerState } from './api.ts';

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
	return partitions.some(
		({ live, faulty, recovering }, index) => live.size + recovering.size > faulty.size && !proven.has(index),
	);
}
