/** The actions that the core asks its runner to perform. */

import type { Envelope, Statement } from '../../codec/mesh/envelope.ts';
import type { Digest, Pull } from '../../codec/mesh/sync.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { Gas, Message, MinerCall, SignedMessage } from '../../domain/chain/message.ts';
import type { RecoveryItem } from '../../domain/chain/recovery.ts';
import type { ActorId, CidText, Hex32, NodeId, WorkId } from '../../domain/ids.ts';
import type { WorkItem } from '../../domain/work.ts';
import type { Alarm, Decision } from './decisions.ts';

/**
 * Why a member is asked for sectors: it is this node, the DHT names it, only its gossiped holdings do, it has the storage
 * role, or it supplies the vanilla proofs of its own request.
 */
export type HowFound = 'local' | 'dht' | 'gossip' | 'roster' | 'request';

/** The sectors to request from one holder. This node's own id means local storage. */
export interface GatherShare {
	readonly peer: NodeId;
	readonly found: HowFound;
	readonly sectors: Bitfield;
}

/**
 * A proof that the submitter asks the mesh for, without the `skipped` sectors (submission/content/fallback.ts). It is
 * useless after `leftMs`.
 */
export interface RequestedProof {
	readonly work: WorkItem;
	readonly skipped: Bitfield;
	readonly leftMs: number;
}

