/**
 * Adds each miner's mode to the chain view that the core gets. In standby mode, the mesh must not send a proof that the
 * miner software has already sent. So a submitter's view then also lists the partitions with a proof in the mpool.
 */
import type { ViewReader } from '../chain/view-reader.ts';
import type { MinerModes } from './miner-modes.ts';
import type { PendingPosts } from './pending-posts.ts';

type Views = Pick<ViewReader, 'read'>;

export function withModes(views: Views, modes: MinerModes, pending: PendingPosts): Views {
	return {
		async read(query) {
			const view = await views.read(query);
			if (!modes.isKnown) return { ...view, mode: { mode: 'unknown' } };
			const modeAtStart = modes.of(query);
			// Only a submitter's view has a fee limit.
			const pendingPosts =
				modeAtStart.mode === 'standby' && view.sender.maxFee !== undefined
					? await pending.read(view, modeAtStart.beforeCloseEpochs, query.head, (await query.pool)?.messages)
					: undefined;
			const software = modes.software.get(query.miner);
			// The mode may have changed during that read.
			return { ...view, mode: modes.of(query), ...(pendingPosts && { pendingPosts }), ...(software && { software }) };
		},
	};
}
