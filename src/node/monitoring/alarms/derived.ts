/** Alarms that follow from a node's status. */

import { minerAddress } from '../../../codec/address.ts';
import type { ItemFilter, ItemView } from '../../../core/api.ts';
import type { Alarm, Diagnosis } from '../../../domain/alarms.ts';
import type { ActorId, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';

export const closingSoon: ItemFilter = ({ kind }, epochsLeft) =>
	kind === 'post' && epochsLeft <= limits.atRiskEpochs && epochsLeft > -limits.atRiskEpochs;

export interface OwnStatus {
	readonly self: string;
	readonly isChainLost: boolean;
	/** Why the full node is unreachable. */
	readonly chainError?: string | undefined;
	readonly isStoreStalled: boolean;
	/** Filtered by `closingSoon`. Only partitions that this node's full node shows as due. */
	readonly items: readonly ItemView[];
	readonly alarms: readonly Alarm[];
	readonly isShadowed: (miner: ActorId) => boolean;
	/** Why a partition is late, if its miner is in watch mode. */
	readonly explainLate?: (work: WorkId) => Diagnosis | undefined;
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
	for (const { work, miner, deadline, partition, posted, result } of items) {
		if (posted || reported.has(work)) continue;
		const reason = result === null ? 'No proof exists yet.' : 'The proof has not landed.';
		const shadow = status.isShadowed(miner) && shadowFacts(minerAddress(miner));
		all.push({
			code: 'deadline-at-risk',
			subject: work,
			facts: { miner: minerAddress(miner), deadline, partition, reason, ...shadow, ...status.explainLate?.(work) },
		});
	}
	return all;
}

function shadowFacts(miner: string): Diagnosis {
	return {
		reason: `No proof has landed, and the mesh sends none, because ${miner} is in shadow mode.`,
		advice: `Repair the system that submits for ${miner}, or let the mesh submit with \`poster-node mode ${miner} active\`.`,
	};
}
