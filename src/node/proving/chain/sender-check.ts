/**
 * Checks in advance that a miner's sender can submit proofs. Otherwise a wrong address, a missing key or a low balance
 * would first show as a failed gas estimate during an open deadline.
 *
 * `read` runs for every view of a miner, and only looks things up. The rehearsal also calls `rehearse` and
 * `rehearseEstimate`, which really sign and estimate a message.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { SenderFault } from '../../../core/api.ts';
import type { ActorState, TipSetKey } from '../../../domain/chain/chain.ts';
import { findShortfall } from '../../../domain/chain/fees.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { assert, expected, isPosterError } from '../../../domain/errors.ts';
import { type ActorId, type AttoFil, attoFil, type Epoch } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { hasSender } from '../../../domain/roster.ts';
import { isUnreachable, stepOf } from '../../../io/chain/rpc/errors.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Wallet } from '../../../ports/wallet.ts';
import { estimateTrialMessage, signTrialMessage } from './trial-message.ts';

export interface SenderQuery {
	readonly miner: ActorId;
	/** The miner's sender in the roster. */
	readonly sender: string;
	/** The key is looked up once per proving period, and at every head while it is missing. */
	readonly periodStart: Epoch;
	readonly at: TipSetKey;
	readonly baseFee: AttoFil;
	/** Use the last balance and nonce instead of reading them (sender-reads.ts). */
	readonly isResting?: boolean;
}

export interface SenderState extends ActorState {
	/** Null if the sender can submit. */
	readonly fault: SenderFault | null;
}

type Signer = Pick<Wallet, 'checkKey' | 'sign'> & {
	/** False if the node may lack the miner's key because other submitters have it. */
	needsKey?(miner: ActorId): boolean;
};

type Fix = Omit<SenderFault, 'reason'>;

const WALLET_FIX: Fix = { advice: "Check the full node's wallet, and its remote wallet if it has one.", step: 'keys' };
const NODE_FIX: Fix = { advice: 'Check the full node, and let any proxy pass GasEstimateMessageGas.', step: 'sync' };

export class SenderCheck {
	readonly #chain: Chain;
	readonly maxFee: (miner: ActorId) => AttoFil | undefined;
	readonly #wallet: Signer | undefined;
	/** The sender and proving period of each miner's last successful key lookup. */
	readonly #foundKeys = new Map<ActorId, { readonly sender: string; readonly periodStart: Epoch }>();
	/** Each miner's sender as it was last read. */
	readonly #accounts = new Map<ActorId, { readonly sender: string; readonly actor?: ActorState; id?: string }>();
	readonly #trialChain: Chain;

	/**
	 * `maxFee` returns the fee limit per message, or undefined if this node has no wallet for the miner. `trialChain` is the
	 * client through which `rehearseEstimate` estimates gas.
	 */
	constructor(chain: Chain, maxFee: (miner: ActorId) => AttoFil | undefined, wallet?: Signer, trialChain = chain) {
		this.#trialChain = trialChain;
		this.#chain = chain;
		this.maxFee = maxFee;
		this.#wallet = wallet;
	}

