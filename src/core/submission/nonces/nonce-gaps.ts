/**
 * A sender's messages land in nonce order, so a nonce at which nothing lands blocks every later proof. Such a gap
 * appears when a message misses its deadline, or when an external message, which no member signed, is stuck. This file
 * fills the gap by the cheapest means. The last resort is to sign a blocked proof again at the gap's nonce. Its first
 * message then fails on chain, so the partition is paid for twice (docs/development/adr/0013).
 *
 * Invariant: an external message that the mesh has seen in the mpool is replaced only for a proof, only in the last 8
 * epochs before that proof's close, and never if the sender is borrowed. Two kinds count as no message (nonces.ts): a
 * proof for a closed deadline, and a borrowed sender's proof that pays less than the market. A recovery never replaces
 * the latter while a partition may need it.
 *
 * Example: a proof that closes at epoch 160 waits at nonce 8. From epoch 110, the chain expects nonce 7.
 *
 *     what has nonce 7                                   from    the first submitter
 *     nothing                                            112     signs the proof again at 7
 *     its proof for a closed deadline, not in the mpool  112     pushes that message again
 *     the same, and the pushes have not helped           115     signs the proof again at 7
 *     its proof for a closed deadline, in the mpool      115     signs the proof again at 7, with a higher premium
 *     an external message                                152     signs the proof again at 7, with a higher premium
 *
 * Before epoch 152, nothing is signed again while another partition is about to get a message. That one takes nonce 7.
 */

import type { MinerCall } from '../../../domain/chain/message.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView } from '../../api.ts';
import { bidAt, gasOf, mayLandAt } from '../fees/fee-policy.ts';
import { projectedBaseFee } from '../fees/funds.ts';
import { maySignReplacement, signReplacement } from '../fees/replace-by-fee.ts';
import { currentMessages, isInMpool, isLive, messagesFrom } from '../messages.ts';
import { isBorrowed } from '../schedule/modes.ts';
import { dueProofs } from '../schedule/readiness.ts';
import { availableSubmitters, isSigner } from '../schedule/turns.ts';
import { pushMessage } from '../sending/mpool.ts';
import type { Message, Sender, SubmissionContext, Target, Uses } from '../state.ts';
import { isDead } from '../status.ts';
import { carriesProof, isRecovery, isUnposted, targetOf } from '../targets.ts';
import { isUrgent, rankStep, urgentFrom } from '../timing.ts';
import { mayUseNonce, mpoolNonces } from './nonces.ts';

const EMPTY_RECOVERY: MinerCall = { kind: 'declare-recovered', declarations: [] };

/** What has a gap's nonce. A late message is one of the mesh's whose target closed before it landed. */
type Occupant =
	| { readonly kind: 'none' }
	| { readonly kind: 'external' }
	| { readonly kind: 'late-in-mpool' | 'late-not-in-mpool'; readonly message: Message };

interface Gap {
	readonly nonce: number;
	readonly occupant: Occupant;
	/** The wait before the gap is filled counts from this epoch. */
	readonly sinceEpoch: number;
}

export function fillGap(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const gap = trackGap(state, view, sender);
	if (gap === null || !maySignReplacement(view, sender)) return;
	const blocked = mostUrgentBlocked(state, view, sender, gap.nonce);
	if (blocked === undefined) return;
	const target = targetOf(state, blocked.submission.work);
	if (target === undefined || !isSigner(state, target)) return;
	if (!mayUseNonce(state, view, gap.nonce, blocked.submission.call)) return;

	const { occupant } = gap;
	// A recovery is not worth replacing an external message.
	if (occupant.kind === 'external' && isRecovery(target)) return;
	const delay = turnDelay(state, view, target);
	if (occupant.kind === 'late-not-in-mpool') {
		if (view.epoch >= gap.sinceEpoch + limits.turnEpochs + delay) pushLateMessage(state, view, occupant.message);
		if (mayOwnerHaveNonce(view, occupant.message)) return;
	}
	if (view.epoch < firstSigningEpoch(gap, target.item.close) + delay) return;
	// A new proof takes the lowest free nonce, so it fills the gap at no extra cost.
	if (!isUrgent(view.epoch, target.item.close) && dueProofs(state, view, sender).length > 0) return;
	signAtGap(state, view, gap, blocked, target);
}

/** How many epochs this node acts after the first submitter. They act one step apart. */
function turnDelay(state: SubmissionContext, view: ChainView, target: Target): number {
	const { close } = target.item;
	const rank = Math.max(0, availableSubmitters(state, target).indexOf(state.config.self));
	return rank * rankStep(view.epoch, close);
}

function firstSigningEpoch({ occupant, sinceEpoch }: Gap, close: number): number {
	const soonest = sinceEpoch + limits.turnEpochs;
	if (occupant.kind === 'none') return soonest;
	// An external message may still land. Near the close it is replaced, because it can be sent again later and a proof
	// cannot.
	if (occupant.kind === 'external') return Math.max(soonest, urgentFrom(close));
	// A late recovery in the mpool has had its time, and its fault cutoff is only 10 epochs before the open deadline's close.
	if (occupant.kind === 'late-in-mpool' && !carriesProof(occupant.message)) return soonest;
	// Any other late message gets more time to land, but may never do so. For example, the mpool refuses every push while
	// the balance does not cover it together with the later messages (Lotus `checkBalance`).
	return Math.max(soonest, Math.min(sinceEpoch + limits.stuckEpochs, close - limits.lastEpochs));
}

/** Once the mpool has lost a late message, a borrowed sender's owner may have a message there that no view shows. */
function mayOwnerHaveNonce(view: ChainView, late: Message): boolean {
	return isBorrowed(view) && (view.sender.pool === null || late.outbid);
}

