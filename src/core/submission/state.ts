/**
 * The state of submission. A `Message` is a signed message, a `Sender` is the address whose nonces the messages share,
 * and `Progress` is what this node has tried for one target.
 *
 * Invariant: this is plain data, because the flight recorder stores it in snapshots. A restart keeps only the validated
 * messages and `watched` (restore.ts).
 *
 * Example: a proof's fee has been raised once. Its partition has one `Progress` and two `Message`s with the same nonce.
 */

import type { Result } from '../../codec/mesh/result.ts';
import type { Submission } from '../../codec/mesh/submission.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { RecoveryItem } from '../../domain/chain/recovery.ts';
import type { CidText, Hex32, NodeId, WorkId } from '../../domain/ids.ts';
import type { WorkItem } from '../../domain/work.ts';
import type { RequestedProof } from '../api.ts';
import type { DeadlinesState, Partition } from '../deadlines/index.ts';
import type { ExtensionsState } from '../extensions/index.ts';
import type { MembershipState } from '../membership/index.ts';
import type { ProofsState } from '../proofs/index.ts';
import { type Runtime, SortedMap, type StatementOf } from '../runtime/index.ts';
import type { FailedAttempts, SectorsState } from '../sectors/index.ts';
import type { CheckProgress, MessageStatus } from './status.ts';

export interface Recovery {
	readonly item: RecoveryItem;
	/** Faulty sectors that passed this node's check, until the chain shows them as recovering. */
	sectors: Bitfield;
	/** When this node first had sectors to declare. */
	dueEpoch: number | null;
	preparing: boolean;
}

export type Target = Partition | Recovery;

export type MessageStatement = StatementOf<'sub' | 'ext'>;

/** A signed message from this node, a peer or the mpool. */
export interface Message {
	readonly submission: Submission;
	readonly sender: string;
	readonly nonce: number;
	/** Null until a submitter publishes the message to the mesh. */
	statement: MessageStatement | null;
	/** The first 8 bytes of the SHA-256 of the signed bytes. */
	readonly shortHash: string;
	/** The result hash of its proof and skipped sectors. Null for a recovery. */
	readonly hash: Hex32 | null;
	/** Signed here in a previous run and possibly unknown to everyone else (withheld.ts). */
	withheld: boolean;
	status: MessageStatus;
	signatureCheck: CheckProgress;
	/** Passed from the start if the message carries no proof. */
	proofCheck: CheckProgress;
	/** When a check may be repeated after the verifier was unavailable. */
	retryAt: number;
	/** When this node first saw the message; -1 until an epoch is known. */
	seenEpoch: number;
	/** The last view showed it in the mpool. */
	inMpool: boolean;
	seenInMpool: boolean;
	/** It was in the mpool before the mesh's turn, so the miner software has sent it from a key that we have borrowed. */
	isForeign: boolean;
	/** The last push failed because the mpool has a higher-priced message with this nonce. */
	outbid: boolean;
	pushing: boolean;
	/** When to push again if the mpool does not show it. Null before the first push. */
	pushAgainEpoch: number | null;
	/** The epoch of the first view in which the actor's nonce is above this message's. */
	passedEpoch: number | null;
	searching: boolean;
	searchedEpoch: number;
	/** The epoch of the last search that was answered. */
	lookedUpEpoch: number;
	/** Peers' statements that attribute it to other partitions (peer-messages.ts). */
	readonly alternatives: SortedMap<NodeId, StatementOf<'sub'>>;
	/** The partitions for which its proof has failed verification. */
	readonly refuted: SortedMap<WorkId, true>;
}

/** A sender address. It prepares and signs one message at a time. */
export interface Sender {
	readonly address: string;
	/** The message in progress. `nonce` is null while it is being prepared and set while it is being signed. */
	busy: {
		readonly work: WorkId;
		readonly nonce: number | null;
		readonly skipped?: Bitfield;
		readonly readsPool?: boolean;
		/** The proof is held, and only its gas is wanted. */
		readonly isEstimate?: boolean;
		readonly replaces?: CidText;
	} | null;
	/** A gap at the actor's next nonce (nonce-gaps.ts). */
	gap: {
		readonly nonce: number;
		/** When the gap was first seen. */
		readonly epoch: number;
		/** Since when no external message has the nonce. Null while one has it. */
		readonly freeEpoch: number | null;
	} | null;
	/** The epoch in which signing a replacement last failed. */
	replaceFailedEpoch: number;
	/** The last message that this node signed. */
	lastSigned: { readonly cid: CidText; readonly epoch: number } | null;
	/** The last message from a submitter that ranks before this node, and when it arrived. */
	lastPeerMessage: { readonly item: WorkItem; readonly epoch: number } | null;
	/** Short hashes of messages with a bad signature, newest first. */
	forged: readonly string[];
}

