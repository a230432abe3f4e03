/**
 * Creates a message in two steps: `prepare` rereads the chain and estimates gas, then `sign` signs at the chosen nonce.
 * The conditions are checked again after each step.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import type { Submission } from '../../codec/mesh/submission.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import { findShortfall, max } from '../../domain/fees.ts';
import type { CidText, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PostParams } from '../../domain/message.ts';
import type { ChainView, EffectOf, EventOf, PoolMessage } from '../api.ts';
import { markPosted, type Partition } from '../deadlines/index.ts';
import { nameOf, selfHasRole, senderOf } from '../membership/index.ts';
import { emit, logDecision } from '../runtime/index.ts';
import { proofToSend } from './fallback.ts';
import { firstBid, mayLandAt } from './fee-policy.ts';
import { paysMarket } from './funds.ts';
import { estimatedGas, expectedGas, noteEstimate } from './gas.ts';
import { currentHold } from './holds.ts';
import {
	addMessage,
	compareMessages,
	currentMessages,
	isLive,
	pendingMessages,
	trackedMessagesOf,
	viewEpoch,
} from './messages.ts';
import { noteRejection, noteShortfall, pushMessage } from './mpool.ts';
import { mayUseNonce, nextNonce } from './nonces.ts';
import { mustYield } from './precedence.ts';
import { isLastChance, whyNotSign, whyViewUnusable } from './readiness.ts';
import { progressOf, type Sender, type SubmissionContext, senderAt, type Target, type Uses } from './state.ts';
import { isRecovery, raiseTargetAlarm, recentOf, targetOf } from './targets.ts';
import { isAnySubmitterUnavailable, mayLand, whyNotStart } from './turns.ts';
import { acceptIfValid } from './validate.ts';

/** Starts a message for the most urgent partition that is ready. If none is, has the gas of a held proof estimated. */
export function prepareNext(state: SubmissionContext, view: ChainView, sender: Sender): void {
	for (const partition of recentOf(state, view)) {
		const progress = progressOf(state, partition);
		progress.reason = whyNotSign(state, partition, view, sender) ?? whyNotStart(state, view, partition) ?? 'ready';
		if (progress.reason !== 'ready') continue;
		prepare(
			state,
			partition,
			view,
			sender,
			isAnySubmitterUnavailable(state, partition) && !isLastChance(partition, view.epoch),
		);
		return;
	}
	const held = recentOf(state, view).find((partition) => needsEstimate(state, view, partition));
	if (held === undefined) return;
	progressOf(state, held).estimateEpoch = view.epoch + limits.stuckEpochs;
	prepare(state, held, view, sender, false);
	sender.busy &&= { ...sender.busy, isEstimate: true };
}

/** True if the proof is held on a predicted price, and the full node could execute it by now. */
function needsEstimate(state: SubmissionContext, view: ChainView, partition: Partition): boolean {
	const { reason, estimateEpoch } = progressOf(state, partition);
	if (partition.posted || view.epoch < Math.max(estimateEpoch, partition.item.open + limits.submitDelayEpochs))
		return false;
	const proof = reason === currentHold(state, view, partition)?.reason ? proofToSend(state, view, partition) : null;
	return proof !== null && estimatedGas(state, partition, proof.skipped) === undefined;
}

function prepare(
	state: SubmissionContext,
	partition: Partition,
	view: ChainView,
	sender: Sender,
	wantsPool: boolean,
): void {
	const chosen = proofToSend(state, view, partition);
	if (chosen === null) return;
	const { proof, skipped } = chosen;
	// If the view could not read the mpool, do not try again here: every message would wait for the timeout.
	const readsPool = wantsPool && view.sender.pool !== null;
	sender.busy = { work: partition.item.id, nonce: null, skipped, readsPool };
	const nonce = nextNonce(state, view, 0);
	const gasLimit = expectedGas(state, view, partition, skipped);
	emit(state, { type: 'prepare', work: partition.item, proof, skipped, nonce, gasLimit, readsPool });
}

