/**
 * The second of the two steps that create a message, after prepare.ts or declare.ts. This file prices the message, has
 * it signed, and checks that it is still needed when the signature arrives.
 *
 * Invariant: a message is stored before it is published or pushed, so a restart cannot forget a message that may land.
 * The exception is a borrowed sender's new message, which the full node pushes as it signs.
 *
 * Example: alpha has partition 0 signed at nonce 7. Before its wallet answers, it accepts beta's message for partition
 * 1 with the same nonce. So alpha discards its own message, and prepares partition 0 again for nonce 8.
 */

import { equalBytes } from '../../../codec/cbor.ts';
import { encodeMinerCall } from '../../../codec/chain/miner-params.ts';
import type { Submission } from '../../../codec/mesh/submission.ts';
import { findShortfall, max } from '../../../domain/chain/fees.ts';
import { FIRST_ACTOR_EXIT, type MinerCall } from '../../../domain/chain/message.ts';
import type { CidText } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView, EffectOf, EventOf } from '../../api.ts';
import { nameOf, selfHasRole, senderOf } from '../../membership/index.ts';
import { emit, logDecision } from '../../runtime/index.ts';
import { firstBid, mayLandAt } from '../fees/fee-policy.ts';
import { paysMarket, type Spending } from '../fees/funds.ts';
import {
	addMessage,
	compareMessages,
	currentMessages,
	headEpoch,
	isLive,
	pendingMessages,
	trackedMessagesOf,
	viewEpoch,
} from '../messages.ts';
import { mayUseNonce } from '../nonces/nonces.ts';
import { mustYield } from '../nonces/precedence.ts';
import { acceptIfValid } from '../peers/validate.ts';
import { progressOf, type SubmissionContext, senderAt, senderBusyWith, type Target, type Uses } from '../state.ts';
import { isRecovery, raiseTargetAlarm, targetOf } from '../targets.ts';
import { isUrgent } from '../timing.ts';
import { noteRejection, noteShortfall, pushMessage } from './mpool.ts';

/** Without an estimate, a call that the actor has refused on chain is paid for this often in all. */
const PAID_REFUSALS = 2;

type NewMessage = Pick<EffectOf<'sign'>, 'call' | 'nonce' | 'gas'> & { readonly isPredicted?: boolean | undefined };

/** Prices a message from its estimate and has it signed. One that cannot pay takes no nonce, and is tried again. */
export function signNew(
	state: SubmissionContext,
	view: ChainView,
	target: Target,
	{ call, nonce, gas: estimate, isPredicted }: NewMessage,
): void {
	const { id: work, miner } = target.item;
	const sender = senderAt(state, view.sender.address);
	if (isPredicted && wouldFailAgain(state, view, target, call)) {
		sender.busy = null;
		progressOf(state, target).retryEpoch = view.epoch + limits.refusedRetryEpochs;
		return;
	}
	const { gas, leastPremium } = firstBid(state, view, target, nonce, estimate);
	const spending = { target, nonce, gasLimit: gas.limit };
	const canLand = mayLandAt(view, gas) && gas.premium >= leastPremium;
	const awaitsCheaperProof = mayGetCheaper(state, view, target, call) && !paysMarket(state, view, spending);
	if (!canLand || awaitsCheaperProof || mustYield(state, view, sender, spending, call)) {
		sender.busy = null;
		progressOf(state, target).retryEpoch = view.epoch + 1;
		const neededPremium = max(view.marketPremium ?? estimate.premium, leastPremium);
		reportUnpaid(state, view, spending, neededPremium);
		return;
	}
	sender.busy = { work, nonce };
	const why = isFallback(state, target, call) ? 'without-recovering-sectors' : 'turn-has-come';
	logDecision(state, 'sign', isRecovery(target) ? 'recovery' : why, { work, facts: { nonce } });
	// The full node assigns a borrowed sender's free nonces (nonces.ts).
	const assigned = !mayUseNonce(state, view, nonce, call) && { assignsNonce: true };
	emit(state, { type: 'sign', work, miner, sender: sender.address, call, nonce, gas, ...assigned });
}

/**
 * An estimate shows for free that the actor refuses a call. Without one we find out by paying, so we stop until
 * something changes: the call, the sender or the sender's fault. `submission-fails` has told the operator by then.
 */
function wouldFailAgain(state: SubmissionContext, view: ChainView, target: Target, call: MinerCall): boolean {
	const progress = progressOf(state, target);
	// The figures of a shortfall change with every base fee.
	const text = view.sender.fault?.code ?? view.sender.fault?.reason ?? '';
	progress.senderFault ??= { text, sinceEpoch: -1 };
	if (progress.senderFault.text !== text) progress.senderFault = { text, sinceEpoch: view.epoch };
	const { sinceEpoch } = progress.senderFault;
	const { params } = encodeMinerCall(call);
	const refused = trackedMessagesOf(state, target)
		.filter(({ status }) => status.name === 'failed' && status.exitCode >= FIRST_ACTOR_EXIT)
		.filter(
			({ seenEpoch, submission }) => seenEpoch >= sinceEpoch && equalBytes(submission.signed.message.params, params),
		);
	return refused.length >= PAID_REFUSALS;
}

