/**
 * Adds to the history how many sectors a proof has skipped that the mesh did not send. That is done in every mode,
 * because miner software that still runs can also beat an active mesh. It also adds when the software's proof was
 * included, if no node saw the exact epoch.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import type { History } from '../../history/history.ts';
import { type HistoryRow, marginOf, rowKey } from '../../history/row.ts';
import type { MinerState } from '../../sectors/api.ts';
import { findInclusion, readLandedProofs, recentDeadlines } from './landed-proofs.ts';

/** Reads the chain only for a deadline with a row that lacks one of the two. Rejects with `chain-…`. */
export async function addPostedSkips(
	{ chain, history }: { readonly chain: Chain; readonly history: Pick<History, 'get' | 'add'> },
	state: MinerState,
	epochMs: number,
): Promise<void> {
	const miner = minerAddress(state.miner);
	for (const deadline of recentDeadlines(state)) {
		const incompleteRow = (partition: number): HistoryRow | undefined => {
			const row = history.get(rowKey({ work: '', kind: 'post', miner, close: deadline.close, partition }));
			return row?.outcome === 'posted' && (row.postedSkips === undefined || lacksInclusion(row)) ? row : undefined;
		};
		if (!deadline.partitions.keys().some(incompleteRow)) continue;
		for (const { partition, skipped } of (await readLandedProofs(chain, state, deadline)).proofs) {
			const row = incompleteRow(partition);
			if (row === undefined) continue;
			const includedAt = lacksInclusion(row) ? await findInclusion(chain, state, deadline, partition) : row.includedAt;
			history.add({ ...row, postedSkips: skipped.size, ...marginOf(row.close, includedAt, epochMs) });
		}
	}
}

function lacksInclusion({ isUnsent, includedAt }: HistoryRow): boolean {
	return isUnsent === true && includedAt === null;
}