/** The chain refuses the late message's call, but executing it uses the nonce. */
function pushLateMessage(state: SubmissionContext, view: ChainView, late: Message): void {
	const isDue = view.epoch >= (late.pushAgainEpoch ?? 0);
	if (isDue && !late.pushing) pushMessage(state, late, 'fills-gap');
}

/**
 * Signs a blocked proof again at the gap's nonce. A blocked recovery gets an empty declaration ahead of it instead,
 * because the chain would charge for a repeated one.
 */
function signAtGap(state: SubmissionContext, view: ChainView, { nonce }: Gap, blocked: Message, target: Target): void {
	const before = gasOf(blocked);
	const call = isRecovery(target) ? EMPTY_RECOVERY : blocked.submission.call;
	const limit = isRecovery(target) ? Math.min(limits.postGas, before.limit) : before.limit;
	const { gas, leastPremium } = bidAt(state, view, target, nonce, { ...before, limit });
	if (gas.premium < leastPremium || !mayLandAt(view, gas)) return;
	signReplacement(state, blocked, target, { call, nonce, gas }, 'fills-gap');
}

/** Finds the lowest gap. One at the actor's next nonce is kept in `sender.gap`, so that later views know its age. */
function trackGap(state: Uses<'chain' | 'messages'>, view: ChainView, sender: Sender): Gap | null {
	const { nonce, pool } = view.sender;
	const ours = meshNonces(state, view, sender);
	const previous = sender.gap?.nonce === nonce ? sender.gap : null;
	const wasExternal = previous !== null && previous.freeEpoch === null;
	// If the mpool is unreadable, assume that it has not changed.
	const isExternal = pool === null ? wasExternal : mpoolNonces(state, view).includes(nonce);
	const isIdle = ours.size === 0 && !isExternal;
	if (ours.has(nonce) || isIdle) {
		sender.gap = null;
		return findUnderpricedExternal(view, ours);
	}
	const epoch = previous?.epoch ?? view.epoch;
	if (isExternal) {
		sender.gap = { nonce, epoch, freeEpoch: null };
		return { nonce, occupant: { kind: 'external' }, sinceEpoch: epoch };
	}
	const freeEpoch = previous?.freeEpoch ?? view.epoch;
	sender.gap = { nonce, epoch, freeEpoch };
	return { nonce, occupant: lateOccupant(state, view, sender), sinceEpoch: freeEpoch };
}

/** The nonces, from the actor's on, of the mesh's messages that are live, or in the mpool and still being validated. */
function meshNonces(state: Uses<'messages'>, view: ChainView, { address }: Sender): ReadonlySet<number> {
	const keepsNonce = (message: Message): boolean => isLive(message) || (!isDead(message) && isInMpool(view, message));
	const kept = messagesFrom(state, address).filter(
		(message) => message.nonce >= view.sender.nonce && keepsNonce(message),
	);
	return new Set(kept.map(({ nonce }) => nonce));
}

/** A late message at the actor's next nonce counts only if its fee cap lets a block include it. */
function lateOccupant(state: Uses<'messages'>, view: ChainView, { address }: Sender): Occupant {
	const message = messagesFrom(state, address).find(
		(other) =>
			other.nonce === view.sender.nonce && other.status.name === 'closed' && gasOf(other).feeCap >= view.baseFee,
	);
	if (message === undefined) return { kind: 'none' };
	return { kind: message.inMpool ? 'late-in-mpool' : 'late-not-in-mpool', message };
}

/** An external message further back in the queue will block it too, if the base fee may soon exceed its fee cap. */
function findUnderpricedExternal(view: ChainView, ours: ReadonlySet<number>): Gap | null {
	const nonces = (view.sender.pool ?? [])
		.map(({ signed }) => signed.message)
		.filter(({ nonce }) => nonce > view.sender.nonce && !ours.has(nonce))
		.filter(({ gasFeeCap }) => gasFeeCap < projectedBaseFee(view))
		.map(({ nonce }) => nonce);
	if (nonces.length === 0) return null;
	// Its age is not tracked, so only the close decides when it is replaced.
	return { nonce: Math.min(...nonces), occupant: { kind: 'external' }, sinceEpoch: 0 };
}

/**
 * The message to send at the gap's nonce: proofs before recoveries, and then the earliest close. A target that already
 * has messages at two nonces is chosen only for the actor's next nonce, and only if there is no other.
 */
function mostUrgentBlocked(
	state: Uses<'partitions' | 'recoveries' | 'messages'>,
	view: ChainView,
	{ address }: Sender,
	gapNonce: number,
): Message | undefined {
	const closeOf = ({ submission }: Message): number => targetOf(state, submission.work)?.item.close ?? 0;
	const blocked = currentMessages(state, address)
		.filter((message) => message.nonce > gapNonce && isUnposted(state, message))
		.sort((a, b) => Number(carriesProof(b)) - Number(carriesProof(a)) || closeOf(a) - closeOf(b));
	const single = blocked.find((message) => !isSentAtOtherNonce(state, message));
	if (single !== undefined) return single;
	return gapNonce === view.sender.nonce ? blocked[0] : undefined;
}

/**
 * Also counts messages that are still being validated, and those in the head tipset, whose partitions show as posted an
 * epoch later.
 */
function isSentAtOtherNonce(state: Uses<'messages'>, { sender, nonce, submission }: Message): boolean {
	return messagesFrom(state, sender).some(
		(other) => other.submission.work === submission.work && other.nonce !== nonce && !isDead(other),
	);
}
