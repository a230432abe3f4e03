/**
 * Reads from the chain which sectors the proofs of a deadline have proven, and which they have skipped. A skipped sector
 * was due at the opening and is faulty now. Nobody can declare a fault while its deadline is open, so this needs no message.
 *
 * Example: partition 0 has the sectors 1 to 4, and 4 is an old fault. After its proof, 3 and 4 are faulty. The proof has
 * proven 1 and 2, and skipped 3.
 */
import { Bitfield } from '../../../../../domain/bitfield.ts';
import { type PartitionState, sectorsToProve } from '../../../../../domain/chain/chain.ts';
import { deadlineIndex, epoch } from '../../../../../domain/ids.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import { readClosedDeadline } from '../../../../proving/chain/closed-deadline.ts';
import type { DeadlineSectors, MinerState } from '../../sectors/api.ts';

/** The state shows a proof from a deadline's last epoch this long after the close. */
const CLOSING_EPOCHS = 2;

export interface LandedProof {
	readonly partition: number;
	readonly proven: Bitfield;
	readonly skipped: Bitfield;
}

export interface LandedProofs {
	readonly proofs: readonly LandedProof[];
	/** No further proof can land. */
	readonly isComplete: boolean;
}

/** The previous deadline, with the epochs of the window that has just closed, and the open one. */
export function recentDeadlines({ head, current, deadlines }: MinerState): DeadlineSectors[] {
	const previous = deadlines.at(current.index - 1) as DeadlineSectors;
	const closed = {
		...previous,
		challenge: previous.challenge - current.provingPeriod,
		open: previous.open - current.provingPeriod,
		close: previous.close - current.provingPeriod,
	};
	const isReadable = closed.open > 0 && head.height >= closed.close + CLOSING_EPOCHS;
	const open = deadlines[current.index] as DeadlineSectors;
	return (isReadable ? [closed, open] : [open]).filter(({ partitions }) => partitions.length > 0);
}

/** `deadline` has the epochs of its open window, or of the one that has just closed. Rejects with `chain-…`. */
export async function readLandedProofs(
	chain: Chain,
	state: MinerState,
	deadline: DeadlineSectors,
): Promise<LandedProofs> {
	const { miner, head } = state;
	const { index, open, close, partitions } = deadline;
	const isClosed = head.height >= close;
	const window = { miner, deadline: deadlineIndex(index), close: epoch(close) };
	const posted = isClosed ? (await readClosedDeadline(chain, window, head)).posted : deadline.proven;
	const hasFaults = partitions.some(({ faulty }, partition) => posted.has(partition) && faulty.size > 0);
	const before = hasFaults ? await partitionsAt(chain, state, index, open) : partitions;
	const proofs = partitions.flatMap(({ faulty }, partition): LandedProof | never[] => {
		const earlier = before[partition];
		if (!posted.has(partition)) return [];
		const due = earlier === undefined ? Bitfield.empty : sectorsToProve(earlier);
		return { partition, proven: due.subtract(faulty), skipped: due.intersect(faulty) };
	});
	const isProven = partitions.every((one, partition) => posted.has(partition) || sectorsToProve(one).size === 0);
	return { proofs, isComplete: isClosed || isProven };
}

/** The height of the tipset that has the proof of a posted partition. Rejects with `chain-…`. */
export async function findInclusion(
	chain: Chain,
	{ miner, head }: MinerState,
	{ index, open, close }: DeadlineSectors,
	partition: number,
): Promise<number> {
	// A tipset shows its parent's state, so the proof is in the last tipset that does not list it.
	let [unlisted, listed] = [open, Math.min(close, head.height + 1)];
	while (listed - unlisted > 1) {
		const middle = Math.floor((unlisted + listed) / 2);
		const { key } = await chain.tipSetByHeight(epoch(middle), head.key);
		if ((await chain.deadlines(miner, key))[index]?.postSubmissions.has(partition)) listed = middle;
		else unlisted = middle;
	}
	return (await chain.tipSetByHeight(epoch(unlisted), head.key)).height;
}

/** The deadline's partitions before the messages of that height. */
async function partitionsAt(
	chain: Chain,
	{ miner, head }: MinerState,
	deadline: number,
	height: number,
): Promise<readonly PartitionState[]> {
	const { key } = await chain.tipSetByHeight(epoch(height), head.key);
	return chain.partitions(miner, deadlineIndex(deadline), key);
}
