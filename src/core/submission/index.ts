/** Gets proofs and recoveries on chain: signing, nonces, fees and inclusion. */

export { onRecoveryPrepared } from './declare.ts';
export { onRequestedProof } from './fallback.ts';
export { currentHold } from './holds.ts';
export { onSearched } from './inclusion.ts';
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
export { detectMissed, isMissed, onLookedBack } from './missed.ts';
export { standbyEpoch } from './modes.ts';
export { applyMpool, onPushed } from './mpool.ts';
export { onRecoverable, onRecoveryStatement, retireRecoveries } from './recoveries.ts';
export { submissionReaders } from './restore.ts';
export { onPrepared, onPrepareFailed, onSigned, onSignFailed } from './sign.ts';
export { checkSkips, isCheckingSkips, onHolderAnswered } from './skip-checks.ts';
export { createSubmissionState, type Message, progressOf, type Sender, type SubmissionState } from './state.ts';
export { includedAt, isDead, statusCode } from './status.ts';
export { driveSubmissions, pruneSenders, reportSenderFault } from './submitter.ts';
export { onMessageChecked, onMessageProof, onSubmission, validateMessages } from './validate.ts';
