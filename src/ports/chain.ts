import type { Bitfield } from '../domain/bitfield.ts';
import type {
	ActorState,
	DeadlineInfo,
	DeadlineState,
	HeadChange,
	MessageLookup,
	MinerInfo,
	MiningBase,
	PartitionState,
	SectorOnChain,
	TipSet,
	TipSetKey,
} from '../domain/chain/chain.ts';
import type { IncludedGas, IncludedMessage, Message, SignedMessage } from '../domain/chain/message.ts';
import type { ActorId, AttoFil, CidText, DeadlineIndex, Epoch, Hex32, SectorNumber } from '../domain/ids.ts';

/**
 * A full node. All state is read at an explicit tipset. Methods reject with `chain-unreachable`, `chain-timeout`,
 * `chain-permission`, `chain-rpc` (with meta.rpcCode and the full node's message), `chain-bad-answer` or
 * `chain-network` (the full node is on another network).
 */
export interface Chain {
	version(): Promise<{ readonly version: string; readonly apiVersion: number; readonly blockDelaySeconds: number }>;
	networkName(): Promise<string>;
	networkVersion(at: TipSetKey): Promise<number>;
	/** The token permissions that all reachable full nodes grant. */
	permissions(): Promise<readonly string[]>;
	head(): Promise<TipSet>;
	/** Yields head changes and resubscribes until the signal aborts. Each subscription starts with `current`. */
	heads(signal: AbortSignal): AsyncIterable<readonly HeadChange[]>;
	tipSetByHeight(height: Epoch, at: TipSetKey): Promise<TipSet>;
	provingDeadline(miner: ActorId, at: TipSetKey): Promise<DeadlineInfo>;
	deadlines(miner: ActorId, at: TipSetKey): Promise<readonly DeadlineState[]>;
	partitions(miner: ActorId, deadline: DeadlineIndex, at: TipSetKey): Promise<readonly PartitionState[]>;
	sectors(miner: ActorId, numbers: Bitfield, at: TipSetKey): Promise<readonly SectorOnChain[]>;
	/** When a live sector ends: at its expiration, or earlier if it is faulty and does not recover. */
	terminationEpoch(miner: ActorId, sector: SectorNumber, at: TipSetKey): Promise<number>;
	minerInfo(miner: ActorId, at: TipSetKey): Promise<MinerInfo>;
	/** In attoFIL. Negative by the fee debt that the miner's unlocked funds do not cover. */
	availableBalance(miner: ActorId, at: TipSetKey): Promise<bigint>;
	/** In bytes. */
	qualityAdjustedPower(miner: ActorId, at: TipSetKey): Promise<bigint>;
	actor(address: string, at: TipSetKey): Promise<ActorState>;
	/** Rejects with `chain-rpc` if the actor is not an account. */
	accountKey(address: string, at: TipSetKey): Promise<string>;
	lookupId(address: string, at: TipSetKey): Promise<string>;
	/** WindowPoSt challenge randomness of the miner, byte 31 masked. */
	postRandomness(miner: ActorId, challenge: Epoch, at: TipSetKey): Promise<Hex32>;
	/** WinningPoSt challenge randomness of the miner's block at `height`, byte 31 masked. */
	winningRandomness(miner: ActorId, height: Epoch, at: TipSetKey): Promise<Hex32>;
	/** The miners of the blocks at `height`. Empty for a null round. */
	blockMiners(height: Epoch, at: TipSetKey): Promise<readonly ActorId[]>;
	/** For a block at `height` with the parents `at`. Undefined if the miner has no sector to prove. */
	miningBase(miner: ActorId, height: Epoch, at: TipSetKey): Promise<MiningBase | undefined>;
	/** PoStChainCommit randomness from tickets. */
	commitRandomness(commitEpoch: Epoch, at: TipSetKey): Promise<Hex32>;
	/** The message with gas limit, fee cap and premium filled in; rejects `chain-rpc` when the call would fail. */
	estimateGas(message: Message, maxFee: AttoFil, at: TipSetKey): Promise<Message>;
	/** The premium per gas that the two tipsets before `at` paid. Unlike `estimateGas`, this executes no message. */
	marketPremium(sender: string, at: TipSetKey): Promise<AttoFil>;
	/** The CID, the gas limit and the prices of each distinct message in the tipset. */
	includedGas(at: TipSetKey): Promise<readonly IncludedGas[]>;
	/** The tipset's SubmitWindowedPoSt messages to the miner, including those that failed. */
	includedProofs(miner: ActorId, at: TipSetKey): Promise<readonly IncludedMessage[]>;
	/** The mpool's pending messages from these key addresses, unordered. A miner's address selects the proofs sent to it. */
	pending(senders: readonly string[]): Promise<readonly SignedMessage[]>;
	/**
	 * The mpool's next nonce for a key address. Unlike the actor's nonce, it counts pending messages and those in the
	 * head tipset. Rejects with `chain-rpc` if the address has no actor.
	 */
	nextNonce(sender: string): Promise<number>;
	/** Idempotent, and uses every full node. Rejects with `chain-outbid` if the mpool holds a message with this nonce and a higher premium. */
	push(signed: SignedMessage): Promise<CidText>;
	/**
	 * One full node assigns the nonce, signs and pushes, in one step. The nonce must be 0. After a failure, the message
	 * may be in the mpool.
	 */
	pushMessage(message: Message): Promise<SignedMessage>;
	/** Returns undefined if the message is not in the chain that ends at `at`, even if another message used its nonce. */
	searchMessage(cid: CidText, at: TipSetKey, lookback: number): Promise<MessageLookup | undefined>;
	walletHas(address: string): Promise<boolean>;
	/** Asks only the full node at this URL. Undefined if that is none of ours. */
	walletHasAt(url: string, address: string): Promise<boolean | undefined>;
	walletSignMessage(message: Message): Promise<SignedMessage>;
	close(): Promise<void>;
}
