/** Reads from past chain state what became of a closed deadline's partitions. */
import { Bitfield } from '../../../domain/bitfield.ts';
import { sectorsToProve, type TipSet } from '../../../domain/chain/chain.ts';
import { PosterError } from '../../../domain/errors.ts';
import { epoch } from '../../../domain/ids.ts';
import type { WorkItem } from '../../../domain/work.ts';
import type { Chain } from '../../../ports/chain.ts';

type PastChain = Pick<Chain, 'tipSetByHeight' | 'deadlines' | 'partitions'>;

export interface ClosedDeadline {
	/** The partitions that any sender proved. */
	readonly posted: Bitfield;
	/** The number of sectors that were due, by missed partition. */
	readonly missed: ReadonlyMap<number, number>;
}

/**
 * The state lists a deadline's proven partitions in PostSubmissions, but the actor clears that list at the close. A
 * proof that lands in the last tipset before the close therefore never appears in it. So for each partition that the
 * list lacks, we look at its sectors after the close: if they are not faulty, it was proven.
 *
 * Rejects with the errors of the chain.
 */
export async function readClosedDeadline(
	chain: PastChain,
	{ miner, deadline, close }: Pick<WorkItem, 'miner' | 'deadline' | 'close'>,
	head: TipSet,
): Promise<ClosedDeadline> {
	const last = await chain.tipSetByHeight(epoch(close - 1), head.key);
	const listed = (await chain.deadlines(miner, last.key))[deadline]?.postSubmissions ?? Bitfield.empty;
	const unlisted = (await chain.partitions(miner, deadline, last.key))
		.map((state, partition) => ({ partition, due: sectorsToProve(state) }))
		.filter(({ partition, due }) => due.size > 0 && !listed.has(partition));
	const missed = new Map<number, number>();
	if (unlisted.length === 0) return { posted: listed, missed };
	// A tipset shows its parent's state, and the parent must have run the cron of the deadline's last epoch.
	const closing = last.height === close - 1 ? last : await tipSetFrom(chain, close, head);
	const after = await chain.partitions(miner, deadline, (await tipSetFrom(chain, closing.height + 1, head)).key);
	const provenAtClose: number[] = [];
	for (const { partition, due } of unlisted) {
		const { live = Bitfield.empty, faulty = Bitfield.empty } = after[partition] ?? {};
		if (due.intersect(live).subtract(faulty).size > 0) provenAtClose.push(partition);
		else if (due.intersect(faulty).size > 0) missed.set(partition, due.size);
	}
	return { posted: listed.union(Bitfield.of(provenAtClose)), missed };
}

/** A tipset at the height, or soon after it if that is a null round. */
async function tipSetFrom(chain: PastChain, height: number, head: TipSet): Promise<TipSet> {
	if (head.height < height)
		throw new PosterError('chain-timeout', `the chain has not reached epoch ${height}`, {
			advice: 'Wait for the full node to sync.',
		});
	for (let step = 0; height + step < head.height; step = 2 * step + 1) {
		const found = await chain.tipSetByHeight(epoch(height + step), head.key);
		if (found.height >= height) return found;
	}
	return head;
}
