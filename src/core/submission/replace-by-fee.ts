/** Replaces messages that are stuck in the mpool, and reports those that stay stuck. */

import { minerAddress } from '../../codec/chain/address.ts';
import type { Diagnosis } from '../../domain/alarms.ts';
import { findShortfall, pricesText, priceText } from '../../domain/fees.ts';
import { limits } from '../../domain/limits.ts';
import type { ChainView, EffectOf } from '../api.ts';
import { emit, logDecision, raiseAlarm, updateAlarm } from '../runtime/index.ts';
import { gasOf, replacementPrice, tipOf } from './fee-policy.ts';
import { currentMessages, firstSeen, isInMpool, messagesFrom, pendingMessages, stuckSubject } from './messages.ts';
import { isBorrowed } from './modes.ts';
import { mayUseNonce } from './nonces.ts';
import { type Message, type Sender, type SubmissionContext, senderAt, type Target, type Uses } from './state.ts';
import { isRecovery, targetOf } from './targets.ts';
import { isSigner, landingEpochs, mayLand, rankForMessage, rankStep } from './turns.ts';

/** A message leaves the mpool one epoch before the state shows its nonce as used. */
const GAP_EPOCHS = 2;

/**
 * If the mesh's first message has waited too long, replaces one pending message, lowest nonce first. Each version has
 * a few epochs to land, fewer near the close.
 */
export function replaceStuck(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const pending = pendingMessages(state, view);
	const [first] = pending;
	if (first === undefined) return;
	const waited = view.epoch - firstSeen(state, first);
	const gap = lendersGap(view, sender);
	if (waited >= limits.stuckAlarmEpochs || gap !== null) {
		const facts = {
			sender: first.sender,
			nonce: first.nonce,
			next: view.sender.nonce,
			epochs: waited,
			...(gap ?? whyStuck(state, view, first)),
		};
		raiseAlarm(state, 'submission-stuck', stuckSubject(first), { miner: minerAddress(view.miner), ...facts });
		updateAlarm(state, 'submission-stuck', stuckSubject(first), facts);
	}
	// The mesh cannot take the nonces of a lender's messages, but its bid pays for them too: a block producer ranks a
	// sender's messages together (Lotus `createMessageChains`). No bid helps behind a gap.
	if (first.nonce !== view.sender.nonce && (!isBorrowed(view) || gap !== null)) return;
	if (sender.busy !== null || view.epoch - sender.replaceFailedEpoch < limits.turnEpochs) return;
	const isSlow = isQueueTooSlow(state, view, pending);
	for (const message of pending.filter(({ nonce }) => mayUseNonce(state, view, nonce))) {
		const target = targetOf(state, message.submission.work);
		if (target === undefined || !mayLand(view.epoch, target.item.close) || !isSigner(state, target)) continue;
		// A recovery is as urgent as the proofs that wait behind it.
		const close = Math.min(...(isRecovery(target) ? pending : [message]).map((other) => closeOf(state, other)));
		const isUrgent = view.epoch >= close - limits.hurryEpochs;
		const turn = rankForMessage(state, message, target) * rankStep(view.epoch, close);
		const least = landingEpochs(view, close) + turn;
		const timeout = isUrgent ? least : limits.stuckEpochs + turn;
		const age = view.epoch - message.seenEpoch;
		// No block includes a message whose fee cap is below the base fee, so it needs no time to land.
		if (gasOf(message).feeCap < view.baseFee ? age < turn : waited < timeout || age < least) continue;
		const isOutbid = isSlow && age >= timeout && (isInMpool(view, message) || message.outbid);
		const price = replacementPrice(state, view, message, target, isOutbid ? close : null);
		if (price === null) continue;
		// A replacement carries the same proof, even if a better one is known by now.
		const { call } = message.submission;
		signReplacement(state, message, target, { call, nonce: message.nonce, gas: price.gas }, price.why);
		return;
	}
}

/** The full node's counter stays ahead after its mpool loses a message, and only the operator may use that nonce. */
function lendersGap(view: ChainView, { gap }: Sender): Diagnosis | null {
	const { address, nonce } = view.sender;
	if (!isBorrowed(view) || gap?.nonce !== nonce || view.epoch - (gap.freeEpoch ?? view.epoch) < GAP_EPOCHS) return null;
	return {
		reason: `The mesh's proofs wait for nonce ${nonce} of the borrowed key ${address}, and the mpool has no such message`,
		advice: 'Unless another full node has that message, use the nonce for an empty transfer.',
		step: 'fill-nonce',
		target: address,
	};
}

const RELAY_FIX = {
	advice: "Check the full node's connections, or add another full node to [chain] fallback.",
	step: 'peers',
} as const;

/** The cause and the fix. `lotus mpool replace` is no fix, because the full node may not have the key. */
function whyStuck(state: Uses<'messages'>, view: ChainView, message: Message): Diagnosis {
	const { address, nonce: next } = view.sender;
	const what = `message ${message.nonce} of ${address}`;
	if (message.nonce !== next) {
		const isOwn = (other: Message): boolean =>
			other.nonce === next && other.status.name === 'closed' && isInMpool(view, other);
		if (messagesFrom(state, address).some(isOwn)) {
			return {
				reason: `The mesh's ${what} waits behind its own message ${next}, which did not land in time`,
				...RELAY_FIX,
			};
		}
		return {
			reason: `The mesh's ${what} waits for nonce ${next}, which the mesh has no message for`,
			advice: `Look for another program's message, and let that program raise its fee. The mesh ${isBorrowed(view) ? 'never replaces it, because the sender is borrowed' : `takes that nonce ${limits.hurryEpochs} epochs before the close`}.`,
			step: 'pending',
			target: address,
		};
	}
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
	return tipOf(view, gas) > view.marketPremium
		? {
				reason: `${paid}. The full node probably does not relay the message`,
				...RELAY_FIX,
			}
		: { reason: paid, advice: 'The mesh keeps raising the premium. Follow it with `poster-node claims --detail`.' };
}

/**
 * True if the pending messages will not land in time at the recent inclusion rate. A long queue alone does not raise
 * premiums.
 */
function isQueueTooSlow(
	state: Uses<'partitions' | 'recoveries' | 'messages'>,
	view: ChainView,
	pending: readonly Message[],
): boolean {
	const since = view.epoch - limits.stuckEpochs;
	const passed = currentMessages(state, view.sender.address).filter(
		({ passedEpoch }) => (passedEpoch ?? -1) > since,
	).length;
	return pending.some(
		(message, place) =>
			(place + 1) * limits.stuckEpochs > passed * (closeOf(state, message) - limits.lastEpochs - view.epoch),
	);
}

function closeOf(state: Uses<'partitions' | 'recoveries'>, { submission }: Message): number {
	return targetOf(state, submission.work)?.item.close ?? Number.MAX_SAFE_INTEGER;
}

/** Signs a message in place of `message`, or ahead of it. */
export function signReplacement(
	state: Uses<'senders'>,
	message: Message,
	{ item: { id: work, miner } }: Target,
	replacement: Pick<EffectOf<'sign'>, 'call' | 'nonce' | 'gas'>,
	why: string,
): void {
	const { nonce } = replacement;
	senderAt(state, message.sender).busy = { work, nonce, replaces: message.submission.cid };
	logDecision(state, 'replace', why, { work, facts: { nonce } });
	emit(state, { type: 'sign', work, miner, sender: message.sender, ...replacement });
}