export function onPrepared(state: SubmissionContext, event: EventOf<'prepared'>): void {
	const partition = state.partitions.get(event.work);
	const sender = senderBusyWith(state, event.work);
	if (sender === undefined) return;
	if (partition === undefined) {
		// The partition was retired meanwhile.
		sender.busy = null;
		return;
	}
	const view = state.chain.views.get(partition.item.miner);
	const { skipped = Bitfield.empty } = sender.busy ?? {};
	if (!event.posted && event.isPredicted !== true) noteEstimate(state, partition, skipped, event.gas.limit);
	const chosen = view === undefined ? null : proofToSend(state, view, partition);
	const isViewOutdated =
		event.randomness !== partition.item.randomness ||
		partition.localView !== 'agrees' ||
		!mayLand(event.epoch, partition.item.close) ||
		hasNewMpoolMessage(state, partition, event.pool);
	// Another proof with the same skips needs no new estimate.
	const skipsChanged = chosen?.skipped.equals(skipped) !== true;
	if (
		isViewOutdated ||
		event.posted ||
		chosen === null ||
		skipsChanged ||
		view === undefined ||
		whyViewUnusable(state, view) !== null ||
		whyNotSign(state, partition, view, sender) !== null
	) {
		sender.busy = null;
		if (event.posted) markPosted(partition);
		// The full node is ahead of the view, so a retry before the next view would end the same way.
		else if (isViewOutdated) progressOf(state, partition).retryEpoch = viewEpoch(state, partition) + 1;
		return;
	}
	const isNonceTaken = event.nextNonce > nextNonce(state, view, 0);
	if (isNonceTaken && sender.busy?.readsPool === false && view.sender.pool !== null) {
		// A nonce was taken since the view. Read the mpool to see whether it was for this partition.
		prepare(state, partition, view, sender, true);
		return;
	}
	const params: PostParams = {
		deadline: partition.item.deadline,
		partition: partition.item.partition,
		skipped: chosen.skipped,
		proofType: partition.item.proofType,
		proof: chosen.proof,
		commitEpoch: event.commitEpoch,
		commitRandomness: event.commitRandomness,
	};
	const nonce = nextNonce(state, view, event.nextNonce);
	signNew(state, view, partition, { call: { kind: 'submit-post', params }, nonce, gas: event.gas });
}

/** Prices a message from its estimate and has it signed. One that cannot pay takes no nonce, and is tried again. */
export function signNew(
	state: SubmissionContext,
	view: ChainView,
	target: Target,
	{ call, nonce, gas: estimate }: Pick<EffectOf<'sign'>, 'call' | 'nonce' | 'gas'>,
): void {
	const { id: work, miner, close } = target.item;
	const sender = senderAt(state, view.sender.address);
	const { gas, leastPremium } = firstBid(state, view, target, nonce, estimate);
	const spending = { target, nonce, gasLimit: gas.limit };
	const params = call.kind === 'submit-post' ? call.params : null;
	const isFallback = params !== null && params.proof === progressOf(state, target).fallback?.proof;
	// Skips cost gas. Their sectors may still return, but a waiting message would keep out the cheaper proof.
	const mayGetCheaper =
		params !== null && params.skipped.size > 0 && !isFallback && view.epoch < close - limits.hurryEpochs;
	const pays = mayLandAt(view, gas) && (!mayGetCheaper || paysMarket(state, view, spending));
	if (!pays || gas.premium < leastPremium || mustYield(state, view, sender, spending, call)) {
		sender.busy = null;
		progressOf(state, target).retryEpoch = view.epoch + 1;
		const prices = { ...view, marketPremium: max(view.marketPremium ?? estimate.premium, leastPremium) };
		const what = isRecovery(target) ? 'the recovery' : 'the proof';
		const shortfall = findShortfall({ what, gas: gas.limit }, prices, view.sender);
		if (shortfall !== null) noteShortfall(state, target, shortfall);
		// Pending messages release what they reserve when they land.
		else if (pendingMessages(state, view).length === 0)
			noteRejection(state, target, 'not-enough-funds', `${sender.address} has not enough funds for all due messages`);
		return;
	}
	sender.busy = { work, nonce };
	const why = isFallback ? 'without-recovering-sectors' : 'turn-has-come';
	logDecision(state, 'sign', isRecovery(target) ? 'recovery' : why, { work, facts: { nonce } });
	const assigned = !mayUseNonce(state, view, nonce) && { assignsNonce: true };
	emit(state, { type: 'sign', work, miner, sender: sender.address, call, nonce, gas, ...assigned });
}

