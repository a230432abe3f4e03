/**
 * The states of a signed message. inclusion.ts makes most of the transitions.
 *
 * Invariant: a message is dead unless it has landed and succeeded, or is still meant to. A dead message stays known,
 * because its signature cannot be recalled and an mpool may still hold it.
 *
 * Example: a message's fee is raised, and the replacement lands. The replacement goes from `pending` to `included`, and
 * 5 epochs later to `confirmed`. The first version goes from `pending` to `nonce-taken`.
 */

/**
 * A message starts as `pending`, and normally becomes `included` and then `confirmed`. In any other state it is dead:
 * it no longer counts for its target, which needs another message. A reorg or a late inclusion can revive it.
 */
export type MessageStatus =
	| { readonly name: 'pending' }
	/** It succeeded in the tipset at `height`. It is confirmed once that is `limits.confirmationEpochs` deep. */
	| { readonly name: 'included' | 'confirmed'; readonly height: number }
	/** The chain executed it, and it failed. */
	| { readonly name: 'failed'; readonly exitCode: number }
	| { readonly name: 'invalid'; readonly fault: 'signature' | 'proof' | 'skips' }
	/** Its target closed before it landed. */
	| { readonly name: 'closed' }
	/** The chain executed another message with its nonce. */
	| { readonly name: 'nonce-taken' }
	/** It was stuck, and left its nonce to a proof. */
	| { readonly name: 'yielded' }
	/** It was withheld after a restart, and another message has its partition or nonce. */
	| { readonly name: 'superseded' }
	/** The actor would refuse one of its bitfields. */
	| { readonly name: 'misencoded' };

/** The progress of checking a message's signature or proof. A failed check makes the message `invalid`. */
export type CheckProgress = 'unchecked' | 'running' | 'passed';

type WithStatus = { readonly status: MessageStatus };

export const PENDING: MessageStatus = { name: 'pending' };

export function isDead({ status: { name } }: WithStatus): boolean {
	return name !== 'pending' && name !== 'included' && name !== 'confirmed';
}

/** The height of the tipset in which the message succeeded, or null. */
export function includedAt({ status }: WithStatus): number | null {
	return 'height' in status ? status.height : null;
}

/** The reason code of a status (docs/development/decisions.md). */
export function statusCode({ status }: WithStatus): string {
	if (status.name === 'failed') return `exit-${status.exitCode}`;
	return status.name === 'invalid' ? `bad-${status.fault}` : status.name;
}
