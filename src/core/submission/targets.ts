/**
 * A target is what a message must achieve before an epoch, its close. It is either a partition's proof, or a deadline's
 * recovery. The rules for nonces, fees and inclusion work on targets, so they serve both kinds.
 *
 * Invariant: only a partition can be posted. A recovery may take several messages, so no single one completes it.
 *
 * Example: a deadline is open from epoch 100 to 160. Each of its partitions is a target that closes at 160. Its
 * recovery closes at the fault cutoff, epoch 30.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Alarm, Code, Facts } from '../../domain/monitoring/alarms.ts';
import type { ChainView } from '../api.ts';
import { type Partition, partitionsOf, raisePartitionAlarm } from '../deadlines/index.ts';
import { raiseAlarm } from '../runtime/index.ts';
import type { Message, Recovery, Target, Uses } from './state.ts';

export function targetOf(state: Uses<'partitions' | 'recoveries'>, id: WorkId): Target | undefined {
	return state.partitions.get(id) ?? state.recoveries.get(id);
}

/** The miner's partitions by close, without those that closed long before the view. */
export function recentOf(state: Uses<'partitions'>, { miner, epoch }: ChainView): readonly Partition[] {
	const all = partitionsOf(state, miner);
	return all.slice(all.findLastIndex(({ item }) => epoch > item.close + limits.announcementGraceEpochs) + 1);
}

export function isRecovery(target: Target): target is Recovery {
	return target.item.kind === 'recovery';
}

export function isPosted(target: Target): boolean {
	return !isRecovery(target) && target.posted;
}

/** True if the message's target is known and not posted. A recovery never counts as posted. */
export function isUnposted(state: Uses<'partitions' | 'recoveries'>, { submission }: Message): boolean {
	const target = targetOf(state, submission.work);
	return target !== undefined && !isPosted(target);
}

export function carriesProof({ submission }: Pick<Message, 'submission'>): boolean {
	return submission.call.kind === 'submit-post';
}

/** Marks an alarm about a message as one about a recovery, which has until the fault cutoff and not until the close. */
export function recoveryFacts({ miner, deadline }: Recovery['item']): Alarm['facts'] {
	const title = 'A recovery cannot be declared';
	return { miner: minerAddress(miner), deadline, method: 'DeclareFaultsRecovered', title };
}

export function raiseTargetAlarm<C extends Code>(
	state: Uses<'partitions'>,
	code: C,
	{ item }: Target,
	facts: Facts<C>,
): void {
	if (item.kind === 'recovery') {
		raiseAlarm(state, code, item.id, { ...recoveryFacts(item), ...facts });
	} else {
		raisePartitionAlarm(state, code, item.id, facts);
	}
}
