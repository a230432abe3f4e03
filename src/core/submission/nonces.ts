/**
 * Nonce allocation. The nonce acts as a fencing token: the chain executes only one message for each sender and nonce.
 *
 * A borrowed sender's owner can take any free nonce between a read and a push. So the mesh never chooses a free nonce of
 * such a sender. The full node assigns it, under the lock that the owner's messages pass too.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import { minerMethod } from '../../codec/chain/miner-params.ts';
import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { ChainView, PoolMessage } from '../api.ts';
import { connectedPeers, isPresent } from '../membership/index.ts';
import { tipOf } from './fee-policy.ts';
import { awaitsValidation, currentMessages, messagesFrom, messageWithHash } from './messages.ts';
import { isBorrowed } from './modes.ts';
import type { Message, Sender, Uses } from './state.ts';
import { isDead } from './status.ts';

/** Nonces in use in the mpool. A dead message's nonce is free for reuse, since it would block all later messages. */
export function mpoolNonces(state: Uses<'chain' | 'messages'>, view: ChainView): readonly number[] {
	const standing = (view.sender.pool ?? []).filter((waiting) => {
		const known = state.messages.get(waiting.cid);
		return known === undefined ? !isForClosedDeadline(state, waiting) && !isStuckProof(view, waiting) : !isDead(known);
	});
	return standing.map(({ signed }) => signed.message.nonce);
}

/** False if the sender is borrowed, unless the nonce is already that of a mesh message or of a proof that cannot land. */
export function mayUseNonce(state: Uses<'chain' | 'messages'>, view: ChainView, nonce: number): boolean {
	if (!isBorrowed(view)) return true;
	const { address, pool } = view.sender;
	const isUsed =
		pool?.some(({ signed }) => signed.message.nonce === nonce) === true ||
		messagesFrom(state, address).some((message) => message.nonce === nonce && message.signatureCheck === 'passed');
	return isUsed && !isLendersNonce(state, view, nonce);
}

/** True if the other system has a message at this nonce of a borrowed sender, which the mesh must not replace. */
function isLendersNonce(state: Uses<'chain' | 'messages'>, view: ChainView, nonce: number): boolean {
	const isTheirs = ({ cid, signed }: PoolMessage): boolean =>
		signed.message.nonce === nonce && !state.messages.has(cid);
	return isBorrowed(view) && view.sender.pool?.some(isTheirs) === true && mpoolNonces(state, view).includes(nonce);
}

/**
 * Detects the other system's underpriced proof that the mesh cannot adopt, such as one for several partitions. No proof
 * can queue behind it, because a gas estimate executes it first (lotus `node/impl/gasutils/gasutils.go`).
 */
function isStuckProof(view: ChainView, { signed: { message } }: PoolMessage): boolean {
	if (!isBorrowed(view) || message.to !== minerAddress(view.miner) || message.method !== minerMethod.submitWindowedPoSt)
		return false;
	const { gasLimit: limit, gasFeeCap: feeCap, gasPremium: premium } = message;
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
	const known = new Set(
		[...messagesFrom(state, address), ...(pool ?? []).map(({ signed }) => signed.message)].map(({ nonce }) => nonce),
	);
	let { nonce } = view.sender;
	const foreignUntil = Math.min(mpoolNonce, nonce + limits.pendingMessages);
	while (taken.has(nonce) || (nonce < foreignUntil && !known.has(nonce))) nonce++;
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
