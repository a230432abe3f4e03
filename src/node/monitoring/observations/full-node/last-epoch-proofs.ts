/**
 * Finds the proofs that landed in a deadline's last tipset. The miner's state never lists those, and the core looks for
 * them only after `limits.confirmationEpochs`. Until then, their deadline would still be reported as at risk.
 *
 * Invariant: each head is read anew, so a reorg that drops the proof brings the alarm back.
 *
 * Example: a deadline closes at epoch 100, and its proof lands at 99. At the heads 100 to 105, this file reports the
 * partition as landed, so `deadline-at-risk` ends at 100.
 */

import type { TipSet } from '../../../../domain/chain/chain.ts';
import { expected } from '../../../../domain/errors.ts';
import type { WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { WorkItem } from '../../../../domain/work.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { Needs } from '../../../base/node-base.ts';
import { readClosedDeadline } from '../../../proving/chain/closed-deadline.ts';
import type { ChainFollower } from '../../../proving/chain/follower.ts';

/** Returns a function that says whether a partition that has just closed has a proof. Undefined until the chain shows it. */
export function watchLastEpochProofs(
	{ core, tasks }: Needs<'core' | 'tasks'>,
	{ client, follower }: { readonly client: Chain; readonly follower: Pick<ChainFollower, 'head'> },
): (work: WorkId) => boolean | undefined {
	/** The answers of the last finished read. Each read replaces them. */
	let landed = new Map<WorkId, boolean | undefined>();
	/** The head of the last read, so that no head is read twice. */
	let lastHead: TipSet | undefined;
	tasks.onChange('last-epoch-proofs', limits.operationsPollMs, async () => {
		const { head } = follower;
		if (head === undefined || head === lastHead) return;
		lastHead = head;
		const isUndecided = ({ id, close }: WorkItem): boolean =>
			close <= head.height && head.height <= close + limits.confirmationEpochs && core.wasSeenDue(id);
		const undecided = core
			.partitions()
			.map(({ item }) => item)
			.filter(isUndecided);
		const found = new Map<WorkId, boolean | undefined>();
		for (const items of Map.groupBy(undecided, ({ key }) => key).values()) {
			const closed = await readClosedDeadline(client, items[0] as WorkItem, head).catch(expected);
			for (const { id, partition } of items) {
				// A failed read keeps the last answer.
				found.set(id, closed instanceof Error ? landed.get(id) : closed.posted.has(partition));
			}
		}
		landed = found;
		if (undecided.length > 0) tasks.changed();
	});
	return (work) => landed.get(work);
}
