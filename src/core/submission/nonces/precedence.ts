/**
 * A sender's messages land in nonce order, so a stuck message delays all later ones. This file decides when it yields
 * its nonce. A message that cannot pay the market price yields to a cheaper proof, and a stuck recovery yields to any
 * proof. So does a message that the mpool keeps refusing while it takes the proofs behind it.
 *
 * Invariant: a nonce serves one call at a time. When a message yields, all its versions with other fees end too, or an
 * older one would take its place.
 *
 * Example: the fee limit is 1 FIL. The proof at nonce 7 needs 310 million gas, so its fee cap is at most 3.2 nanoFIL.
 * The base fee rises to 5 nanoFIL, and a proof of 24 million gas becomes ready, which can pay that. The first message
 * yields at once. The cheaper proof takes nonce 7, and the other partition gets a new message when it can pay.
 */

import { marketPrice } from '../../../domain/chain/fees.ts';
import type { MinerCall } from '../../../domain/chain/message.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView } from '../../api.ts';
import { logDecision } from '../../runtime/index.ts';
import { proofToSend } from '../content/fallback.ts';
import { gasOf, replacingPremium } from '../fees/fee-policy.ts';
import { exceedsBalance, paysMarket, type Spending } from '../fees/funds.ts';
import { expectedGas } from '../fees/gas.ts';
import { isLive, markDead, messagesFrom, pendingMessages } from '../messages.ts';
import { dueProofs } from '../schedule/readiness.ts';
import { type Message, progressOf, type Sender, type SubmissionContext, type Target } from '../state.ts';
import { carriesProof, isRecovery, isUnposted, targetOf } from '../targets.ts';
import { mayLand } from '../timing.ts';

/** Frees the nonces of stuck messages. Their targets get new messages afterwards. */
export function yieldNonces(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const byNonce = Map.groupBy(messagesFrom(state, sender.address), ({ nonce }) => nonce);
	for (const message of pendingMessages(state, view)) {
		const versions = byNonce.get(message.nonce) ?? [];
		// Another submitter may have given the nonce to another call.
		const displaced = versions.filter((other) => isDisplacedBy(other, message));
		endVersions(state, displaced);
		if (blocksProof(state, view, sender, message)) endVersions(state, versions);
		const target = targetOf(state, message.submission.work);
		if (target !== undefined && isRefusedAlone(state, view, sender, message, target)) {
			endVersions(state, versions);
			// Its next message would take the same nonce, so that waits until a blocked proof has filled it (nonce-gaps.ts).
			progressOf(state, target).retryEpoch = view.epoch + limits.turnEpochs + 1;
		}
	}
}

/**
 * True if the mpool keeps refusing this message, and another proof could land in its place: one that is not signed yet,
 * or a later one in the mpool. If the mpool has refused them all, another order would not help.
 */
function isRefusedAlone(
	state: SubmissionContext,
	view: ChainView,
	sender: Sender,
	message: Message,
	target: Target,
): boolean {
	const { nonce, seenInMpool, pushAgainEpoch, seenEpoch } = message;
	const keepsFailing = !seenInMpool && pushAgainEpoch !== null && view.epoch >= seenEpoch + limits.turnEpochs;
	if (!keepsFailing || !isLive(message) || progressOf(state, target).rejections < limits.refusalsAlarming) return false;
	if (view.sender.pool?.some(({ signed }) => signed.message.nonce === nonce)) return false;
	if (dueProofs(state, view, sender).length > 0) return true;
	return pendingMessages(state, view).some((other) => {
		const close = targetOf(state, other.submission.work)?.item.close ?? 0;
		const isBlocked = other.nonce > nonce && other.inMpool && carriesProof(other) && isUnposted(state, other);
		return isBlocked && mayLand(view.epoch + limits.turnEpochs, close);
	});
}

/** True if the message is stuck, and a proof would make better use of its nonce. */
function blocksProof(state: SubmissionContext, view: ChainView, sender: Sender, message: Message): boolean {
	const { nonce, submission, seenEpoch } = message;
	const { limit: gasLimit, feeCap } = gasOf(message);
	const isBelowBaseFee = feeCap < view.baseFee;
	const isStuck = isBelowBaseFee || view.epoch >= seenEpoch + limits.turnEpochs;
	const target = targetOf(state, submission.work);
	if (!isStuck || target === undefined) return false;
	// Only unsigned proofs count here. For a signed one, raising the recovery's fee is cheaper than signing it again.
	const holdsUpQueue = isBelowBaseFee || nonce === view.sender.nonce;
	if (isRecovery(target) && holdsUpQueue && dueProofs(state, view, sender).length > 0) return true;
	// Judge the message by its own fee cap first, because its signer may have a higher fee limit than this node.
	const pays = feeCap >= marketPrice(view) && !exceedsBalance(state, view, message);
	return !pays && mustYield(state, view, sender, { target, nonce, gasLimit }, submission.call);
}

/** Marks the live ones among the versions as yielded. The turns of their targets start again. */
function endVersions(state: SubmissionContext, versions: readonly Message[]): void {
	const ended = versions.filter(isLive);
	for (const message of ended) markDead(state, message, { name: 'yielded' });
	const nonceByWork = new Map(ended.map((message) => [message.submission.work, message.nonce]));
	for (const [work, nonce] of nonceByWork) {
		const target = targetOf(state, work);
		if (target !== undefined) progressOf(state, target).readyEpoch = null;
		logDecision(state, 'displaced', 'yielded', { work, facts: { nonce } });
	}
}

/**
 * True if `current` makes another call, and replaces the message in every mpool. With similar premiums, either may
 * land.
 */
function isDisplacedBy(message: Message, current: Message): boolean {
	const isSameCall = message.submission.work === current.submission.work && message.hash === current.hash;
	return !isSameCall && gasOf(current).premium >= replacingPremium(gasOf(message).premium);
}

/**
 * True if the message cannot pay the market, and a proof that can pay more would wait behind it. The fee limit is per
 * message, so a proof that needs less gas can pay more for each unit. That is why this function compares gas.
 */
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
	const signedGas = pendingMessages(state, view)
		.filter((other) => other.nonce > nonce && carriesProof(other) && isUnposted(state, other))
		.map((other) => gasOf(other).limit);
	// The message's own partition may now have another proof to send, with other skips and so other gas (fallback.ts).
	// That proof competes for the nonce too, but the one that the message already carries does not.
	const own = isRecovery(target) ? [] : [target];
	const unsignedGas = [...dueProofs(state, view, sender), ...own].flatMap((partition) => {
		const proof = proofToSend(state, view, partition);
		const isCarried = partition === target && proof?.skipped.size === skips;
		return proof === null || isCarried ? [] : expectedGas(state, view, partition, proof.skipped);
	});
	const waitingGas = [...signedGas, ...unsignedGas];
	if (isRecovery(target)) return waitingGas.length > 0;
	// The waiting proof may be unable to pay the market too. To replace the message, it must still bid 5/4 of its premium
	// (`replacingPremium`). Within the same fee limit, that is possible only with less than 4/5 of its gas.
	const paysMore = (gas: number): boolean =>
		gas * 5 < gasLimit * 4 || paysMarket(state, view, { ...spending, gasLimit: gas });
	return waitingGas.some(paysMore);
}
