/**
 * Decides when a pending message is stuck, and has it signed again at the price that fee-policy.ts gives. Its signer
 * acts first, and the other submitters follow one step apart (timing.ts).
 *
 * Invariant: a replacement has the same nonce and the same call, so only one version is ever paid for.
 *
 * Example: alpha signs a message with a premium of 100 attoFIL at epoch 104. It is in the mpool, but blocks take only
 * messages that pay 300. The full node reports a market premium of zero, and the deadline closes at 160.
 *
 *     109    it has waited 5 epochs, and nothing has landed    alpha replaces it with a premium of 200
 *     114    the replacement has waited 5 epochs               alpha replaces it with a premium of 400
 *
 * Had alpha died, beta would have made the first replacement at 111.
 */

import { limits } from '../../../domain/limits.ts';
import type { ChainView, EffectOf } from '../../api.ts';
import { emit, logDecision } from '../../runtime/index.ts';
import { currentMessages, firstSeen, isInMpool, pendingMessages } from '../messages.ts';
import { hasOwnersGap, mayUseNonce } from '../nonces/nonces.ts';
import { isBorrowed } from '../schedule/modes.ts';
import { isSigner, rankForMessage } from '../schedule/turns.ts';
import { type Message, type Sender, type SubmissionContext, senderAt, type Target, type Uses } from '../state.ts';
import { isRecovery, targetOf } from '../targets.ts';
import { isUrgent, landingEpochs, mayLand, rankStep } from '../timing.ts';
import { gasOf, replacementPrice } from './fee-policy.ts';

/** Replaces at most one pending message, lowest nonce first. */
export function replaceStuck(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const pending = pendingMessages(state, view);
	const [first] = pending;
	if (first === undefined || !canHigherBidHelp(view, sender, first) || !maySignReplacement(view, sender)) return;
	const queueWait = view.epoch - firstSeen(state, first);
	const isSlow = isQueueTooSlow(state, view, pending);
	for (const message of pending.filter(({ nonce, submission }) => mayUseNonce(state, view, nonce, submission.call))) {
		const target = targetOf(state, message.submission.work);
		if (target === undefined || !mayLand(view.epoch, target.item.close) || !isSigner(state, target)) continue;
		// A recovery is as urgent as the proofs that wait behind it.
		const close = isRecovery(target) ? Math.min(...pending.map((other) => closeOf(state, other))) : target.item.close;
		const waits = waitsOf(view, close, rankForMessage(state, message, target));
		const age = view.epoch - message.seenEpoch;
		// No block includes a message whose fee cap is below the base fee, so it needs no time to land.
		const isBelowBaseFee = gasOf(message).feeCap < view.baseFee;
		const isStuck = isBelowBaseFee ? age >= waits.turn : age >= waits.landing && queueWait >= waits.stuck;
		if (!isStuck) continue;
		const hasCompeted = isInMpool(view, message) || message.outbid;
		const isOutbid = hasCompeted && isSlow && age >= waits.stuck;
		const price = replacementPrice(state, view, message, target, isOutbid ? close : null);
		if (price === null) continue;
		// A replacement carries the same proof, even if a better one is known by now.
		const { call } = message.submission;
		signReplacement(state, message, target, { call, nonce: message.nonce, gas: price.gas }, price.why);
		return;
	}
}

/** How many epochs this node waits before it replaces a message. */
interface Waits {
	/** For the submitters that rank before it. The other two waits include this one. */
	readonly turn: number;
	/** For each version of the message to land. */
	readonly landing: number;
	/** Until the message counts as stuck. */
	readonly stuck: number;
}

function waitsOf(view: ChainView, close: number, rank: number): Waits {
	const turn = rank * rankStep(view.epoch, close);
	const landing = turn + landingEpochs(view, close);
	const stuck = isUrgent(view.epoch, close) ? landing : turn + limits.stuckEpochs;
	return { turn, landing, stuck };
}

/** False if the mesh's first message waits behind a gap, where no price makes it land. */
function canHigherBidHelp(view: ChainView, sender: Sender, first: Message): boolean {
	if (first.nonce === view.sender.nonce) return true;
	// The mesh cannot take the nonces of a borrowed sender's owner, but its bid pays for those messages too: a block
	// producer ranks a sender's messages together (Lotus `createMessageChains`).
	return isBorrowed(view) && !hasOwnersGap(view, sender);
}

/** A sender signs one message at a time, and pauses after a replacement that could not be signed or was discarded. */
export function maySignReplacement(view: ChainView, sender: Sender): boolean {
	return sender.busy === null && view.epoch >= sender.replaceFailedEpoch + limits.turnEpochs;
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
	const period = limits.stuckEpochs;
	const landed = currentMessages(state, view.sender.address).filter(
		({ passedEpoch }) => (passedEpoch ?? -1) > view.epoch - period,
	).length;
	return pending.some((message, ahead) => {
		const epochsLeft = closeOf(state, message) - limits.lastEpochs - view.epoch;
		// Compares the rate that it needs, (ahead + 1) / epochsLeft, with the recent one, landed / period.
		return (ahead + 1) * period > landed * epochsLeft;
	});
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
