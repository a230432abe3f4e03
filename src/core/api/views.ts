/** The types of the core's read-only reports. */

import type { LeasePhase, ReleaseReason } from '../../codec/mesh/lease.ts';
import type { ProofEstimate } from '../../codec/mesh/record.ts';
import type { Result } from '../../codec/mesh/result.ts';
import type {
	ActorId,
	CidText,
	DeadlineIndex,
	Epoch,
	Hex32,
	NodeId,
	PartitionIndex,
	WorkId,
} from '../../domain/ids.ts';
import type { Role } from '../../domain/roster.ts';
import type { WaitReason } from '../../domain/wait-reasons.ts';
import type { ChallengeKey, WorkItem, WorkKind } from '../../domain/work.ts';
import type { Alarm } from './decisions.ts';
import type { SlotOut } from './events.ts';

export type { WaitReason };

/** `waiting` means that this node has nothing to send, and comes with a reason. */
export type SubmissionPhase = 'waiting' | 'preparing' | 'signing' | 'signed' | 'pending' | 'included' | 'done' | 'dead';

export interface HolderView {
	readonly node: NodeId;
	readonly name: string;
	readonly term: number;
	readonly backup: boolean;
	readonly phase: LeasePhase;
	readonly permille: number;
	/** The age of the holder's last record. */
	readonly silentMs: number;
	/** How long this node has known of the lease. */
	readonly elapsedMs: number;
	/** The name of the holder before a takeover. */
	readonly replaces: string | null;
}

export interface ItemView {
	readonly work: WorkId;
	readonly kind: WorkKind;
	/** Identifies a dry run; 0 for `post`. */
	readonly nonce: number;
	readonly key: ChallengeKey;
	readonly miner: ActorId;
	readonly deadline: DeadlineIndex;
	readonly partition: PartitionIndex;
	readonly sectors: number;
	readonly open: Epoch;
	readonly close: Epoch;
	/** Epochs until the close, negative afterwards. */
	readonly epochsLeft: number;
	/** Live leases, the winner first. */
	readonly holders: readonly HolderView[];
	readonly why: WaitReason;
	/** The local full node shows the partition as posted. */
	readonly posted: boolean;
	/** The local full node showed the partition as due, and it closed without being posted. */
	readonly missed: boolean;
	/** The dry run or outside request was withdrawn. */
	readonly cancelled: boolean;
	/** The number of sectors in this node's spool. */
	readonly gathered: number;
	readonly result: ResultView | null;
	readonly submission: SubmissionView | null;
}

export interface ResultView {
	readonly hash: Hex32;
	readonly skipped: number;
	readonly prover: NodeId;
	readonly proveMs: number;
	/** The number of nodes known to store the result, including this one. */
	readonly copies: number;
	/** The epoch until which submitters hold the proof, so that a better one can replace it. Null if they do not. */
	readonly heldUntil: Epoch | null;
	/** Why they hold it: `doubtful-skips` or `sectors-arriving`. */
	readonly heldFor: string | null;
}

export interface SubmissionView {
	readonly phase: SubmissionPhase;
	readonly reason: string;
	readonly cid: CidText | null;
	readonly nonce: number | null;
	readonly includedAt: Epoch | null;
}

export interface PeerView {
	readonly node: NodeId;
	readonly name: string;
	readonly roles: readonly Role[];
	readonly connected: boolean;
	/** It is connected, or it is up and a large mesh dials it on demand. */
	readonly reachable: boolean;
	/** Null if no record has arrived since startup. */
	readonly silentMs: number | null;
	readonly epoch: Epoch;
	readonly slots: number;
	readonly idle: number;
	readonly health: number;
	readonly leases: number;
	/** The peer's proof times. */
	readonly estimates: readonly ProofEstimate[];
	readonly lastRelease: ReleaseReason | null;
}

/** Selects the partitions of a view. `epochsLeft` is negative after the close. */
export type ItemFilter = (item: WorkItem, epochsLeft: number) => boolean;

export interface View {
	readonly self: NodeId;
	readonly network: string;
	readonly epoch: Epoch;
	readonly epochMs: number;
	readonly synced: boolean;
	readonly health: number;
	/** Ascending by close, miner, deadline, partition, kind. */
	readonly items: readonly ItemView[];
	readonly peers: readonly PeerView[];
	readonly alarms: readonly Alarm[];
	/** The slots in service. */
	readonly slots: readonly { readonly name: string; readonly work: WorkId | null; readonly reserve?: true }[];
	readonly slotsOut: readonly SlotOut[];
	/** Statements ignored since start, by code. */
	readonly ignored: Readonly<Record<string, number>>;
	readonly counters: Readonly<Record<string, number>>;
}

/** A verified result, for `compute --out` and the API. */
export interface StoredResult {
	readonly item: WorkItem;
	readonly result: Result;
	readonly hash: Hex32;
}
