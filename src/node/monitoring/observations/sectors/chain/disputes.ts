/**
 * Finds out whether a deadline's sectors are faulty because its proof was disputed. The chain accepts most proofs
 * unverified, and keeps them from the close on. A successful dispute removes the proof, and makes all sectors of its
 * partitions faulty (builtin-actors `dispute_windowed_post`).
 *
 * Example: deadline 7 had two disputable proofs just after its close, and has one now. Its partition 1 was active
 * then, and has no active sector now. So the proof of partition 1 was disputed.
 */
import type { PartitionState, TipSet } from '../../../../../domain/chain/chain.ts';
import { type ActorId, type DeadlineIndex, epoch } from '../../../../../domain/ids.ts';
import type { Chain } from '../../../../../ports/chain.ts';

/** A proof can be disputed for 1,800 epochs after the close. A full node may have dropped the state of earlier ones. */
const DISPUTE_EPOCHS = 1_800;

interface ClosedWindow {
	readonly miner: ActorId;
	readonly deadline: DeadlineIndex;
	readonly close: number;
	/** As they are at `head`. */
	readonly partitions: readonly PartitionState[];
}

/** Reads the chain only if a whole partition is faulty. Rejects with `chain-…`. */
export async function disputedPartitions(chain: Chain, window: ClosedWindow, head: TipSet): Promise<readonly number[]> {
	const { miner, deadline, close, partitions } = window;
	const lost = partitions.flatMap(({ active, faulty }, index) => (active.size === 0 && faulty.size > 0 ? index : []));
	const age = head.height - close;
	if (lost.length === 0 || close < 0 || age <= 1 || age > DISPUTE_EPOCHS + 1) return [];
	const closed = await chain.tipSetByHeight(epoch(close + 1), head.key);
	const [before = 0, now = before] = await Promise.all(
		[closed, head].map(async ({ key }) => (await chain.deadlines(miner, key))[deadline]?.disputableProofs),
	);
	if (now >= before) return [];
	// After null rounds, `closed` may show the state before the close, with the proofs of the previous period.
	const parent = await chain.tipSetByHeight(epoch(closed.height - 1), head.key);
	if (parent.height < close - 1) return [];
	const atClose = await chain.partitions(miner, deadline, closed.key);
	return lost.filter((index) => (atClose[index]?.active.size ?? 0) > 0);
}
