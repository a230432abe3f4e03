/**
 * Raises `submission-stuck` when the sender's first pending message has waited too long, and names the likely cause. No
 * advice names `lotus mpool replace`, because the full node may not have the key.
 *
 * Invariant: the alarm and its waiting time belong to the nonce, so a replacement neither repeats nor delays it.
 *
 * Example: a message is signed at epoch 104 and replaced at 109. At 114 its nonce has waited 10 epochs, and the alarm
 * is raised. The message offers more than the market premium, so the alarm says that the full node probably does not
 * relay it.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { findShortfall, pricesText, priceText } from '../../../domain/chain/fees.ts';
import { limits } from '../../../domain/limits.ts';
import type { Diagnosis } from '../../../domain/monitoring/alarms.ts';
import type { ChainView } from '../../api.ts';
import { alarmFacts, clearAlarm, raiseAlarm, updateAlarm } from '../../runtime/index.ts';
import { gasOf, tipOf } from '../fees/fee-policy.ts';
import { firstSeen, isInMpool, messagesFrom, pendingMessages, stuckSubject } from '../messages.ts';
import { hasOwnersGap } from '../nonces/nonces.ts';
import { isBorrowed } from '../schedule/modes.ts';
import type { Message, Sender, SubmissionContext, Uses } from '../state.ts';
import { carriesProof, recoveryFacts } from '../targets.ts';

const RELAY_FIX = {
	advice: "Check the full node's connections, or add another full node to [chain] fallback.",
	step: 'peers',
} as const;

export function reportStuck(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const pending = pendingMessages(state, view);
	const [first] = pending;
	if (first === undefined) return;
	const waited = view.epoch - firstSeen(state, first);
	const needsOperator = hasOwnersGap(view, sender);
	if (waited < limits.stuckAlarmEpochs && !needsOperator) return;
	const diagnosis = needsOperator ? explainOwnersGap(view) : whyStuck(state, view, first);
	const recovery = pending.some(carriesProof) ? undefined : state.recoveries.get(first.submission.work);
	const place = { sender: first.sender, nonce: first.nonce, next: view.sender.nonce };
	const facts = { ...(recovery && recoveryFacts(recovery.item)), ...place, epochs: waited, ...diagnosis };
	// A proof that now waits too may have less time than the recovery.
	const wasRecovery = alarmFacts(state, 'submission-stuck', stuckSubject(first))?.method !== undefined;
	if (wasRecovery && recovery === undefined) clearAlarm(state, 'submission-stuck', stuckSubject(first));
	raiseAlarm(state, 'submission-stuck', stuckSubject(first), { miner: minerAddress(view.miner), ...facts });
	updateAlarm(state, 'submission-stuck', stuckSubject(first), facts);
}

function explainOwnersGap({ sender: { address, nonce } }: ChainView): Diagnosis {
	return {
		reason: `The mesh's proofs wait for nonce ${nonce} of the borrowed key ${address}, and the mpool has no such message`,
		advice: 'Unless another full node has that message, use the nonce for an empty transfer.',
		step: 'fill-nonce',
		target: address,
	};
}

function whyStuck(state: Uses<'messages'>, view: ChainView, message: Message): Diagnosis {
	const what = `message ${message.nonce} of ${view.sender.address}`;
	return message.nonce === view.sender.nonce ? whyNotIncluded(view, message, what) : whyBlocked(state, view, what);
}

/** The message waits for a lower nonce. */
function whyBlocked(state: Uses<'messages'>, view: ChainView, what: string): Diagnosis {
	const { address, nonce: next } = view.sender;
	const isLateAtNext = (other: Message): boolean =>
		other.nonce === next && other.status.name === 'closed' && isInMpool(view, other);
	if (messagesFrom(state, address).some(isLateAtNext)) {
		return {
			reason: `The mesh's ${what} waits behind its own message ${next}, which did not land in time`,
			...RELAY_FIX,
		};
	}
	const remedy = isBorrowed(view)
		? 'never replaces it, because the sender is borrowed'
		: `takes that nonce ${limits.hurryEpochs} epochs before the close`;
	return {
		reason: `The mesh's ${what} waits for nonce ${next}, which the mesh has no message for`,
		advice: `Look for another program's message, and let that program raise its fee. The mesh ${remedy}.`,
		step: 'pending',
		target: address,
	};
}

/** The message has the actor's next nonce, and still no block includes it. */
function whyNotIncluded(view: ChainView, message: Message, what: string): Diagnosis {
	const gas = gasOf(message);
	const shortfall = findShortfall({ what, gas: gas.limit }, view, view.sender);
	if (shortfall !== null) return shortfall;
	const paid = `The mesh's ${what} offers a premium of ${priceText(gas.premium)}, and the last tipsets had ${pricesText(view)}`;
	if (view.marketPremium === undefined) {
		return {
			reason: `${paid}. The full node does not tell what other messages pay`,
			advice: `Allow GasEstimateGasPremium and ChainGetMessagesInTipset in the full node's proxy. ${RELAY_FIX.advice}`,
			step: RELAY_FIX.step,
		};
	}
	if (tipOf(view, gas) > view.marketPremium)
		return { reason: `${paid}. The full node probably does not relay the message`, ...RELAY_FIX };
	return { reason: paid, advice: 'The mesh keeps raising the premium. Follow it with `poster-node claims --detail`.' };
}
