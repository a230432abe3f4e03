/**
 * Decides when to sign DeclareFaultsRecovered. The chain accepts and charges for a repeated declaration, so the nonce
 * serves as a compare-and-swap: the faults and the nonce are read from one state, and the message takes that nonce
 * (docs/development/adr/0017).
 *
 * Invariant: a recovery is signed only if no other recovery of the sender can land between the state that was read and
 * its own nonce. The full node assigns a borrowed sender's nonces, so there the submitters also take one epoch each
 * (turns.ts).
 *
 * Example: across a network split, alpha finds sectors 3 and 4 good, and beta finds 4 and 5. Both read nonce 7 and sign
 * at it, and alpha's message lands. Then beta reads the state again, sees that 4 is recovering, and declares only 5 at
 * nonce 8.
 */

import { findShortfall, max, STAYS_FAULTY } from '../../../domain/chain/fees.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView, EventOf } from '../../api.ts';
import { isSynced, selfHasRole, senderOf } from '../../membership/index.ts';
import { clearAlarm, emit, isEpochReached, type Runtime } from '../../runtime/index.ts';
import { headEpoch, messagesFrom } from '../messages.ts';
import { hasNeededProof, nextNonce } from '../nonces/nonces.ts';
import { isBorrowed } from '../schedule/modes.ts';
import { dueProofs, isClosedElsewhere, whyViewUnusable } from '../schedule/readiness.ts';
import { awaitsOtherSender, awaitsRoster } from '../schedule/sender-change.ts';
import { submittersOnTurn, whyNotStart } from '../schedule/turns.ts';
import { noteShortfall } from '../sending/mpool.ts';
import { signNew } from '../sending/sign.ts';
import { progressOf, type Recovery, type SubmissionContext, senderAt, type Uses } from '../state.ts';
import { carriesProof } from '../targets.ts';
import { mayLand, stepsSince } from '../timing.ts';

/** How long a recovery waits for the sender's pending messages before it queues behind them. */
const RECOVERY_WAIT_EPOCHS = 10;

/** Prepares one recovery at a time, earliest cutoff first. The sender stays free for proofs meanwhile. */
export function prepareRecovery(state: SubmissionContext): void {
	const recoveries = state.recoveries.values();
	if (recoveries.some(({ preparing }) => preparing)) return;
	const wanted = recoveries.filter(({ sectors }) => sectors.size > 0).sort((a, b) => a.item.close - b.item.close);
	for (const recovery of wanted) {
		const view = state.chain.views.get(recovery.item.miner);
		const reason =
			view === undefined
				? 'no-full-node'
				: (whyNotDeclare(state, recovery, view) ?? whyNotStart(state, view, recovery));
		progressOf(state, recovery).reason = reason ?? 'ready';
		if (reason !== null) continue;
		recovery.preparing = true;
		emit(state, { type: 'prepare-recovery', work: recovery.item, sectors: recovery.sectors });
		return;
	}
}

/** Why this node should not start a message for the recovery now, or null if it should. */
function whyNotDeclare(state: SubmissionContext, recovery: Recovery, view: ChainView): string | null {
	const { miner, close } = recovery.item;
	const { epoch } = view;
	const progress = progressOf(state, recovery);
	if (!selfHasRole(state, 'submitter', miner)) return 'no-submitter-role';
	// The other system declares its own recoveries.
	if (view.mode !== undefined && view.mode.mode !== 'active') return view.mode.mode;
	if (state.identity.cloned) return 'key-cloned';
	if (!isSynced(state)) return 'not-synced';
	if (view.sender.address !== senderOf(state, miner) || whyViewUnusable(state, view) !== null) return 'old-view';
	if (!mayLand(epoch, close) || isClosedElsewhere(state, recovery)) return 'closed';
	recovery.dueEpoch ??= epoch;
	if (epoch < progress.retryEpoch) return 'refused-lately';
	if (isRecoveryPending(state, view)) {
		progress.readyEpoch = null;
		return 'message-known';
	}
	if (awaitsOtherSender(state, recovery, epoch)) return 'old-sender';
	progress.readyEpoch ??= epoch;
	if (awaitsRoster(state, recovery, progress.readyEpoch, epoch)) return 'roster-differs';
	const onTurn = submittersOnTurn(state, recovery, stepsSince(progress.readyEpoch, epoch, close));
	// A recovery's messages go one at a time, so each cannot wait for both a rank and the epoch of `whyNotStart`.
	if (!isBorrowed(view) && !onTurn.includes(state.config.self)) return 'better-ranked';
	const sender = senderAt(state, view.sender.address);
	const isNeededForProofs =
		sender.busy !== null || dueProofs(state, view, sender).length > 0 || isProofUrgent(state, view);
	return isNeededForProofs ? 'proofs-first' : null;
}

