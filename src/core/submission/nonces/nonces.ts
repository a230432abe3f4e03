/**
 * Chooses the nonce of a new message. The chain executes only one message for each sender and nonce, so the nonce is a
 * fencing token: two submitters that sign a partition at the same nonce pay for it once.
 *
 * Invariant: a new message takes the lowest nonce that no useful message is known to have. It reuses the nonce of a
 * dead message, which would otherwise block all later ones.
 *
 * Example: the sender's actor expects nonce 5. The next message takes 7, and the one after it 9.
 *
 *     5    a live message of the mesh
 *     6    an external transfer in the mpool
 *     7    a proof whose deadline has closed
 *     8    a live message of the mesh
 *
 * A borrowed sender's owner can take any free nonce between a read and a push. So the mesh never chooses a free nonce
 * of such a sender. The full node assigns it, under the lock that the owner's messages pass too.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { minerMethod } from '../../../codec/chain/miner-params.ts';
import type { MinerCall } from '../../../domain/chain/message.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView, PoolMessage } from '../../api.ts';
import { connectedPeers, isPresent } from '../../membership/index.ts';
import { tipOf } from '../fees/fee-policy.ts';
import { awaitsValidation, currentMessages, messagesFrom, messageWithHash } from '../messages.ts';
import { isBorrowed } from '../schedule/modes.ts';
import type { Message, Sender, Uses } from '../state.ts';
import { isDead } from '../status.ts';

/** A message leaves the mpool one epoch before the state shows its nonce as used. */
const GAP_EPOCHS = 2;

/** Nonces in use in the mpool. A dead message's nonce is free for reuse, since it would block all later messages. */
export function mpoolNonces(state: Uses<'chain' | 'messages'>, view: ChainView): readonly number[] {
	const keepsNonce = (waiting: PoolMessage): boolean => {
		const known = state.messages.get(waiting.cid);
		if (known !== undefined) return !isDead(known);
		return !isForClosedDeadline(state, waiting) && !isStuckProof(view, waiting);
	};
	return (view.sender.pool ?? []).filter(keepsNonce).map(({ signed }) => signed.message.nonce);
}

/**
 * True if the mesh may sign or push at a nonce of its own choice. With a borrowed sender, the nonce must already be
 * that of a mesh message, or of a proof that is late or pays less than the market. Only a proof may replace a proof
 * that is still needed.
 */
export function mayUseNonce(
	state: Uses<'chain' | 'messages'>,
	view: ChainView,
	nonce: number,
	call: MinerCall,
): boolean {
	if (!isBorrowed(view)) return true;
	if (call.kind !== 'submit-post' && hasNeededProof(view, nonce)) return false;
	const waiting = (view.sender.pool ?? []).filter(({ signed }) => signed.message.nonce === nonce);
	const isSignedByMesh = messagesFrom(state, view.sender.address).some(
		(message) => message.nonce === nonce && message.signatureCheck === 'passed',
	);
	const isFree = waiting.length === 0 && !isSignedByMesh;
	const isOwners = waiting.some(({ cid }) => !state.messages.has(cid)) && mpoolNonces(state, view).includes(nonce);
	return !isFree && !isOwners;
}

/**
 * True if a borrowed sender has a proof at this nonce that a partition may still need. However little it pays, it may
 * be the only one. A proof for several partitions is not decoded, so it counts for every deadline.
 */
export function hasNeededProof(view: ChainView, nonce: number): boolean {
	if (!isBorrowed(view)) return false;
	const proof = view.sender.pool?.find((waiting) => waiting.signed.message.nonce === nonce && isProof(view, waiting));
	if (proof === undefined) return false;
	const { call } = proof;
	return view.challenges
		.filter(({ challenge }) => call?.kind !== 'submit-post' || call.params.deadline === challenge.deadline)
		.some(({ due, posted }) => due.some(({ partition }) => !posted?.has(partition)));
}

function isProof({ miner }: ChainView, { signed: { message } }: PoolMessage): boolean {
	return message.to === minerAddress(miner) && message.method === minerMethod.submitWindowedPoSt;
}

/**
 * True if a borrowed sender's next nonce has stayed unused although the mesh's messages wait for it. The full node's
 * counter stays ahead after its mpool loses a message, so only the operator can fill that nonce.
 */