	/** Rejects with the errors of the chain. */
	async read(query: SenderQuery): Promise<SenderState> {
		if (!hasSender(query)) return { nonce: 0, balance: attoFil(0n), fault: null };
		const [actor, keyFault] = await Promise.all([this.#actor(query), this.#keyFault(query)]);
		if (actor === undefined) {
			// A new account starts at nonce 0.
			const advice = "Fund it, or correct the miner's sender in the roster.";
			const step = { step: 'send', target: query.sender, amountFil: '1' } as const;
			const reason = `${query.sender} does not exist on the chain`;
			return { nonce: 0, balance: attoFil(0n), fault: { reason, advice, ...step } };
		}
		const control = await this.#addressFault(query);
		const keyOrFeeFault = keyFault === 'left-to-others' ? null : (keyFault ?? this.#feeFault(query, actor));
		// A pending change of the worker will lock the sender out only later, so a present fault is reported first.
		const fault = control?.isPending ? (keyOrFeeFault ?? control.fault) : (control?.fault ?? keyOrFeeFault);
		return { ...actor, fault };
	}

	/** Looks every key up again at the next read. */
	forgetKeys(): void {
		this.#foundKeys.clear();
	}

	/** Signs a trial message. Rejects with the errors of the chain, and with `wallet-no-key`, which `read` then reports. */
	async rehearse({ miner, sender }: Pick<SenderQuery, 'miner' | 'sender'>): Promise<SenderFault | null> {
		const wallet = this.#wallet;
		assert(wallet !== undefined, 'only a submitter rehearses messages');
		const signed = signTrialMessage(wallet, miner).catch((error: unknown) => {
			if (isPosterError(error, 'wallet-no-key')) this.#foundKeys.delete(miner);
			throw error;
		});
		return trialFault(signed, `${sender} cannot sign`, WALLET_FIX);
	}

	/** Has the gas of a trial message estimated. Rejects with the errors of the chain. */
	rehearseEstimate({ miner, sender, at }: Pick<SenderQuery, 'miner' | 'sender' | 'at'>): Promise<SenderFault | null> {
		const estimate = estimateTrialMessage(this.#trialChain, sender, this.maxFee(miner) ?? attoFil(0n), at);
		return trialFault(estimate, 'Gas estimation fails, so messages use a predicted gas limit', NODE_FIX);
	}

	async #actor({ miner, sender, at, isResting }: SenderQuery): Promise<ActorState | undefined> {
		const last = this.#accounts.get(miner);
		const cached = last?.sender === sender ? last : undefined;
		if (isResting && cached !== undefined) return cached.actor;
		const actor = await this.#chain.actor(sender, at).catch((error: unknown): undefined => {
			if (!isPosterError(error, 'chain-rpc') || !error.message.includes('actor not found')) throw error;
		});
		setBounded(this.#accounts, miner, actor ? { ...cached, sender, actor } : { sender }, limits.rosterMiners);
		return actor;
	}

	/**
	 * Returns a wallet error as a fault instead of throwing, so the miner's deadlines are still announced.
	 * `left-to-others` means that this node lacks the key and need not have it, so its fee limit does not matter either.
	 */
	async #keyFault({ miner, sender, periodStart }: SenderQuery): Promise<SenderFault | 'left-to-others' | null> {
		const found = this.#foundKeys.get(miner);
		const isFoundThisPeriod = found?.sender === sender && found.periodStart === periodStart;
		if (this.maxFee(miner) === undefined || isFoundThisPeriod) return null;
		try {
			await this.#wallet?.checkKey(miner);
			this.#foundKeys.set(miner, { sender, periodStart });
			return null;
		} catch (error) {
			if (!isPosterError(error)) throw error;
			// The key may well be there. The next view asks again, and the rehearsal shows whether the wallet signs.
			if (isUnreachable(error) || error.code === 'chain-rpc' || error.code === 'chain-bad-answer') return null;
			if (error.code === 'wallet-no-key' && this.#wallet?.needsKey?.(miner) === false) return 'left-to-others';
			return { reason: error.message, ...(error.advice ? { advice: error.advice, ...stepOf(error) } : WALLET_FIX) };
		}
	}

	/**
	 * SubmitWindowedPoSt accepts the owner, the worker or a control address (builtin-actors miner
	 * `submit_windowed_post`).
	 */
	async #addressFault(query: SenderQuery): Promise<{ fault: SenderFault; isPending: boolean } | null> {
		const { miner, sender, at } = query;
		const info = await this.#chain.minerInfo(miner, at);
		const id = await this.#idOf(query, [info.owner, info.worker, ...info.controlAddresses]);
		if (id === undefined || [info.owner, ...info.controlAddresses].includes(id)) return null;
		const { worker, workerChange } = info;
		if (id === worker && (workerChange === undefined || workerChange.to === id)) return null;
		// The command that sets control addresses replaces the whole list, so it must name the present ones too.
		const target = [...info.controlAddresses, sender].join(' ');
		const advice = 'Make the sender a control address of the miner, unless the sender in the roster is the wrong one.';
		const isPending = id === worker;
		const reason = isPending
			? `${sender} (${id}) stops being the worker of ${minerAddress(miner)} at epoch ${workerChange?.epoch}, and is not a control address`
			: `${sender} (${id}) is not the owner, the worker or a control address of ${minerAddress(miner)}`;
		return { fault: { reason, advice, step: 'control', target }, isPending };
	}

	/**
	 * A reorg can give a new account another ID, so one that the miner does not know is looked up again. A failed lookup
	 * must not stop the proofs, so it leaves the ID as it was.
	 */
	async #idOf({ miner, sender, at, isResting }: SenderQuery, allowed: readonly string[]): Promise<string | undefined> {
		const account = this.#accounts.get(miner);
		if (account?.id !== undefined && (isResting || allowed.includes(account.id))) return account.id;
		const id = await this.#chain.lookupId(sender, at).catch(expected);
		if (typeof id !== 'string') return account?.id;
		if (account !== undefined) account.id = id;
		return id;
	}

	/** Every deadline needs at least a plain proof. `low-fee-limit` and `low-balance` warn of dearer ones. */
	#feeFault({ miner, sender: address, baseFee }: SenderQuery, actor: ActorState): SenderFault | null {
		const maxFee = this.maxFee(miner);
		if (maxFee === undefined) return null;
		const expense = { what: 'one proof', gas: limits.postGas };
		return findShortfall(expense, { baseFee }, { address, maxFee, actor });
	}
}

/** A timeout is a fault, because a remote wallet may hang. Errors of the connection, token, key and verifier have their own alarms. */
async function trialFault(trial: Promise<void>, what: string, fix: Fix): Promise<SenderFault | null> {
	const error = await trial.catch(expected);
	if (!error) return null;
	if (!['chain-rpc', 'chain-timeout', 'chain-bad-answer', 'wallet-not-allowed'].includes(error.code)) throw error;
	return { reason: `${what}: ${error.message}`, ...(error.meta['isLocked'] ? { advice: error.advice ?? '' } : fix) };
}
