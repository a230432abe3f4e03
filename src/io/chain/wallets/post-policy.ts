/**
 * The signing policy: only SubmitWindowedPoSt and DeclareFaultsRecovered, to a configured miner, from its sender, within
 * the fee limit. Wallets build the message here and never accept raw bytes, so a bug elsewhere cannot make them sign
 * anything else.
 */
import { addressText, minerAddress, parseAddress } from '../../../codec/chain/address.ts';
import { encodeMinerCall } from '../../../codec/chain/miner-params.ts';
import type { Gas, Message, MinerCall } from '../../../domain/chain/message.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, type AttoFil, attoFil } from '../../../domain/ids.ts';

export interface WalletOptions {
	/** Each miner's sender (f1 or f3). It is read on every use because a new roster may change it. */
	readonly miners: Pick<ReadonlyMap<ActorId, { readonly sender: string }>, 'get'>;
	/** Maximum fee of one message: gas limit times fee cap. */
	readonly maxFee: AttoFil;
}

export class PostPolicy {
	readonly #miners: WalletOptions['miners'];
	readonly #maxFee: AttoFil;

	constructor({ miners, maxFee }: WalletOptions) {
		this.#miners = miners;
		this.#maxFee = maxFee;
	}

	/** Throws `wallet-not-allowed` if the miner is not configured or its sender is not a key address. */
	sender(miner: ActorId): string {
		const entry = this.#miners.get(miner);
		if (entry === undefined) {
			throw new PosterError('wallet-not-allowed', `this node does not sign for ${minerAddress(miner)}`, {
				advice: 'Add the miner to submitter.miners in config.toml.',
				meta: { miner },
			});
		}
		return keyAddress(entry.sender);
	}

	/** The message to sign; throws `wallet-not-allowed`, `wallet-fee-cap`. */
	message(miner: ActorId, call: MinerCall, nonce: number, gas: Gas): Message {
		if (call.kind !== 'submit-post' && call.kind !== 'declare-recovered') {
			throw new PosterError('wallet-not-allowed', `this node does not sign ${call.kind} messages`, {
				advice: 'Send the message with another tool.',
			});
		}
		this.#checkFee(miner, gas);
		const { method, params } = encodeMinerCall(call);
		return {
			version: 0,
			to: minerAddress(miner),
			from: this.sender(miner),
			nonce,
			value: attoFil(0n),
			gasLimit: gas.limit,
			gasFeeCap: gas.feeCap,
			gasPremium: gas.premium,
			method,
			params,
		};
	}

	#checkFee(miner: ActorId, { limit, feeCap, premium }: Gas): void {
		const maxFee = this.#maxFee;
		const fee = BigInt(limit) * feeCap;
		if (fee > maxFee) {
			throw new PosterError('wallet-fee-cap', `the message could cost ${fee} attoFIL, the cap is ${maxFee}`, {
				advice: 'Raise max_fee_fil if the base fee of the network justifies it.',
				meta: { miner, fee: fee.toString(), maxFee: maxFee.toString() },
			});
		}
		if (premium > feeCap) {
			throw new PosterError('wallet-fee-cap', `the premium ${premium} is above the fee cap ${feeCap}`, {
				advice: 'The full node returned an invalid gas estimate. Check chain.url.',
				meta: { miner },
			});
		}
	}
}

function keyAddress(sender: string): string {
	const address = parseAddress(sender);
	if (address.protocol === 1 || address.protocol === 3) return addressText(address);
	throw new PosterError('wallet-not-allowed', `${sender} is not a key address (f1 or f3)`, {
		advice: "Use the sender's f1 or f3 address, as the wallet that has its key lists it.",
		meta: { sender },
	});
}
