/** The events that the runner passes to the core. */

import type { Envelope } from '../../codec/mesh/envelope.ts';
import type { Extension } from '../../codec/mesh/extension.ts';
import type { ProofEstimate } from '../../codec/mesh/record.ts';
import type { Submission } from '../../codec/mesh/submission.ts';
import type { Digest, Pull } from '../../codec/mesh/sync.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { MessageLookup } from '../../domain/chain/chain.ts';
import type { Gas, SectorDeclaration } from '../../domain/chain/message.ts';
import type { RecoveryItem } from '../../domain/chain/recovery.ts';
import type { ActorId, AttoFil, CidText, Epoch, Hex32, NodeId, SectorNumber, WorkId } from '../../domain/ids.ts';
import type { Diagnosis } from '../../domain/monitoring/alarms.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';
import type { Roster } from '../../domain/roster.ts';
import type { Challenge, ChallengeKey, DuePartition } from '../../domain/work.ts';
import type { ChainView, PoolMessage } from './chain.ts';

/** A slot that is out of service. */
export interface SlotOut {
	readonly slot: string;
	readonly reason: string;
	readonly advice?: string;
}

export type Event =
	/** Sent every `limits.tickMs`. */
	| { readonly type: 'tick' }
	/**
	 * A statement that passed the signature, membership and quota checks. `relay` delivered it after holding it for
	 * `ageMs`, which is 0 for gossip.
	 */
	| {
			readonly type: 'statement';
			readonly envelope: Envelope;
			readonly raw: Uint8Array;
			readonly relay: NodeId;
			readonly ageMs: number;
	  }
	| { readonly type: 'connected'; readonly peer: NodeId }
	| { readonly type: 'disconnected'; readonly peer: NodeId; readonly cause: 'reset' | 'closed' }
	/** Answer to `probe`. `alive` is false only if the direct and indirect probes all failed. */
	| { readonly type: 'probed'; readonly peer: NodeId; readonly alive: boolean }
	/** A newer roster with a valid operator signature. The runner has stored it and disconnects removed members. */
	| { readonly type: 'roster'; readonly roster: Roster; readonly hash: Hex32 }
	/** The node is shutting down gracefully. */
	| { readonly type: 'stopping' }
	/** The node finishes its running proofs and takes no others. */
	| { readonly type: 'drain' }
	/** A reload has added the submitter role to the config. */
	| { readonly type: 'submitter-enabled' }
	/** All miners that are known to be in shadow mode, and those in watch mode. */
	| { readonly type: 'shadow-miners'; readonly miners: readonly ActorId[]; readonly watched?: readonly ActorId[] }
	/** The operator clears the failures of these partitions. */
	| { readonly type: 'claims-reset'; readonly works: readonly WorkId[] }
	/** The runner removed these store entries because they crashed the core. */
	| { readonly type: 'set-aside'; readonly keys: readonly string[] }
	/** Sets this node's value for an extension key. */
	| ({ readonly type: 'publish-extension' } & Extension)
	/** The set of slots in service changed. `out` lists the others, where the reason is known. */
	| { readonly type: 'slots'; readonly slots: readonly string[]; readonly out?: readonly SlotOut[] }
	/** A sample of this type was timed: at startup or, with `engineChanged`, after a change of engine. */
	| {
			readonly type: 'measured';
			readonly proofType: PoStProofType;
			readonly sectors: number;
			readonly ms: number;
			readonly engineChanged?: true;
	  }
	/** The slot's proof times. Sent at startup and after each valid proof. */
	| { readonly type: 'slot-time'; readonly slot: string; readonly estimate: ProofEstimate }
	/** The slot's supervisor has judged a proof. */
	| { readonly type: 'slot-state'; readonly slot: string; readonly state: SlotState; readonly failures: number }

	/** A new head of the full node. It may skip null rounds, or be lower after a reorg. */
	| {
			readonly type: 'head';
			readonly epoch: Epoch;
			/** Why the last read of these miners failed. */
			readonly errors?: readonly { readonly miner: ActorId; readonly error: string }[];
	  }
	/** The full node is unreachable. Nothing is signed until the next view. */
	| { readonly type: 'chain-lost' }
	| { readonly type: 'chain-view'; readonly view: ChainView }
	/** The operator requests a dry run of these partitions. `challenge.kind` is `dry`. */
	| { readonly type: 'dry-run'; readonly challenge: Challenge; readonly due: readonly DuePartition[] }
	/** The operator cancels a dry run. */
	| { readonly type: 'dry-run-cancel'; readonly key: ChallengeKey }

	/** The manifest is in the store: fetched, built from the chain, or found at startup. */
	| { readonly type: 'manifest-held'; readonly root: Hex32; readonly sectors: Bitfield }
	/** Answer to `fetch-manifest` if no peer served it. */
	| { readonly type: 'manifest-failed'; readonly root: Hex32 }

	/** All of the miner's sectors in local storage. */
	| { readonly type: 'holdings'; readonly miner: ActorId; readonly sectors: Bitfield }
	/** A change to the local holdings that earlier events reported. */
	| { readonly type: 'holdings-changed'; readonly miner: ActorId; readonly added: Bitfield; readonly removed: Bitfield }
	/** The outcome of generating a batch of local vanilla proofs, prefetched or requested. A code may be `ARRIVING`. */
	| {
			readonly type: 'opened';
			readonly work: WorkId;
			readonly ok: Bitfield;
			readonly failed: readonly SectorFault[];
	  }
	/** The miner's storage nodes according to the DHT. Replaces the previous answer. */
	| {
			readonly type: 'holders-found';
			readonly miner: ActorId;
			readonly peers: readonly NodeId[];
	  }

	/**
	 * A batch of verified sectors; `ok` are in the spool. `peer` is this node for local storage and for a resumed spool.
	 */
	| {
			readonly type: 'gathered';
			readonly work: WorkId;
			readonly peer: NodeId;
			readonly ok: Bitfield;
			readonly failed: readonly SectorFault[];
	  }
	/** The peer's stream ended. `code` is the error, or null for a clean end. */
	| {
			readonly type: 'gather-ended';
			readonly work: WorkId;
			readonly peer: NodeId;
			readonly code: string | null;
	  }
	/**
	 * Answer to `ask-holder`, with the sectors that verified. `asked` is false if a local problem prevented the request.
	 */
	| {
			readonly type: 'holder-answered';
			readonly work: WorkId;
			readonly peer: NodeId;
			readonly ok: Bitfield;
			readonly asked: boolean;
	  }
	/** The spool failed, for example on a full disk or a dead checker. */
	| { readonly type: 'gather-lost'; readonly work: WorkId; readonly code: string }

	/** Progress as reported by the prover, in thousandths. */
	| {
			readonly type: 'prove-progress';
			readonly work: WorkId;
			readonly slot: string;
			readonly phase: string;
			readonly permille: number;
	  }
	/**
	 * Answer to `prove`. A partition that was released and claimed again can briefly run in two slots, and each answers.
	 */
	| {
			readonly type: 'proved';
			readonly work: WorkId;
			readonly slot: string;
			readonly proof: Uint8Array;
			readonly proveMs: number;
			/** The slot fell back to rust-fil-proofs, so earlier timings do not apply. */
			readonly engineChanged?: true;
			/** The duration includes a failed attempt or a pause for WinningPoSt, so it is not a valid sample. */
			readonly untimed?: true;
	  }
	/** Answer to `prove`. After `prove-cancel` the code is `prover-cancelled` or `prover-hung`. */
	| {
			readonly type: 'prove-failed';
			readonly work: WorkId;
			readonly slot: string;
			readonly code: string;
			/** Why the GPU failed, if it did. The vanilla proofs are then still good. */
			readonly device?: Omit<SlotOut, 'slot'>;
	  }
	/** The built-in prover works, or has a `failure`. With `keepsTimes`, the slot stays with its engine. */
	| {
			readonly type: 'own-prover';
			readonly slot: string;
			readonly proofType: PoStProofType;
			readonly failure: string | null;
			readonly keepsTimes?: true;
	  }
	/** Answer to `verify`. The core retries after `unavailable`. */
	| {
			readonly type: 'verified';
			readonly work: WorkId;
			readonly hash: Hex32;
			readonly verdict: 'good' | 'bad' | 'unavailable';
	  }

	/** Answer to `check-message`. */
	| { readonly type: 'message-checked'; readonly cid: CidText; readonly verdict: 'good' | 'bad' | 'unavailable' }
	/** Answer to `prepare`. All values are read at the current head. */
	| {
			readonly type: 'prepared';
			readonly work: WorkId;
			readonly epoch: Epoch;
			/** The deadline's challenge randomness. */
			readonly randomness: Hex32;
			/** True if the partition is in PostSubmissions at the head or its parent. */
			readonly posted: boolean;
			readonly commitEpoch: Epoch;
			readonly commitRandomness: Hex32;
			/** The sender's mpool messages. Empty if not requested or unreadable. */
			readonly pool: readonly PoolMessage[];
			/** The sender's next nonce according to the mpool, or 0 if unknown. */
			readonly nextNonce: number;
			/** Estimated by executing the call at the head. */
			readonly gas: Gas;
			/** The estimate failed, so `gas` rests on the expected gas. */
			readonly isPredicted?: boolean;
	  }
	/** Answer to one entry of `request-proofs`. The proof is verified. */
	| { readonly type: 'requested-proof'; readonly work: WorkId; readonly skipped: Bitfield; readonly proof: Uint8Array }
	/** The outcome of checking faulty sectors. The good ones are to be declared recovered. */
	| { readonly type: 'recoverable'; readonly work: RecoveryItem; readonly good: Bitfield; readonly bad: Bitfield }
	/** Answer to `prepare-recovery`. */
	| {
			readonly type: 'recovery-prepared';
			readonly work: WorkId;
			readonly epoch: Epoch;
			/** The requested sectors that are recovering or no longer faulty. */
			readonly settled: Bitfield;
			/** Null if there is nothing to declare now. */
			readonly batch: {
				readonly declarations: readonly SectorDeclaration[];
				/** The predicted gas limit of each declared partition's next proof. */
				readonly proofGas: readonly number[];
				readonly gas: Gas;
				readonly isPredicted?: boolean;
			} | null;
			/** The sender's nonce in the state from which the faults were read. */
			readonly actorNonce: number;
			readonly nextNonce: number;
	  }
	/** Answer to a preparation if the chain rejected the call (`refused`) or the full node did not answer. */
	| {
			readonly type: 'prepare-failed';
			readonly work: WorkId;
			readonly code: string;
			readonly refused: boolean;
			readonly detail: string;
			readonly actor?: ActorRefusal;
	  }
	/** Answer to `sign`. */
	| { readonly type: 'signed'; readonly submission: Submission }
	| {
			readonly type: 'sign-failed';
			readonly work: WorkId;
			readonly nonce: number;
			readonly code: string;
			readonly cause?: Diagnosis;
	  }
	/**
	 * Answer to `push`. `code` is null if the mpool has the message. `detail` is the full node's reason for rejecting it.
	 */
	| {
			readonly type: 'pushed';
			readonly cid: CidText;
			readonly code: string | null;
			readonly detail?: string;
			/** Another message has the nonce, or this one has already landed. */
			readonly isLostRace?: boolean;
	  }
	/**
	 * Answer to `search`. `lookup` is null if neither the message nor a replacement is on chain at `epoch`, which is -1
	 * if the search failed. `posted` reflects the state right after the including tipset.
	 */
	| {
			readonly type: 'searched';
			readonly cid: CidText;
			readonly epoch: Epoch;
			readonly lookup: MessageLookup | null;
			/** What the message cost, if known. */
			readonly fee?: AttoFil;
			readonly posted: boolean;
	  }
	/** Answer to `look-back`. `posted` is null if the query failed. */
	| { readonly type: 'looked-back'; readonly key: ChallengeKey; readonly posted: Bitfield | null }

	/** Answer to `sync`. `digest` is null if the exchange failed. */
	| { readonly type: 'sync-answered'; readonly peer: NodeId; readonly digest: Digest | null }
	/** Answer to `pull`, after its `statement` events. `more` means that the answer was truncated. */
	| { readonly type: 'pulled'; readonly peer: NodeId; readonly ok: boolean; readonly more: boolean }
	/** Requests from a peer. `request` identifies the waiting stream. */
	| { readonly type: 'sync-asked'; readonly request: number; readonly peer: NodeId; readonly digest: Digest }
	| { readonly type: 'pull-asked'; readonly request: number; readonly peer: NodeId; readonly pull: Pull };

/** Why the miner actor refused a call. */
export interface ActorRefusal {
	readonly exit: number;
	readonly reason: string;
	/** The partition of a refused recovery. */
	readonly partition?: number;
}

/** `code` comes from the native worker or the stream, for example `missing`, `unreadable` or `merkle`. */
export interface SectorFault {
	readonly sector: SectorNumber;
	readonly code: string;
}

export type EventOf<T extends Event['type']> = Extract<Event, { readonly type: T }>;

/** See docs/development/slots.md. */
export type SlotState = 'untested' | 'healthy' | 'retrying' | 'failing' | 'slow' | 'recovering';