/**
 * True if an unknown message for the partition entered the mpool since the view, probably from a submitter across a
 * network split. The next view validates it.
 */
function hasNewMpoolMessage(
	state: Uses<'chain' | 'messages'>,
	{ item }: Partition,
	pool: readonly PoolMessage[],
): boolean {
	const seen = new Set(state.chain.views.get(item.miner)?.sender.pool?.map(({ cid }) => cid));
	return pool.some(
		({ cid, signed, call }) =>
			!seen.has(cid) &&
			!state.messages.has(cid) &&
			signed.message.to === minerAddress(item.miner) &&
			call?.kind === 'submit-post' &&
			call.params.deadline === item.deadline &&
			call.params.partition === item.partition,
	);
}

export function onPrepareFailed(
	state: Uses<'partitions' | 'recoveries' | 'chain' | 'submissions' | 'senders'>,
	{ work: id, code, refused, detail, actor }: EventOf<'prepare-failed'>,
): void {
	const sender = senderBusyWith(state, id);
	const isEstimate = sender?.busy?.isEstimate === true;
	if (sender !== undefined) sender.busy = null;
	const target = targetOf(state, id);
	// Nobody wanted to send a held proof, so its message was not refused.
	if (target === undefined || isEstimate) return;
	if (isRecovery(target)) target.preparing = false;
	// A rejection is likely to repeat for a while. A full node that did not answer may be back at the next head.
	progressOf(state, target).retryEpoch = viewEpoch(state, target) + (refused ? limits.refusedRetryEpochs : 1);
	noteRejection(state, target, code, detail, actor);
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
	// Another submitter or a clone of this node may have signed meanwhile. Discard the message. It has left the node only if
	// the full node assigned its nonce, and then the next view shows it in the mpool.
	if (state.identity.cloned || isRedundant(state, target, submission, replaced)) {
		if (replaced !== undefined) sender.replaceFailedEpoch = viewEpoch(state, target);
		return;
	}
	const message = addMessage(state, target, submission);
	message.proofCheck = 'passed';
	message.signatureCheck = 'passed';
	acceptIfValid(state, submission.cid, message);
	// Records acknowledge only proofs.
	if (!isRecovery(target)) sender.lastSigned = { cid: submission.cid, epoch: viewEpoch(state, target) };
	pushMessage(state, message, 'signed');
}

/**
 * True if a freshly signed message must be discarded, because:
 * - the roster no longer allows this sender or submitter,
 * - the message that it replaces has left its nonce meanwhile,
 * - another partition's message took its nonce,
 * - the partition has a better live message at the same nonce, or
 * - the partition has a live message at another nonce that this one does not replace.
 */
function isRedundant(
	state: Uses<'roster' | 'messages'>,
	target: Target,
	submission: Submission,
	replaced: CidText | undefined,
): boolean {
	const { nonce, from } = submission.signed.message;
	if (from !== senderOf(state, target.item.miner) || !selfHasRole(state, 'submitter', target.item.miner)) return true;
	const { nonce: replacedNonce, status } = (replaced === undefined ? undefined : state.messages.get(replaced)) ?? {};
	if (status?.name === 'yielded') return true;
	const holder = currentMessages(state, from).find((other) => other.nonce === nonce);
	if (replacedNonce !== nonce && holder !== undefined && holder.submission.work !== submission.work) return true;
	for (const other of trackedMessagesOf(state, target).filter(isLive)) {
		if (other.nonce === nonce && compareMessages(other, { nonce, submission }) < 0) return true;
		// A recovery may take several messages.
		if (isRecovery(target)) continue;
		// A message that fills a gap lands before those with higher nonces.
		if (replaced !== undefined && other.nonce > nonce) continue;
		if (other.nonce !== nonce && replacedNonce !== nonce && other.nonce !== replacedNonce) return true;
	}
	return false;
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

function senderBusyWith(state: Uses<'senders'>, work: WorkId): Sender | undefined {
	for (const sender of state.senders.values()) if (sender.busy?.work === work) return sender;
	return undefined;
}
