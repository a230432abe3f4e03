/**
 * Gets proofs and recoveries on chain. This is the code that spends the operator's money. A missed deadline costs far
 * more than a message, so it avoids needless fees while there is time, and risks them near the close.
 *
 * Several submitters sign with the key of one address, the miner's sender. Each has a view: what its own full node
 * shows at its head. Start with submitter.ts, which runs the rules in order.
 *
 * The files beside this one define the terms: targets, messages, status, timing and state. After a restart, restore.ts
 * and withheld.ts take up the stored messages. Each folder has the rules of one job:
 *
 *     schedule/   when to send         readiness, turns, modes, holds, skip-checks, sender-change
 *     content/    what to send         fallback, recoveries, declare
 *     nonces/     at which nonce       nonces, nonce-gaps, precedence
 *     fees/       at which price       gas, fee-policy, funds, replace-by-fee
 *     sending/    sending it           prepare, sign, mpool
 *     peers/      others' messages     peer-messages, validate
 *     outcome/    what became of it    inclusion, old-senders, stuck-alarm, missed
 *
 * The folders are not layers. For example, the price decides which proof is sent, and the proof decides the price.
 *
 * In the examples, a deadline opens at epoch 100 and closes at 160, and the submitters alpha, beta and gamma rank in
 * that order. A price is per unit of gas. docs/development/protocol.md lists the rules with their figures.
 */

export { onRecoveryPrepared } from './content/declare.ts';
export { onRequestedProof } from './content/fallback.ts';
export { onRecoverable, onRecoveryStatement, retireRecoveries } from './content/recoveries.ts';
export {
	awaitsValidation,
	compareMessages,
	forgetSubmissions,
	hasSigned,
	isAccepted,
	liveMessageOf,
	messagesFor,
	messagesToAcknowledge,
	pendingMessages,
	viewEpoch,
} from './messages.ts';
export { onSearched } from './outcome/inclusion.ts';
export { detectMissed, isMissed, onLookedBack } from './outcome/missed.ts';
export { onSubmission } from './peers/peer-messages.ts';
export { onMessageChecked, onMessageProof, validateMessages } from './peers/validate.ts';
export { submissionReaders } from './restore.ts';
export { currentHold } from './schedule/holds.ts';
export { sendsFirst, standbyEpoch } from './schedule/modes.ts';
export { checkSkips, isCheckingSkips, onHolderAnswered } from './schedule/skip-checks.ts';
export { applyMpool, onPushed } from './sending/mpool.ts';
export { onPrepared, onPrepareFailed } from './sending/prepare.ts';
export { onSigned, onSignFailed } from './sending/sign.ts';
export { createSubmissionState, type Message, progressOf, type SubmissionState, senderBusyWith } from './state.ts';
export { includedAt, isDead, statusCode } from './status.ts';
export { driveSubmissions, pruneSenders, reportSenderFault } from './submitter.ts';
