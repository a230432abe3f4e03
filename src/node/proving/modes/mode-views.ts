/** Passes each miner's mode to the core as part of its chain view. */
import type { ViewReader } from '../chain/view-reader.ts';
import type { MinerModes } from './miner-modes.ts';
import type { PendingPosts } from './pending-posts.ts';

type Views = Pick<ViewReader, 'read'>;

export function withModes(views: Views, modes: MinerModes, pending: PendingPosts): Views {
	return {
		async read(query) {
			const view = await views.read(query);
			if (!modes.isKnown) return { ...view, mode: { mode: 'unknown' } };
			const before = modes.of(query);
			// Only a submitter's view has a fee limit.
			const pendingPosts =
				before.mode === 'standby' && view.sender.maxFee !== undefined
					? await pending.read(view, before.beforeCloseEpochs, query.head, (await query.pool)?.messages)
					: undefined;
			const software = modes.software.get(query.miner);
			// The mode may have changed during that read.
			return { ...view, mode: modes.of(query), ...(pendingPosts && { pendingPosts }), ...(software && { software }) };
		},
	};
}
