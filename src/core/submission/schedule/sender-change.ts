/**
 * Holds back a new sender while a message of the old one may still land. The two have separate nonces, so the chain
 * would charge for both.
 *
 * Invariant: the old message may be stuck for good, so every wait ends at least 8 epochs before the close.
 *
 * Example: the roster names a new sender, and a deadline closes at epoch 160. When the new sender may sign a partition
 * depends on when the old sender's message for it was first seen.
 *
 *     seen at 104    from 132    28 epochs before the close
 *     seen at 130    from 135    a recent message gets 5 epochs to land
 *     seen at 150    from 152    the proof is urgent
 */

import { limits } from '../../../domain/limits.ts';
import { isPresent, membersWith, senderOf } from '../../membership/index.ts';
import { messagesFor } from '../messages.ts';
import { progressOf, type Target, type Uses } from '../state.ts';
import { isDead } from '../status.ts';
import { isRecovery } from '../targets.ts';
import { isUrgent } from '../timing.ts';

/** Remembers a submitter's message that is refused for its sender. After a restart, the first sync shows it again. */
export function noteOtherSender(state: Uses<'submissions'>, target: Target, address: string, epoch: number): void {
	const progress = progressOf(state, target);
	if (progress.otherSender === null || epoch >= progress.otherSender.epoch) progress.otherSender = { address, epoch };
}

/** True if a message for the target from another sender than the roster's may land soon. */
export function awaitsOtherSender(
	state: Uses<'roster' | 'submissions' | 'messages'>,
	target: Target,
	epoch: number,
): boolean {
	const { miner, close } = target.item;
	if (isUrgent(epoch, close)) return false;
	const known = messagesFor(state, target)
		.filter((message) => !isDead(message))
		.map(({ sender, seenEpoch }) => ({ address: sender, epoch: seenEpoch }));
	// Before each recovery the mpool is read for all of the miner's addresses, which covers an older message.
	const hasTime = !isRecovery(target) && epoch < close - limits.oldSenderEpochs;
	const others = [...known, progressOf(state, target).otherSender]
		.filter((other) => other !== null)
		.filter(({ address }) => address !== senderOf(state, miner));
	if (hasTime) return others.length > 0;
	return others.some((other) => epoch < other.epoch + limits.stuckEpochs);
}

/** True if a submitter on another roster version may be signing for another sender. A roster spreads within seconds. */
export function awaitsRoster(
	state: Uses<'roster' | 'peers'>,
	{ item }: Target,
	readyEpoch: number,
	epoch: number,
): boolean {
	if (epoch >= readyEpoch + limits.turnEpochs || isUrgent(epoch, item.close)) return false;
	const { version } = state.roster.roster;
	return membersWith(state, 'submitter', item.miner).some(
		(id) => (state.peers.get(id)?.record?.envelope.body.rosterVersion ?? version) !== version && isPresent(state, id),
	);
}
