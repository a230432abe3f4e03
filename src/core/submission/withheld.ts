/**
 * Decides what becomes of the messages that this node signed in a previous run. After a crash, such a message may be
 * unknown to the peers, which may since have signed the partition at another nonce. Pushing it would then pay twice.
 *
 * Invariant: a message that nobody else knows is neither pushed nor published until this node has synced and found no
 * rival for its partition or nonce. That wait ends 3 epochs before the close.
 *
 * Example: alpha stores a message for partition 0, and crashes before anyone receives it. At its turn, beta signs the
 * partition. When alpha restarts, its first sync brings beta's message, so it marks its own as `superseded`. Had beta
 * signed nothing, alpha would have released its message after that sync.
 */

import type { ChainView } from '../api.ts';
import { isSynced } from '../membership/index.ts';
import { logDecision } from '../runtime/index.ts';
import { awaitsValidation, isLive, isNonceUsed, markDead, messagesFrom } from './messages.ts';
import { isKnownElsewhere } from './nonces/nonces.ts';
import { acceptIfValid } from './peers/validate.ts';
import type { Message, Sender, SubmissionContext } from './state.ts';
import { isDead } from './status.ts';
import { isLastChance } from './timing.ts';

/** Releases withheld messages that are known elsewhere or still needed, and marks the superseded ones dead. */
export function resolveWithheld(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const known = messagesFrom(state, sender.address);
	// Release a dead message too if peers know it, or they would keep sending it.
	for (const message of known) {
		if (message.withheld && isDead(message) && isKnownElsewhere(state, message)) release(state, message);
	}
	const held = known.filter((message) => message.withheld && !isDead(message));
	if (held.length === 0) return;
	const others = known.filter((message) => !message.withheld && !isDead(message));
	for (const message of held) {
		const partition = state.partitions.get(message.submission.work);
		if (partition === undefined) continue;
		// Withholding can no longer prevent a payment.
		if (isKnownElsewhere(state, message) || isNonceUsed(view, message)) {
			release(state, message);
			continue;
		}
		const rivals = others.filter((other) => isRival(other, message));
		if (partition.posted || rivals.some(isLive)) {
			markDead(state, message, { name: 'superseded' });
			logDecision(state, 'displaced', 'superseded', { work: partition.item.id, facts: { nonce: message.nonce } });
			continue;
		}
		// A rival may still turn up, in the first sync or among the messages that are being validated.
		const hasTime = !isLastChance(view.epoch, partition.item.close);
		if (hasTime && (!isSynced(state) || rivals.some(awaitsValidation))) continue;
		// Treat it as just signed, so that the next nonce waits for its acknowledgement.
		sender.lastSigned = { cid: message.submission.cid, epoch: view.epoch };
		release(state, message);
	}
}

function release(state: SubmissionContext, message: Message): void {
	message.withheld = false;
	acceptIfValid(state, message.submission.cid, message);
}

function isRival(other: Message, { submission, nonce }: Message): boolean {
	return other.submission.work === submission.work || other.nonce === nonce;
}