/**
 * Skips cost gas, and their sectors may still return. A message that waits in the mpool would keep out the cheaper
 * proof.
 */
function mayGetCheaper(state: Uses<'submissions'>, view: ChainView, target: Target, call: MinerCall): boolean {
	const hasSkips = call.kind === 'submit-post' && call.params.skipped.size > 0;
	return hasSkips && !isFallback(state, target, call) && !isUrgent(view.epoch, target.item.close);
}

function isFallback(state: Uses<'submissions'>, target: Target, call: MinerCall): boolean {
	return call.kind === 'submit-post' && call.params.proof === progressOf(state, target).fallback?.proof;
}

/** Tells the operator whether the fee limit or the balance is too low for a message that was not signed. */
function reportUnpaid(
	state: SubmissionContext,
	view: ChainView,
	{ target, gasLimit }: Spending,
	premium: bigint,
): void {
	const what = isRecovery(target) ? 'the recovery' : 'the proof';
	const shortfall = findShortfall({ what, gas: gasLimit }, { ...view, marketPremium: premium }, view.sender);
	if (shortfall !== null) {
		noteShortfall(state, target, shortfall);
		return;
	}
	// Pending messages release what they reserve when they land.
	if (pendingMessages(state, view).length > 0) return;
	noteRejection(state, target, 'not-enough-funds', `${view.sender.address} has not enough funds for all due messages`);
}

/** Stores, publishes and pushes the message, in that order, so that any node that has it can take over. */
export function onSigned(state: SubmissionContext, { submission }: EventOf<'signed'>): void {
	const target = targetOf(state, submission.work);
	const sender = senderBusyWith(state, submission.work);
	if (sender === undefined) return;
	const replaced = sender.busy?.replaces;
	sender.busy = null;
	state.dirty = true;
	if (target === undefined) return;
	// Another submitter or a clone of this node may have signed meanwhile. Discard the message. It has left the node only
	// if the full node assigned its nonce, and then the next view shows it in the mpool.
	if (state.identity.cloned || isRedundant(state, target, submission, replaced)) {
		if (replaced !== undefined) sender.replaceFailedEpoch = viewEpoch(state, target);
		return;
	}
	// Counted from an old view, the message would seem stuck from the start.
	const message = addMessage(state, target, submission, headEpoch(state, target));
	message.proofCheck = 'passed';
	message.signatureCheck = 'passed';
	acceptIfValid(state, submission.cid, message);
	// The next nonce waits until peers acknowledge this message, and their heartbeat records list only proofs.
	if (!isRecovery(target)) sender.lastSigned = { cid: submission.cid, epoch: viewEpoch(state, target) };
	pushMessage(state, message, 'signed');
}

/** True if something that happened during signing makes the fresh message useless, or a second payment. */
function isRedundant(
	state: Uses<'roster' | 'messages'>,
	target: Target,
	submission: Submission,
	replacedCid: CidText | undefined,
): boolean {
	const { miner } = target.item;
	const { nonce, from } = submission.signed.message;
	const isInRoster = from === senderOf(state, miner) && selfHasRole(state, 'submitter', miner);
	if (!isInRoster) return true;
	const replaced = replacedCid === undefined ? undefined : state.messages.get(replacedCid);
	if (replaced?.status.name === 'yielded') return true;

	const live = trackedMessagesOf(state, target).filter(isLive);
	const hasBetterVersion = live.some(
		(other) => other.nonce === nonce && compareMessages(other, { nonce, submission }) < 0,
	);
	if (hasBetterVersion) return true;
	// Raising a fee uses no further nonce.
	if (replaced?.nonce === nonce) return false;
	const holder = currentMessages(state, from).find((other) => other.nonce === nonce);
	const isNonceTaken = holder !== undefined && holder.submission.work !== submission.work;
	if (isNonceTaken) return true;
	// A recovery may take several messages.
	if (isRecovery(target)) return false;
	if (replacedCid === undefined) return live.some((other) => other.nonce !== nonce);
	// The message fills a gap, so it is meant to land before the partition's messages with higher nonces.
	return live.some((other) => other.nonce < nonce && other.nonce !== replaced?.nonce);
}

export function onSignFailed(
	state: Uses<'roster' | 'partitions' | 'recoveries' | 'chain' | 'submissions' | 'senders'>,
	{ work: id, code, cause }: EventOf<'sign-failed'>,
): void {
	const sender = senderBusyWith(state, id);
	const replaced = sender?.busy?.replaces;
	if (sender !== undefined) sender.busy = null;
	const target = targetOf(state, id);
	if (target === undefined) return;
	const epoch = viewEpoch(state, target);
	if (sender !== undefined && replaced !== undefined) sender.replaceFailedEpoch = epoch;
	progressOf(state, target).retryEpoch = epoch + 1;
	logDecision(state, 'submission-refused', code, { work: id });
	const node = nameOf(state, state.config.self);
	const reason = `${node} has no key for the miner's current sender`;
	raiseTargetAlarm(state, 'submission-refused', target, {
		code,
		detail: `signing failed on ${node}`,
		reason,
		...cause,
	});
}
