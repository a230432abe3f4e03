/**
 * Follows the messages of a miner's previous sender, which can still land. sender-change.ts decides how long the new
 * sender waits for them.
 *
 * Invariant: such a message is only searched for. It is never pushed or replaced.
 *
 * Example: a message is signed at epoch 104, and the roster then names a new sender. The node searches for the message
 * in every epoch. If the search of epoch 114 does not find it either, `submission-stuck` says when the new sender takes
 * over.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView } from '../../api.ts';
import { clearAlarm, raiseAlarm } from '../../runtime/index.ts';
import { currentMessages, sendersTo, stuckSubject } from '../messages.ts';
import type { Message, Uses } from '../state.ts';
import { carriesProof, isPosted, targetOf } from '../targets.ts';
import { searchMessage } from './inclusion.ts';

type Tracking = Uses<'partitions' | 'recoveries' | 'senders' | 'messages'>;

export function trackOldSenders(state: Tracking, view: ChainView): void {
	for (const address of sendersTo(state, view.miner)) {
		const messages = address === view.sender.address ? [] : currentMessages(state, address);
		const [first] = messages;
		if (first !== undefined) trackOldSender(state, view, first, messages);
	}
}

/**
 * No view shows a previous sender's nonce, so its messages are searched for until they are confirmed, dead or
 * forgotten.
 */
function trackOldSender(state: Tracking, view: ChainView, first: Message, messages: readonly Message[]): void {
	let isStuck = false;
	for (const message of messages.filter(({ status }) => status.name !== 'confirmed')) {
		const target = targetOf(state, message.submission.work);
		if (target === undefined) continue;
		const { close } = target.item;
		const isAwaited =
			message.status.name === 'pending' && carriesProof(message) && !isPosted(target) && view.epoch < close;
		const interval = view.epoch < close ? 1 : limits.stuckEpochs;
		if (!message.searching && view.epoch >= message.searchedEpoch + interval)
			searchMessage(state, message, target, view.epoch);
		const epochs = message.lookedUpEpoch - message.seenEpoch;
		if (!isAwaited || epochs < limits.stuckAlarmEpochs) continue;
		isStuck = true;
		const { nonce, sender } = message;
		raiseAlarm(state, 'submission-stuck', stuckSubject(first), {
			miner: minerAddress(view.miner),
			sender,
			nonce,
			next: nonce,
			epochs,
			reason: `Message ${nonce} of the previous sender ${sender} has not landed, and the mesh can no longer replace it`,
			advice: `${view.sender.address} sends the proof again from epoch ${close - limits.oldSenderEpochs}. Follow it with \`poster-node claims --detail\`.`,
		});
	}
	if (!isStuck) clearAlarm(state, 'submission-stuck', stuckSubject(first));
}