export type Effect =
	/** Sign and gossip the envelope. Its incarnation and sequence are already durable. */
	| { readonly type: 'publish'; readonly envelope: Envelope }
	/** Request the manifest from these peers in order. Answer: `manifest-held` or `manifest-failed`. */
	| { readonly type: 'fetch-manifest'; readonly root: Hex32; readonly from: readonly NodeId[] }
	/** Delete the manifest from the store. */
	| { readonly type: 'forget-manifest'; readonly root: Hex32 }

	/**
	 * Create or resume the partition's spool and stream these shares. Answers: `gathered`, one `gather-ended` per share,
	 * or `gather-lost`.
	 */
	| { readonly type: 'gather'; readonly work: WorkItem; readonly shares: readonly GatherShare[] }
	/**
	 * Stop streaming; no further events of this gather follow. `keep` retains the spool until its space is needed.
	 * `ready` pins it for proving until the next stop.
	 */
	| { readonly type: 'gather-stop'; readonly work: WorkId; readonly keep: boolean; readonly ready?: boolean }
	/**
	 * Fetch, verify and discard the vanilla proofs of skipped sectors. Answer: `holder-answered` within
	 * `limits.questionMs`.
	 */
	| { readonly type: 'ask-holder'; readonly work: WorkItem; readonly peer: NodeId; readonly sectors: Bitfield }
	/**
	 * Prove from the spool. The slot chooses the engine. Each of the earlier `attempts` doubles the hang
	 * timeout. After `spareMs` a retry would be too late, so leave the proof running. Answer: `proved` or `prove-failed`.
	 */
	| {
			readonly type: 'prove';
			readonly work: WorkItem;
			readonly slot: string;
			readonly skipped: Bitfield;
			readonly attempts: number;
			readonly spareMs: number;
			/** How long the proof may take before it, or one that waits behind it, is too late. */
			readonly leftMs: number;
			/** How long each proof of this node may take, if all the waiting partitions are to land. */
			readonly fitMs: number;
			/** How long a proof in this slot should take at most. Null if nothing has been timed. */
			readonly usualMs: number | null;
	  }
	/** `hung` means that the proof has stalled and its process may never respond. */
	| { readonly type: 'prove-cancel'; readonly work: WorkId; readonly slot: string; readonly hung?: true }
	/** Verify against the stored manifest minus the skipped sectors. Answer: `verified`. */
	| {
			readonly type: 'verify';
			readonly work: WorkItem;
			readonly hash: Hex32;
			readonly proof: Uint8Array;
			readonly skipped: Bitfield;
	  }

	/** Ping the peer directly and through `via`. Answer: `probed`. */
	| { readonly type: 'probe'; readonly peer: NodeId; readonly via: readonly NodeId[]; readonly timeoutMs: number }
	/** Exchange digests. Answer: `sync-answered`. */
	| { readonly type: 'sync'; readonly peer: NodeId; readonly digest: Digest }
	/** Request missing statements. Answer: the statements, then `pulled`. */
	| { readonly type: 'pull'; readonly peer: NodeId; readonly pull: Pull }
	/**
	 * Replies to `sync-asked` and `pull-asked`. The runner signs statements whose `raw` is null, and appends the roster
	 * if `roster` is set.
	 */
	| { readonly type: 'answer-sync'; readonly request: number; readonly digest: Digest }
	| {
			readonly type: 'answer-pull';
			readonly request: number;
			readonly roster: boolean;
			readonly statements: readonly AgedStatement[];
			readonly more: boolean;
	  }
	/** Prefetch these local vanilla proofs, most urgent first. Replaces the previous list. */
	| { readonly type: 'prefetch'; readonly works: readonly { readonly work: WorkItem; readonly sectors: Bitfield }[] }

	/**
	 * Reread the randomness and PostSubmissions, pick the commit epoch and estimate gas. Answer: `prepared` or
	 * `prepare-failed`.
	 */
	| {
			readonly type: 'prepare';
			readonly work: WorkItem;
			readonly proof: Uint8Array;
			readonly skipped: Bitfield;
			/** The nonce that it will probably take. The estimate leaves out the pending messages from there on. */
			readonly nonce: number;
			/** The gas limit to use if the estimate times out. */
			readonly gasLimit: number;
			/** Also read the mpool, because another submitter may have signed since the last view. */
			readonly readsPool: boolean;
	  }
	/** Request these proofs from the mesh. Replaces the previous list. Answer: `requested-proof` for each that is made. */
	| { readonly type: 'request-proofs'; readonly proofs: readonly RequestedProof[] }
	/** Choose one message's worth of these sectors and estimate its gas. Answer: `recovery-prepared` or `prepare-failed`. */
	| { readonly type: 'prepare-recovery'; readonly work: RecoveryItem; readonly sectors: Bitfield }
	/** Build and sign the message. Answer: `signed` or `sign-failed`. */
	| {
			readonly type: 'sign';
			readonly work: WorkId;
			readonly miner: ActorId;
			/** The key address that the nonce belongs to. */
			readonly sender: string;
			readonly call: MinerCall;
			readonly nonce: number;
			readonly gas: Gas;
			/**
			 * The full node assigns the nonce and pushes the message as it signs, so `nonce` is only a forecast. If the full
			 * node fails, the answer is `prepare-failed`.
			 */
			readonly assignsNonce?: boolean;
	  }
	/** Verify a message's signature. Answer: `message-checked`. */
	| { readonly type: 'check-message'; readonly cid: CidText; readonly signed: SignedMessage }
	/** Push the message to the mpool. Answer: `pushed`. */
	| { readonly type: 'push'; readonly cid: CidText; readonly signed: SignedMessage }
	/** Search the chain for the message or its replacement. Answer: `searched`. */
	| {
			readonly type: 'search';
			readonly cid: CidText;
			readonly message: Message;
			readonly work: WorkItem | RecoveryItem;
	  }
	/** Read which partitions were posted when the deadline closed. Answer: `looked-back`. */
	| { readonly type: 'look-back'; readonly work: WorkItem }

	/** Emitted once for each code and subject, until `alarm-cleared`. */
	| { readonly type: 'alarm'; readonly alarm: Alarm }
	| { readonly type: 'alarm-cleared'; readonly code: Alarm['code']; readonly subject: string }
	/** For logs, metrics and tests. */
	| { readonly type: 'decision'; readonly decision: Decision };

export type EffectOf<T extends Effect['type']> = Extract<Effect, { readonly type: T }>;

export interface AgedStatement {
	readonly statement: Statement;
	/** How long this node has held the statement. */
	readonly ageMs: number;
}
