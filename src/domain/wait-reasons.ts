/**
 * The reasons why a partition waits, each with the text that the operator sees. The core's types come from these tables,
 * so it cannot give a reason that has no text. docs/development/decisions.md explains them.
 */

/** Why this node is not working on a partition. `own` means that it is. */
export const WAIT_REASONS = {
	own: 'in progress',
	'no-prover-role': 'not a prover',
	'not-my-miner': 'miner not assigned to us',
	'proof-type': 'no slot for this sector size',
	'slot-filter': 'excluded by our slot filters',
	quarantined: 'crashes our provers',
	'too-late': 'no time left for a proof',
	'not-held-here': 'our prover needs all sectors here',
	'not-synced': 'still syncing',
	stopping: 'this node is stopping',
	'key-cloned': 'our key is in use elsewhere',
	'one-announcer': 'only one chain node reports it',
	'announcement-differs': 'chain nodes disagree',
	cancelled: 'withdrawn by its node',
	'no-manifest': 'sector list not here yet',
	'result-known': 'already proven',
	'result-unverified': 'verifying a proof',
	'already-posted': 'already on chain',
	leased: 'another prover has it',
	'better-ranked': 'another prover goes first',
	'no-free-slot': 'no free slot',
	'mass-loss': 'waiting: many peers vanished at once',
	incomplete: 'sectors are missing',
	'nothing-left-to-prove': 'nothing left to prove',
	'requests-first': 'requested proofs go first',
	'watch-mode': 'watch mode: proven only on request',
	'failed-recently': 'failed here recently',
	'past-close': 'deadline is closed',
};

/** Why a proof has not been sent. */
export const UNSENT_REASONS = {
	ready: 'preparing the message',
	'turn-has-come': 'preparing the message',
	'no-submitter-role': 'not a submitter',
	'not-synced': 'still syncing',
	'mode-unknown': "learning the miner's mode from a peer",
	watch: 'watch mode',
	shadow: 'shadow mode',
	standby: 'standby mode',
	'batch-incomplete': 'your miner software may still send more than the mesh has proven',
	'pending-elsewhere': "your miner software's proof is pending",
	'too-early': 'the deadline has just opened',
	'not-open': 'the deadline is not open',
	'old-view': 'our full node is behind',
	'no-pool': 'cannot read the mpool',
	'no-full-node': 'our full node is unreachable',
	'not-in-own-view': 'not due on our full node',
	'message-known': 'another message is pending',
	'old-sender': "the old sender's message is pending",
	'roster-differs': 'a submitter has another roster version',
	'message-held': 'syncing with peers first',
	'better-ranked': 'another submitter goes first',
	'last-message-unconfirmed': 'previous message is still propagating',
	'too-many-pending': 'too many messages are pending',
	'refused-lately': 'refused recently',
	'doubtful-skips': 'skipped sectors are unconfirmed',
	'sectors-arriving': 'skipped sectors are still being copied',
	'key-cloned': 'our key is in use elsewhere',
	closed: 'the deadline is closed',
	'being-checked': "checking another node's message",
};

export type WaitReason = keyof typeof WAIT_REASONS;
/** The last two need no text, because no proof waits then. */
export type UnsentReason = keyof typeof UNSENT_REASONS | 'posted' | 'no-result';
