/**
 * Checks in advance that a miner's sender can submit proofs. Otherwise a wrong address, a missing key or a low balance
 * would first show as a failed gas estimate during an open deadline.
 */

import { isUnreachable } from '../../../adapters/chain/errors.ts';
import { minerAddress } from '../../../codec/address.ts';
import type { SenderFault } from '../../../core/api.ts';
import type { ActorState, TipSetKey } from '../../../domain/chain.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { type ActorId, type AttoFil, attoFil, type Epoch } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { hasSender } from '../../../domain/roster.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Wallet } from '../../../ports/wallet.ts';

export interface SenderQuery {
	readonly miner: ActorId;
	/** The miner's sender in the roster. */
	readonly sender: string;
	/** The key and the miner's addresses are checked once per proving period, and at every head while the check fails. */
	readonly periodStart: Epoch;
	readonly at: TipSetKey;
	readonly baseFee: AttoFil;
}

export interface SenderState extends ActorState {
	/** Null if the sender can submit. */
	readonly fault: SenderFault | null;
}

const ATTO_DIGITS = 18;

export class SenderCheck {
	readonly #chain: Chain;
	readonly #maxFee: (miner: ActorId) => AttoFil | undefined;
	readonly #wallet: Pick<Wallet, 'checkKey'> | undefined;
	/** The sender and proving period of each miner's last successful check. */
	readonly #good = new Map<ActorId, { readonly sender: string; readonly periodStart: Epoch }>();

	/** `maxFee` returns the fee limit per message, or undefined if this node does not sign for the miner. */
	constructor(chain: Chain, maxFee: (miner: ActorId) => AttoFil | undefined, wallet?: Pick<Wallet, 'checkKey'>) {
		this.#chain = chain;
		this.#maxFee = maxFee;
		this.#wallet = wallet;
	}

	/** Rejects with the errors of the chain. */
	async read(query: SenderQuery): Promise<SenderState> {
		if (!hasSender(query)) return { nonce: 0, balance: attoFil(0n), fault: null };
		const actor = await this.#actor(query);
		if (actor === undefined) {
			// A new account starts at nonce 0.
			const advice = 'Fund the address, or change the sender with `poster-node roster miner sender`.';
			return {
				nonce: 0,
				balance: attoFil(0n),
				fault: { reason: `${query.sender} does not exist on the chain`, advice },
			};
		}
		return { ...actor, fault: (await this.#setupFault(query)) ?? this.#balanceFault(query, actor) };
	}

	async #actor({ sender, at }: SenderQuery): Promise<ActorState | undefined> {
		try {
			return await this.#chain.actor(sender, at);
		} catch (error) {
			if (isPosterError(error, 'chain-rpc') && error.message.includes('actor not found')) return undefined;
			throw error;
		}
	}

	async #setupFault(query: SenderQuery): Promise<SenderFault | null> {
		const { miner, sender, periodStart } = query;
		const known = this.#good.get(miner);
		if (known?.sender === sender && known.periodStart === periodStart) return null;
		const fault = (await this.#keyFault(miner)) ?? (await this.#addressFault(query));
		if (fault === null) this.#good.set(miner, { sender, periodStart });
		else this.#good.delete(miner);
		return fault;
	}

	/** Returns a wallet error as a fault instead of throwing, so the miner's deadlines are still announced. */
	async #keyFault(miner: ActorId): Promise<SenderFault | null> {
		if (this.#maxFee(miner) === undefined) return null;
		try {
			await this.#wallet?.checkKey(miner);
			return null;
		} catch (error) {
			if (!isPosterError(error) || isUnreachable(error)) throw error;
			return { reason: error.message, advice: error.advice ?? "Check the full node's wallet." };
		}
	}

	/**
	 * SubmitWindowedPoSt accepts the owner, the worker or a control address (builtin-actors miner
	 * `submit_windowed_post`).
	 */
	async #addressFault({ miner, sender, at }: SenderQuery): Promise<SenderFault | null> {
		const [id, info] = await Promise.all([this.#chain.lookupId(sender, at), this.#chain.minerInfo(miner, at)]);
		if ([info.owner, info.worker, ...info.controlAddresses].includes(id)) return null;
		return {
			reason: `${sender} (${id}) is not the owner, the worker or a control address of ${minerAddress(miner)}`,
			advice:
				'Add it with `lotus-miner actor control set`, or change the sender with `poster-node roster miner sender`.',
		};
	}

	/** Fee caps are fitted to the balance, so it need not cover `max_fee_fil`. */
	#balanceFault({ miner, sender, baseFee }: SenderQuery, { balance }: ActorState): SenderFault | null {
		if (this.#maxFee(miner) === undefined || balance > baseFee * BigInt(limits.postGas)) return null;
		return {
			reason: `${sender} has ${filText(balance)} FIL, which does not pay for one proof`,
			advice: 'Fund the address.',
		};
	}
}

/** Formats attoFIL as FIL, such as `0.5` or `12`. */
export function filText(amount: AttoFil): string {
	const digits = amount.toString().padStart(ATTO_DIGITS + 1, '0');
	return `${digits.slice(0, -ATTO_DIGITS)}.${digits.slice(-ATTO_DIGITS)}`.replace(/\.?0+$/, '');
}
