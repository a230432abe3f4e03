/** Alarms that follow from a node's status. */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { ItemFilter, ItemView } from '../../../core/api.ts';
import type { Alarm } from '../../../domain/alarms.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Explanation } from '../observations/callers/caller-watch.ts';
import { ONLY_LOST_SECTORS } from './miss-cost.ts';

/** Selects the partitions that should have a proof on chain by now. */
export function overdueFilter(explainLate: OwnStatus['explainLate']): ItemFilter {
	return ({ id, kind }, epochsLeft) => {
		if (kind !== 'post' || epochsLeft <= -limits.atRiskEpochs) return false;
		const explanation = explainLate?.(id);
		return explanation?.finding.isStopped === true || epochsLeft <= (explanation?.atRiskEpochs ?? limits.atRiskEpochs);
	};
}

export interface OwnStatus {
	readonly self: string;
	readonly isChainLost: boolean;
	/** Why the full node is unreachable. */
	readonly chainError?: string | undefined;
	readonly isStoreStalled: boolean;
	/** Those that `overdueFilter` selects. Only partitions that this node's full node shows as due. */
	readonly items: readonly ItemView[];
	readonly alarms: readonly Alarm[];
	/** Why a partition has no proof on chain, if another system sends it. */
	readonly explainLate?: (work: WorkId) => Explanation | undefined;
	/** True if the proof landed in the deadline's last tipset, which `posted` does not show yet. */
	readonly hasJustLanded?: ((work: WorkId) => boolean) | undefined;
	/** True while the mesh has the proof, and its own message is not overdue. */
	readonly isOnSchedule?: (item: ItemView) => boolean;
	/** True if no sector of the partition has a usable copy. */
	readonly isUnreadable?: (partition: Alarm['facts']) => boolean;
}

/** Returns the node's alarms together with the derived ones. */
export function withDerivedAlarms(status: OwnStatus): Alarm[] {
	const { self, isChainLost, chainError = 'no full node answers', isStoreStalled, items, alarms } = status;
	const all = [...alarms];
	if (isStoreStalled)
		all.push({
			code: 'store-stalled',
			subject: self,
			facts: { reason: 'writes fail or hang, so it neither claims nor submits' },
		});
	if (isChainLost) return [...all, { code: 'chain-lost', subject: self, facts: { reason: chainError } }];
	// The alarm lasts until `deadline-missed` replaces it, so that a miss never looks like a recovery.
	const reported = new Set(alarms.filter(({ code }) => code === 'deadline-missed').map(({ subject }) => subject));
	for (const item of items) {
		const { work, miner, deadline, partition, posted, result } = item;
		if (posted || status.hasJustLanded?.(work) || reported.has(work)) continue;
		const reason = result === null ? 'No proof exists yet.' : 'The proof has not landed.';
		const { finding, isKnownOutage } = status.explainLate?.(work) ?? {};
		const { isStopped = false, ...late } = finding ?? {};
		const isCovered = status.isOnSchedule?.(item) === true;
		if (isCovered && (!isStopped || isKnownOutage)) continue;
		const place = { miner: minerAddress(miner), deadline, partition };
		all.push({
			code: 'deadline-at-risk',
			subject: work,
			facts: {
				...place,
				reason,
				...late,
				...(result === null && !isStopped && status.isUnreadable?.(place) && ONLY_LOST_SECTORS),
				...(isCovered && { severity: 'warning' }),
			},
		});
	}
	return all;
}
