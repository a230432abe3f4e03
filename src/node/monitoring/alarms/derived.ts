/**
 * Derives the three alarms that follow from a node's status: `store-stalled`, `chain-lost` and `deadline-at-risk`.
 *
 * Invariant: a node without a full node reports no deadline as at risk, because it cannot see whether a proof has
 * landed.
 *
 * Example: nobody is proving a partition 20 epochs before its close, so `deadline-at-risk` says "No proof exists yet."
 * After the close it says that the deadline was missed, but only once the full node shows that. It ends when the proof
 * lands, or when `deadline-missed` replaces it a few epochs after the close.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { ItemFilter, ItemView } from '../../../core/api.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { CLOSED_TITLE, TEXTS } from '../../../domain/monitoring/alarm-texts.ts';
import type { Alarm } from '../../../domain/monitoring/alarms.ts';
import type { Explanation } from '../observations/miner-software/deadlines/deadline-watch.ts';
import { UNREADABLE_PARTITION } from './miss-cost.ts';

/** Selects the partitions that should have a proof on chain by now. */
export function overdueFilter(explainLate: OwnStatus['explainLate']): ItemFilter {
	return ({ id, kind }, epochsLeft) => {
		if (kind !== 'post') return false;
		const isLongClosed = epochsLeft <= -limits.atRiskEpochs;
		if (isLongClosed) return false;
		const explanation = explainLate?.(id);
		// The miner software will not send this proof, so there is no point in waiting until it is late.
		if (explanation?.finding.isStopped === true) return true;
		return epochsLeft <= (explanation?.atRiskEpochs ?? limits.atRiskEpochs);
	};
}

export interface OwnStatus {
	readonly self: string;
	readonly isChainLost: boolean;
	/** Why the full node is unreachable. */
	readonly chainError?: string | undefined;
	readonly isStoreStalled: boolean;
	/** The partitions that `overdueFilter` selects, among those that this node's full node shows as due. */
	readonly items: readonly ItemView[];
	readonly alarms: readonly Alarm[];
	/** Why a partition has no proof on chain, if the miner software sends it. */
	readonly explainLate?: (work: WorkId) => Explanation | undefined;
	/** Whether the proof of a deadline that has just closed is on chain, which `posted` may not show yet. */
	readonly hasJustLanded?: ((work: WorkId) => boolean | undefined) | undefined;
	/** True if the partition had `deadline-at-risk` before its close. */
	readonly wasLate?: (work: WorkId) => boolean;
	/** True while the mesh has the proof or will have it in time, and its own message is not overdue. */
	readonly isOnSchedule?: (item: ItemView) => boolean;
	/** True if no sector of the partition has a usable copy. */
	readonly isUnreadable?: (partition: Alarm['facts']) => boolean;
}

/** Returns the node's alarms together with the derived ones. */
export function withDerivedAlarms(status: OwnStatus): Alarm[] {
	const { self, isChainLost, chainError = 'no full node answers', isStoreStalled, items, alarms } = status;
	const all = alarms.map((alarm) => withFinding(alarm, status));
	const storeError = 'writes fail or hang, so it neither claims nor submits';
	if (isStoreStalled) all.push({ code: 'store-stalled', subject: self, facts: { reason: storeError } });
	if (isChainLost) return [...all, { code: 'chain-lost', subject: self, facts: { reason: chainError } }];
	// `deadline-at-risk` lasts beyond the close until `deadline-missed` replaces it. A gap would look like a repair.
	const missed = new Set(alarms.filter(({ code }) => code === 'deadline-missed').map(({ subject }) => subject));
	for (const item of items) {
		const { work, miner, deadline, partition, posted, result } = item;
		const hasLanded = posted || status.hasJustLanded?.(work);
		if (hasLanded || missed.has(work)) continue;
		// A node that was cut off or behind at the close has not seen the proof, which may have landed long before.
		const isMissed = hasLanded === false;
		if (item.epochsLeft <= 0 && !isMissed && !status.wasLate?.(work)) continue;
		const noProof = item.epochsLeft > 0 ? 'No proof exists yet.' : 'The mesh had no proof at the close.';
		const reason = result === null ? noProof : 'The proof has not landed.';
		// If the miner software should send the proof, what is known about its delay replaces that reason.
		const { finding, isKnownOutage } = status.explainLate?.(work) ?? {};
		const { isStopped = false, closedReason, ...softwareFacts } = finding ?? {};
		// If the mesh will send the proof in time, no power is at risk. Miner software that has stopped still gets a
		// warning, unless its outage already has an alarm.
		const willMeshSend = status.isOnSchedule?.(item) === true;
		const isUnreportedStop = isStopped && !isKnownOutage;
		if (willMeshSend && !isUnreportedStop) continue;
		const place = { miner: minerAddress(miner), deadline, partition };
		// If no sector is readable, `sectors-at-risk` already counts them, so this alarm is only a warning (miss-cost.ts).
		const hasNothingToProve = result === null && !isStopped && status.isUnreadable?.(place);
		all.push({
			code: 'deadline-at-risk',
			subject: work,
			facts: {
				...place,
				reason,
				...(item.epochsLeft > 0 ? softwareFacts : closedFacts(closedReason ?? finding?.reason ?? reason, finding)),
				...(item.epochsLeft <= 0 && { title: isMissed ? TEXTS['deadline-missed'].title : CLOSED_TITLE }),
				...(hasNothingToProve && UNREADABLE_PARTITION),
				...(willMeshSend && { severity: 'warning' }),
			},
		});
	}
	return all;
}

/** If the warning knew the cause by itself, the miss gives it too. */
function withFinding(alarm: Alarm, { explainLate }: OwnStatus): Alarm {
	if (alarm.code !== 'deadline-missed') return alarm;
	const { code, reason } = explainLate?.(alarm.subject as WorkId)?.finding ?? {};
	return code ? { ...alarm, facts: { ...alarm.facts, code, reason: `${alarm.facts.reason} ${reason}` } } : alarm;
}

/** After the close, no step can save the deadline, so the finding's advice no longer applies. */
function closedFacts(reason: string, finding: Explanation['finding'] | undefined): Alarm['facts'] {
	return {
		reason,
		advice: 'Repair the cause before the next deadline. `poster-node deadlines` shows when that is.',
		...(finding?.component && { component: finding.component }),
		...(finding?.code && { code: finding.code }),
		...(finding?.graceEpochs && { graceEpochs: finding.graceEpochs }),
	};
}
