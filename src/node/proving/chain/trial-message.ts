/** Takes a message through estimation and signing, as a proof would go, and never sends it. */
import { addressText, parseAddress } from '../../../codec/chain/address.ts';
import type { TipSetKey } from '../../../domain/chain/chain.ts';
import type { Gas, Message } from '../../../domain/chain/message.ts';
import { type ActorId, type AttoFil, attoFil } from '../../../domain/ids.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Wallet } from '../../../ports/wallet.ts';

const ZERO = attoFil(0n);
/** No mpool or block accepts a gas limit below the cost of the message's bytes (Lotus `ValidForBlockInclusion`). */
const UNINCLUDABLE: Gas = { limit: 1, feeCap: ZERO, premium: ZERO };

/** Rejects with the errors of the wallet. The signed message declares nothing, and could not land if it leaked. */
export async function signTrialMessage(wallet: Pick<Wallet, 'sign'>, miner: ActorId): Promise<void> {
	await wallet.sign(miner, { kind: 'declare-recovered', declarations: [] }, 0, UNINCLUDABLE);
}

/**
 * An estimate fails if the actor refuses the call, and the miner actor accepts our calls only at certain times. So this
 * estimates an empty transfer from the sender to itself. Rejects with the errors of the chain.
 */
export async function estimateTrialMessage(
	chain: Pick<Chain, 'estimateGas'>,
	sender: string,
	maxFee: AttoFil,
	at: TipSetKey,
): Promise<void> {
	const address = addressText(parseAddress(sender));
	const gas = { gasLimit: 0, gasFeeCap: ZERO, gasPremium: ZERO };
	const transfer = { from: address, to: address, value: ZERO, method: 0, params: new Uint8Array() };
	await chain.estimateGas({ version: 0, nonce: 0, ...transfer, ...gas } satisfies Message, maxFee, at);
}
