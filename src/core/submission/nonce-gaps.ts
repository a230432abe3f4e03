/** Fills nonces that block later proofs: unused ones, and ones occupied by a stuck external message. */

import { limits } from '../../domain/limits.ts';
import type { MinerCall, SignedMessage } from '../../domain/message.ts';
import type { ChainView } from '../api.ts';
import { bidAt, gasOf, mayLandAt } from './fee-policy.ts';
import { projectedBaseFee } from './funds.ts';
import { currentMessages, isInMpool, isLive, messagesFrom } from './messages.ts';
import { pushMessage } from './mpool.ts';
import { mayUseNonce, mpoolNonces } from './nonces.ts';
import { dueProofs } from './readiness.ts';
import { signReplacement } from './replace-by-fee.ts';
import type { Message, Sender, SubmissionContext, Uses } from './state.ts';
import { isDead } from './status.ts';
import { carriesProof, isPosted, isRecovery, targetOf } from './targets.ts';
import { availableSubmitters, isSigner, rankStep } from './turns.ts';

const EMPTY_RECOVERY: MinerCall = { kind: 'declare-recovered', declarations: [] };

interface Gap {
	readonly nonce: number;
	/** An external message in the mpool has this nonce. */
	readonly isOccupied: boolean;
	/** When the gap was first seen. */
	readonly epoch: number;
}

/** Fills a gap by the cheapest means available. The last resort is to sign a blocked proof again at the gap's nonce. */
export function fillGap(state: SubmissionContext, view: ChainView, sender: Sender): void {
	const gap = findGap(state, view, sender);
	if (gap === null || sender.busy !== null || view.epoch < sender.replaceFailedEpoch + limits.turnEpochs) return;
	const next = mostUrgentBlocked(state, view, sender, gap.nonce);
	const target = next === undefined ? undefined : targetOf(state, next.submission.work);
	if (next === undefined || target === undefined || !isSigner(state, target)) return;
	// A recovery is not worth replacing an external message.
	if ((gap.isOccupied && isRecovery(target)) || !mayUseNonce(state, view, gap.nonce)) return;
	// A message for a closed deadline still consumes its nonce, if the nonce is free and the fee cap is high enough.
	const late = messagesFrom(state, sender.address).find(
		({ nonce, status, submission: { signed } }) =>
			!gap.isOccupied && nonce === gap.nonce && status.name === 'closed' && signed.message.gasFeeCap >= view.baseFee,
	);
	const { close } = target.item;
	const urgentFrom = close - limits.hurryEpochs;
	// A fault cutoff is 10 epochs before the open deadline's close, which leaves no time to wait for a late recovery.
	const timeout = late?.inMpool === true && carriesProof(late) ? limits.stuckEpochs : limits.turnEpochs;
	// An external message may still land. Near the close it is replaced, because it can be resent later and a proof
	// cannot.
	const due = gap.isOccupied ? Math.max(gap.epoch + timeout, urgentFrom) : gap.epoch + timeout;
	const rank = Math.max(0, availableSubmitters(state, target).indexOf(state.config.self));
	if (view.epoch < due + rank * rankStep(view.epoch, close)) return;
	// The next new message takes the lowest free nonce and fills the gap at no extra cost.
	if (view.epoch < urgentFrom && late?.inMpool !== false && dueProofs(state, view, sender).length > 0) return;
	// Prefer pushing the late message. Signing a proof again means paying for its partition twice.
	if (late?.inMpool === false) {
		const isDue = view.epoch >= (late.pushAgainEpoch ?? 0);
		if (isDue && !late.pushing) pushMessage(state, late, 'fills-gap');
		return;
	}
	// The chain would charge for a second copy of a declaration, so an empty one goes ahead of it.
	const call = isRecovery(target) ? EMPTY_RECOVERY : next.submission.call;
	const limit = isRecovery(target) ? Math.min(limits.postGas, gasOf(next).limit) : gasOf(next).limit;
	const { gas, leastPremium } = bidAt(state, view, target, gap.nonce, { ...gasOf(next), limit });
	if (gas.premium >= leastPremium && mayLandAt(view, gas))
		signReplacement(state, next, target, { call, nonce: gap.nonce, gas }, 'fills-gap');
}

/**
 * The actor's next nonce if no mesh message has it, or else the first later nonce with an underpriced external message.
 */
function findGap(state: Uses<'chain' | 'messages'>, view: ChainView, sender: Sender): Gap | null {
	const { nonce, pool } = view.sender;
	const isKept = (message: Message): boolean =>
		message.nonce >= nonce && (isLive(message) || (!isDead(message) && isInMpool(view, message)));
	const ours = new Set(
		messagesFrom(state, sender.address)
			.filter(isKept)
			.map((message) => message.nonce),
	);
	const known = sender.gap?.nonce === nonce ? sender.gap : null;
	// If the mpool is unreadable, assume that it has not changed.
	const isOccupied = pool === null ? known?.freeEpoch === null : mpoolNonces(state, view).includes(nonce);
	const isGap = !ours.has(nonce) && (isOccupied || ours.size > 0);
	const epoch = known?.epoch ?? view.epoch;
	const freeEpoch = isOccupied ? null : (known?.freeEpoch ?? view.epoch);
	sender.gap = isGap ? { nonce, epoch, freeEpoch } : null;
	if (isGap) return { nonce, isOccupied, epoch: freeEpoch ?? epoch };
	const isStuck = ({ nonce: theirs, gasFeeCap }: SignedMessage['message']): boolean =>
		theirs > nonce && !ours.has(theirs) && gasFeeCap < projectedBaseFee(view);
	const stuck = (pool ?? []).map(({ signed }) => signed.message).filter(isStuck);
	return stuck.length === 0
		? null
		: { nonce: Math.min(...stuck.map((theirs) => theirs.nonce)), isOccupied: true, epoch: 0 };
}

/**
 * The blocked message whose partition closes first. A partition that already has two messages is chosen only for the
 * actor's next nonce, and only if there is no other.
 */
function mostUrgentBlocked(
	state: Uses<'partitions' | 'recoveries' | 'messages'>,
	view: ChainView,
	{ address }: Sender,
	nonce: number,
): Message | undefined {
	const closeOf = ({ submission }: Message): number => targetOf(state, submission.work)?.item.close ?? 0;
	const behind = currentMessages(state, address)
		.filter((message) => {
			const target = targetOf(state, message.submission.work);
			return message.nonce > nonce && target !== undefined && !isPosted(target);
		})
		.sort((a, b) => Number(carriesProof(b)) - Number(carriesProof(a)) || closeOf(a) - closeOf(b));
	// Also count messages still being validated, and those in the head tipset, whose partitions show as posted an epoch
	// later.
	const isOnly = ({ nonce: theirs, submission: { work } }: Message): boolean =>
		!messagesFrom(state, address).some(
			(other) => other.submission.work === work && !isDead(other) && other.nonce !== theirs,
		);
	return behind.find(isOnly) ?? (nonce === view.sender.nonce ? behind[0] : undefined);
}