/** Requests to the holders of skipped sectors (skip-checks.ts). */
export interface SkipChecks {
	/** The request in flight. */
	open: { readonly peer: NodeId; readonly sectors: Bitfield } | null;
	readonly attempts: SortedMap<NodeId, FailedAttempts>;
}

export type Proof = Pick<Result, 'proof' | 'skipped'>;

/** The submission progress of one target. */
export interface Progress {
	/** The epoch since which a message could have been sent. Submitters count their turns from it. */
	readyEpoch: number | null;
	retryEpoch: number;
	/** How often preparing or pushing a message failed. */
	rejections: number;
	/** The sender's fault as last seen by `wouldFailAgain`, and the epoch in which it changed. */
	senderFault: { readonly text: string; readonly sinceEpoch: number } | null;
	/** Why nothing has been sent yet. Shown to the operator. */
	reason: string;
	readonly skipChecks: SkipChecks;
	/** A proof without the recovering sectors (fallback.ts). */
	fallback: Proof | null;
	/** The full node's last gas estimates, newest first (gas.ts). */
	estimates: readonly { readonly skipped: Bitfield; readonly gasLimit: number }[];
	/** When a held proof may be estimated again. */
	estimateEpoch: number;
	/** The newest message that a submitter published from another address than the roster's (sender-change.ts). */
	otherSender: { readonly address: string; readonly epoch: number } | null;
	/** The local view showed the partition as due and not posted, so check for a miss after the close. Persisted. */
	watched: boolean;
	/** The state of the query for the deadline's final PostSubmissions (missed.ts). */
	lookBack: 'asked' | 'answered' | 'failed' | null;
}

export interface SubmissionState {
	readonly submissions: SortedMap<WorkId, Progress>;
	readonly recoveries: SortedMap<WorkId, Recovery>;
	readonly senders: SortedMap<string, Sender>;
	readonly messages: SortedMap<CidText, Message>;
	/** The messages that were not accepted when the rules last ran, and those added since. */
	readonly unaccepted: SortedMap<CidText, true>;
	/** Short hashes of the messages stored last, newest first. The heartbeat record acknowledges them. */
	recentMessages: readonly string[];
	/** The list in the last `request-proofs` effect. */
	fallbackRequests: readonly RequestedProof[];
}

/** Everything that this module can see. It changes a lower module's state only through that module's functions. */
export type SubmissionContext = Runtime &
	Pick<MembershipState, 'identity' | 'roster' | 'peers' | 'catchUp'> &
	Pick<ExtensionsState, 'extensions'> &
	Pick<DeadlinesState, 'partitions' | 'manifests' | 'chain'> &
	Pick<SectorsState, 'holdings' | 'refusals'> &
	Pick<ProofsState, 'results' | 'objections'> &
	SubmissionState;

/** The part of the context that one function needs. */
export type Uses<K extends keyof SubmissionContext> = Runtime & Pick<SubmissionContext, K>;

export function createSubmissionState(): SubmissionState {
	return {
		submissions: new SortedMap(),
		recoveries: new SortedMap(),
		senders: new SortedMap(),
		messages: new SortedMap(),
		unaccepted: new SortedMap(),
		recentMessages: [],
		fallbackRequests: [],
	};
}

export function progressOf(state: Uses<'submissions'>, { item }: Target): Progress {
	return state.submissions.obtain(item.id, createProgress);
}

function createProgress(): Progress {
	return {
		readyEpoch: null,
		retryEpoch: -1,
		rejections: 0,
		senderFault: null,
		reason: 'no-result',
		skipChecks: { open: null, attempts: new SortedMap() },
		fallback: null,
		estimates: [],
		estimateEpoch: -1,
		otherSender: null,
		watched: false,
		lookBack: null,
	};
}

export function senderAt(state: Uses<'senders'>, address: string): Sender {
	return state.senders.obtain(address, () => ({
		address,
		busy: null,
		gap: null,
		replaceFailedEpoch: -1,
		lastSigned: null,
		lastPeerMessage: null,
		forged: [],
	}));
}

/** The sender that is preparing or signing a message for the target. */
export function senderBusyWith(state: Uses<'senders'>, work: WorkId): Sender | undefined {
	return state.senders.values().find(({ busy }) => busy?.work === work);
}