/** An executed message counts until its receipt is known, but a failing search must not block the next one. */
function isRecoveryPending(state: Uses<'messages'>, { sender, epoch }: ChainView): boolean {
	return messagesFrom(state, sender.address).some(
		(message) =>
			!carriesProof(message) &&
			message.status.name === 'pending' &&
			epoch < (message.passedEpoch ?? epoch) + limits.displacedEpochs,
	);
}

/** Near its close, a proof has no time to lose a race for a nonce. */
function isProofUrgent(state: Runtime, { challenges }: ChainView): boolean {
	return challenges.some(
		({ challenge, due, posted }) =>
			posted !== null &&
			isEpochReached(state, challenge.close - limits.skipHoldEpochs) &&
			due.some(({ partition }) => !posted.has(partition)),
	);
}

export function onRecoveryPrepared(state: SubmissionContext, event: EventOf<'recovery-prepared'>): void {
	const recovery = state.recoveries.get(event.work);
	if (recovery === undefined) return;
	recovery.preparing = false;
	recovery.sectors = recovery.sectors.subtract(event.settled);
	state.dirty = true;
	if (recovery.sectors.size === 0) clearAlarm(state, 'submission-refused', event.work);
	const view = state.chain.views.get(recovery.item.miner);
	if (view === undefined || whyNotDeclare(state, recovery, view) !== null) return;
	progressOf(state, recovery).retryEpoch = view.epoch + 1;
	const nonce = nextNonce(state, view, event.nextNonce);
	if (event.batch === null || !mayLand(Math.max(event.epoch, headEpoch(state, recovery)), recovery.item.close)) return;
	if (hasNeededProof(view, nonce) || !isFenced(state, recovery, view, event.actorNonce, nonce)) return;
	const { declarations, proofGas: proofs, gas, isPredicted } = event.batch;
	// The partitions' next proofs cost far more than the declaration, and they are sent at least 70 epochs later.
	const expense = {
		what: 'the proof that follows the recovery',
		gas: Math.max(gas.limit, ...proofs),
		totalGas: proofs.reduce((sum, proof) => sum + proof, gas.limit),
		room: limits.feeRoom,
		otherwise: STAYS_FAULTY,
	};
	// Without competition, the messages still pay the estimated premium.
	const prices = { baseFee: view.baseFee, marketPremium: max(view.marketPremium ?? 0n, gas.premium) };
	const shortfall = findShortfall(expense, prices, view.sender);
	if (shortfall !== null) noteShortfall(state, recovery, shortfall);
	else signNew(state, view, recovery, { call: { kind: 'declare-recovered', declarations }, nonce, gas, isPredicted });
}

/**
 * True if no other recovery can land between `from`, the nonce of the state that was read, and `nonce`. A busy sender
 * may never be idle, so after a wait it is enough that all messages in between are known to be something else.
 */
function isFenced(state: Uses<'messages'>, recovery: Recovery, view: ChainView, from: number, nonce: number): boolean {
	if (nonce <= from) return nonce === from;
	const hasWaited = view.epoch >= (recovery.dueEpoch ?? view.epoch) + RECOVERY_WAIT_EPOCHS;
	const isCutoffNear = view.epoch >= recovery.item.close - RECOVERY_WAIT_EPOCHS;
	if (!hasWaited && !isCutoffNear) return false;
	const known = messagesFrom(state, view.sender.address).map(({ submission }) => submission);
	const between = [...known, ...(view.sender.pool ?? [])].filter(
		({ signed: { message } }) => message.nonce >= from && message.nonce < nonce,
	);
	const nonces = new Set(between.map(({ signed }) => signed.message.nonce));
	const areAllKnown = nonces.size === nonce - from;
	return areAllKnown && between.every(({ call }) => call?.kind !== 'declare-recovered');
}
