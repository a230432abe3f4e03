import type { Gas, MinerCall, SignedMessage } from '../domain/chain/message.ts';
import type { ActorId } from '../domain/ids.ts';

/**
 * Signs proofs and recoveries to configured miners under a fee cap; never raw bytes.
 * Rejects `wallet-no-key`, `wallet-not-allowed`, `wallet-fee-cap`, or the chain errors of a remote wallet.
 */
export interface Wallet {
	/** Key address (f1 or f3) that sends for the miner. */
	sender(miner: ActorId): string;
	/** Rejects like `sign` if the sender's key is missing. */
	checkKey(miner: ActorId): Promise<void>;
	sign(miner: ActorId, call: MinerCall, nonce: number, gas: Gas): Promise<SignedMessage>;
}

export interface SendingWallet extends Wallet {
	/** Like `sign`, but the full node assigns the nonce and pushes the message. The key must be in its wallet. */
	send(miner: ActorId, call: MinerCall, gas: Gas): Promise<SignedMessage>;
}