export function hasOwnersGap(view: ChainView, { gap }: Sender): boolean {
	if (!isBorrowed(view) || gap === null || gap.nonce !== view.sender.nonce) return false;
	return gap.freeEpoch !== null && view.epoch >= gap.freeEpoch + GAP_EPOCHS && !hasNeededProof(view, gap.nonce);
}

/**
 * Detects an underpriced proof of a borrowed sender's owner that the mesh cannot adopt, such as one for several
 * partitions. No proof can queue behind it, because a gas estimate executes it first (lotus
 * `node/impl/gasutils/gasutils.go`).
 */
function isStuckProof(view: ChainView, waiting: PoolMessage): boolean {
	if (!isBorrowed(view) || !isProof(view, waiting)) return false;
	const { gasLimit: limit, gasFeeCap: feeCap, gasPremium: premium } = waiting.signed.message;
	return tipOf(view, { limit, feeCap, premium }) < (view.marketPremium ?? 0n);
}

/** Detects a leftover WindowPoSt message, for example from the software that the mesh replaced. */
function isForClosedDeadline(state: Uses<'chain'>, { signed, call }: PoolMessage): boolean {
	const view = state.chain.views.values().find(({ miner }) => minerAddress(miner) === signed.message.to);
	if (view === undefined || call?.kind !== 'submit-post') return false;
	const { deadline } = call.params;
	return !view.challenges.some(({ challenge, posted }) => posted !== null && challenge.deadline === deadline);
}

/**
 * The lowest nonce, from the actor's on, that no live message or mpool entry uses. Unknown nonces below `mpoolNonce`,
 * the full node's next nonce, were taken since the view.
 */
export function nextNonce(state: Uses<'chain' | 'messages'>, view: ChainView, mpoolNonce: number): number {
	const { address, pool } = view.sender;
	const taken = new Set(mpoolNonces(state, view));
	for (const { nonce } of currentMessages(state, address)) taken.add(nonce);
	const known = new Set(messagesFrom(state, address).map(({ nonce }) => nonce));
	for (const { signed } of pool ?? []) known.add(signed.message.nonce);
	const assignedUntil = Math.min(mpoolNonce, view.sender.nonce + limits.pendingMessages);
	const isTakenSinceView = (nonce: number): boolean => nonce < assignedUntil && !known.has(nonce);
	let { nonce } = view.sender;
	while (taken.has(nonce) || isTakenSinceView(nonce)) nonce++;
	return nonce;
}

/**
 * True if this node may sign another message. Its last one must be in an mpool or on a peer, and each rival submitter
 * must be in sync with it. That reveals concurrent signers before they use more nonces. The wait ends with the next
 * epoch.
 */
export function mayUseNextNonce(
	state: Uses<'peers' | 'messages'>,
	sender: Sender,
	rivals: readonly NodeId[],
	epoch: number,
): boolean {
	if (sender.lastSigned === null || epoch > sender.lastSigned.epoch) return true;
	if (connectedPeers(state).length === 0) return true;
	const last = state.messages.get(sender.lastSigned.cid);
	if (last === undefined || last.status.name !== 'pending') return true;
	return isKnownElsewhere(state, last) && rivals.every((id) => isInSyncWith(state, id, last));
}

/** True if the peer has stored the message, and this node has validated every message that the peer has stored. */
function isInSyncWith(state: Uses<'peers' | 'messages'>, id: NodeId, { shortHash: short }: Message): boolean {
	const stored = state.peers.get(id)?.record?.envelope.body.submissions ?? [];
	return stored.includes(short) && stored.every((other) => isValidated(messageWithHash(state, other)));
}

function isValidated(message: Message | undefined): boolean {
	return message !== undefined && !awaitsValidation(message);
}

/** True if an mpool accepted the message or a peer stored it. */
export function isKnownElsewhere(state: Uses<'peers'>, message: Message): boolean {
	return message.seenInMpool || state.peers.keys().some((id) => isPresent(state, id) && isStoredBy(state, id, message));
}

function isStoredBy(state: Uses<'peers'>, id: NodeId, { shortHash: short }: Message): boolean {
	return state.peers.get(id)?.record?.envelope.body.submissions.includes(short) === true;
}
