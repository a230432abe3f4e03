/**
 * A sender's messages land in nonce order. So a message that cannot pay leaves its nonce to a cheaper proof, and a
 * stuck recovery leaves it to any proof. A nonce has one intent: when it changes, all earlier versions end together.
 */

import { marketPrice } from '../../domain/fees.ts';
import { limits } from '../../domain/limits.ts';
import type { MinerCall } from '../../domain/message.ts';
import type { ChainView } from '../api.ts';
import { logDecision } from '../runtime/index.ts';
import { proofToSend } from './fallback.ts';
import { gasOf, replacingPremium } from './fee-policy.ts';
import { exceedsBalance, paysMarket, type Spending } from './funds.ts';
import { expectedGas } from './gas.ts';
import { isLive, markDead, messagesFrom, pendingMessages } from './messages.ts';
import { dueProofs } from './readiness.ts';
import { type Message, progressOf, type Sender, type SubmissionContext } from './state.ts';
import { carriesProof, isPosted, isRecovery, targetOf } from './targets.ts';

/** Frees the nonces of stuck messages. Their targets get new messages afterwards. */
export function yieldNonces(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const byNonce = Map.groupBy(messagesFrom(state, sender.address), ({ nonce }) => nonce);
	for (const message of pendingMessages(state, view)) {
		const { nonce, submission, seenEpoch } = message;
		const { limit: gasLimit, feeCap } = gasOf(message);
		const versions = byNonce.get(nonce) ?? [];
		// Another submitter may have changed the intent.
		endVersions(
			state,
			versions.filter((other) => isDisplacedBy(other, message)),
		);
		const isUnderpriced = feeCap < view.baseFee;
		if (!isUnderpriced && view.epoch < seenEpoch + limits.turnEpochs) continue;
		const target = targetOf(state, submission.work);
		if (target === undefined) continue;
		// For a proof that is already signed, raising the recovery's fee is cheaper than signing the proof again.
		const isInTheWay =
			isRecovery(target) && (isUnderpriced || nonce === view.sender.nonce) && dueProofs(state, view, sender).length > 0;
		// Its signer may have a higher fee limit than this node.
		const pays = feeCap >= marketPrice(view) && !exceedsBalance(state, view, message);
		if (!isInTheWay && (pays || !mustYield(state, view, sender, { target, nonce, gasLimit }, submission.call)))
			continue;
		endVersions(state, versions);
	}
}

/** Ends those that are live. The turns of their targets start again. */
function endVersions(state: SubmissionContext, versions: readonly Message[]): void {
	const ended = versions.filter(isLive);
	for (const message of ended) markDead(state, message, { name: 'yielded' });
	for (const [work, nonce] of new Map(ended.map((message) => [message.submission.work, message.nonce]))) {
		const target = targetOf(state, work);
		if (target !== undefined) progressOf(state, target).readyEpoch = null;
		logDecision(state, 'displaced', 'yielded', { work, facts: { nonce } });
	}
}

/** True if `current` makes another call, and replaces the message in every mpool. With similar premiums, either may land. */
function isDisplacedBy(message: Message, current: Message): boolean {
	const isSameCall = message.submission.work === current.submission.work && message.hash === current.hash;
	return !isSameCall && gasOf(current).premium >= replacingPremium(gasOf(message).premium);
}

/** True if the message cannot pay the market, and a proof that can pay more would wait behind it. */
export function mustYield(
	state: SubmissionContext,
	view: ChainView,
	sender: Sender,
	spending: Spending,
	call: MinerCall,
): boolean {
	if (paysMarket(state, view, spending)) return false;
	const { target, nonce, gasLimit } = spending;
	const skips = call.kind === 'submit-post' ? call.params.skipped.size : 0;
	const signed = pendingMessages(state, view)
		.filter((other) => other.nonce > nonce && carriesProof(other) && !isProven(state, other))
		.map((other) => gasOf(other).limit);
	// The partition's own fallback counts too.
	const unsigned = [...dueProofs(state, view, sender), ...(isRecovery(target) ? [] : [target])].flatMap((partition) => {
		const proof = proofToSend(state, view, partition);
		const isSame = partition === target && proof?.skipped.size === skips;
		return proof === null || isSame ? [] : expectedGas(state, view, partition, proof.skipped);
	});
	// A proof that cannot pay the market either must need a fifth less gas to outbid the message within the same limit.
	const paysMore = (gas: number): boolean =>
		gas * 5 < gasLimit * 4 || paysMarket(state, view, { ...spending, gasLimit: gas });
	return [...signed, ...unsigned].some((gas) => isRecovery(target) || paysMore(gas));
}

function isProven(state: SubmissionContext, { submission }: Message): boolean {
	const target = targetOf(state, submission.work);
	return target === undefined || isPosted(target);
}
