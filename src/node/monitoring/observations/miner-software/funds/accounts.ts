/**
 * Reads a miner's owner, worker and control addresses, and finds out for which of them its software has the key.
 * Funds on any other address cannot pay for a proof.
 *
 * software-funds.ts calls `read`. If some member's full node has the software's wallet, that member shares which keys
 * are in it (`#shareWallet`). Otherwise we guess: the software has the worker's key and the control keys, except for
 * the mesh's own sender. It has the owner's key only if the owner seems to send proofs (`#followOwner`).
 *
 * Invariant: what a member sees in the software's wallet overrules every guess. A full node's wallet counts as that
 * wallet if it has the worker's key.
 *
 * Example: no member sees such a wallet. The worker has 1 FIL and the owner 500. Owner keys are usually offline, so
 * only the worker gets `hasKey`. Once the owner's nonce rises while a proof lands, the owner gets it too.
 */
import { z } from 'zod';
import type { ChainView } from '../../../../../core/api.ts';
import type { MinerInfo, TipSetKey } from '../../../../../domain/chain/chain.ts';
import { setBounded } from '../../../../../domain/collections/bounded-map.ts';
import { expected, isPosterError } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { hasSender } from '../../../../../domain/roster.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import { renewedValue, type SharedValues, type ValueType } from '../../../../base/messaging/shared-values.ts';
import type { Account, Accounts } from '../../../../programs/common/program.ts';

/** A token without write permission cannot ask the wallet. It is tried again after this long. */
const WALLET_RETRY_EPOCHS = 20;
/**
 * A multisig has no key address. Lotus executes a whole tipset before it says so (`ResolveToDeterministicAddress`),
 * so the pause before we ask again grows up to this.
 */
const MAX_KEY_RETRY_EPOCHS = 2_880;
/** Each miner has an owner, a worker and up to ten control addresses. */
const MAX_ACCOUNTS = 12 * limits.rosterMiners;

interface Key {
	/** The key address, or the ID address if the account has none. */
	readonly key: string;
	/** Whether the wallet of this node's full node has the key. */
	readonly isInWallet: boolean;
}

interface KnownKey extends Key {
	/** The wallet's last answer was "no". */
	readonly isDenied: boolean;
	readonly askedEpoch: number;
	readonly pauseEpochs: number;
}

/** The owner that sent the latest proofs of a miner, whose actor id is the subject. It outlasts a restart. */
const SIGNING_OWNER: ValueType<string> = { name: 'signing-owner', schema: z.string(), epochs: 2 * 2_880, renew: false };

/** The accounts of a miner that the author sees in the program's wallet. The subject is the miner's actor id. */
const WALLET_KEYS = renewedValue('wallet-keys', limits.retentionEpochs, z.array(z.string()));

export class AccountReader {
	readonly #chain: Chain;
	readonly #values: SharedValues;
	/**
	 * The close of each miner's next unproven deadline, and the owner's nonce before that deadline's first proof. The
	 * entry is replaced once a proof has landed or the deadline has closed.
	 */
	readonly #ownerNonces = new Map<ActorId, { readonly close: number; readonly nonce: number }>();
	/** By ID address. A key address never changes. An account without one is looked up again after `pauseEpochs`. */
	readonly #keys = new Map<string, KnownKey>();
	/** The miners for which this node publishes `WALLET_KEYS`. One leaves when our wallet loses its worker's key. */
	readonly #sharedWallets = new Set<ActorId>();
	/** The last epoch in which the wallet refused our token. */
	#refusedEpoch = -Infinity;

	constructor(chain: Chain, values: SharedValues) {
		this.#values = values;
		this.#chain = chain;
	}

	async read(view: ChainView, { owner, worker, controlAddresses }: MinerInfo, at: TipSetKey): Promise<Accounts> {
		const { miner, sender, epoch } = view;
		const meshSenders = await this.ids(hasSender({ miner, sender: sender.address }) ? [sender.address] : [], at);
		const found: (Omit<Account, 'hasKey'> & Key)[] = [];
		for (const address of new Set([worker, owner, ...controlAddresses])) {
			const [{ balance, nonce }, key] = await Promise.all([
				this.#chain.actor(address, at),
				this.keyOf(address, epoch, at),
			]);
			found.push({ address, balance, nonce, ...key });
		}
		// The guess for the case that no member sees the software's wallet.
		const isAssumed = (address: string): boolean => {
			if (address === worker) return true;
			if (address === owner) return this.#sendsProofs(miner, owner);
			return !meshSenders.includes(address);
		};
		const inOurWallet = found.filter(({ isInWallet }) => isInWallet).map(({ address }) => address);
		const inSoftwareWallet = this.#shareWallet(miner, worker, inOurWallet);
		const softwareHasKey = (address: string): boolean =>
			inSoftwareWallet.length > 0 ? inSoftwareWallet.includes(address) : isAssumed(address);
		const all = found.map(({ isInWallet, ...one }) => ({ ...one, hasKey: isInWallet || softwareHasKey(one.address) }));
		const find = (wanted: string): Account => all.find(({ address }) => address === wanted) as Account;
		const controls = all.filter(({ address }) => address !== owner && address !== worker);
		if (owner !== worker) this.#followOwner(view, find(owner));
		return { owner: find(owner), worker: find(worker), controls };
	}

	/** True if our full node's wallet has denied the key of each of these accounts. */
	areAllDenied(accounts: readonly Pick<Account, 'address' | 'key'>[]): boolean {
		return accounts.every(({ address, key }) => key === address || this.#keys.get(address)?.isDenied);
	}

	/** Resolves addresses to ID addresses, and leaves out those that the chain does not know. */
	async ids(addresses: readonly string[], at: TipSetKey): Promise<string[]> {
		const ids = await Promise.all(addresses.map((address) => unlessRefused(this.#chain.lookupId(address, at))));
		return ids.filter((id) => id !== undefined);
	}

	/** Resolves an ID address, and asks our wallet for its key. If the wallet cannot be asked, its last answer stays. */
	async keyOf(id: string, epoch: number, at: TipSetKey): Promise<Key> {
		const cached = this.#keys.get(id);
		// If the last lookup found no key, the entry has the ID address instead, and holds only until its pause is over.
		const isCacheValid = cached !== undefined && (cached.key !== id || epoch - cached.askedEpoch < cached.pauseEpochs);
		const key = isCacheValid ? cached.key : ((await unlessRefused(this.#chain.accountKey(id, at))) ?? id);

		const mayAskWallet = key !== id && epoch - this.#refusedEpoch >= WALLET_RETRY_EPOCHS;
		const answer = mayAskWallet ? await this.#chain.walletHas(key).catch(expected) : undefined;
		if (isPosterError(answer, 'chain-permission')) this.#refusedEpoch = epoch;
		const found = { key, isInWallet: typeof answer === 'boolean' ? answer : cached?.isInWallet === true };

		const isDenied = typeof answer === 'boolean' ? !answer : cached?.isDenied === true;

		const pauseEpochs = Math.min(MAX_KEY_RETRY_EPOCHS, 4 * (cached?.pauseEpochs ?? 1));
		const lastLookup = isCacheValid ? cached : { askedEpoch: epoch, pauseEpochs };
		setBounded(this.#keys, id, { ...lastLookup, ...found, isDenied }, MAX_ACCOUNTS);
		return found;
	}

	/**
	 * Returns the accounts in the software's wallet, or none if no member sees it. `ourAccounts` are those in our full node's
	 * wallet. If that is the software's, they are published for the other members.
	 */
	#shareWallet(miner: ActorId, worker: string, ourAccounts: string[]): readonly string[] {
		if (ourAccounts.includes(worker)) {
			this.#values.publish(WALLET_KEYS, String(miner), ourAccounts);
			this.#sharedWallets.add(miner);
			return ourAccounts;
		}
		if (this.#sharedWallets.delete(miner)) this.#values.retract(WALLET_KEYS, String(miner));
		return this.#values
			.list(WALLET_KEYS)
			.flatMap(({ subject, value }) => (subject === String(miner) && value.includes(worker) ? value : []));
	}

	#sendsProofs(miner: ActorId, owner: string): boolean {
		return this.#values.list(SIGNING_OWNER).some(({ subject, value }) => subject === String(miner) && value === owner);
	}

	/** An owner seldom sends messages. So if its nonce rises while a proof lands, we conclude that it sent the proof. */
	#followOwner({ miner, challenges }: ChainView, { address, nonce }: Account): void {
		const before = this.#ownerNonces.get(miner);
		const followed = challenges.find(({ challenge }) => challenge.close === before?.close);
		if (followed !== undefined) {
			if (!followed.posted?.size) return;
			if (nonce !== before?.nonce) this.#values.publish(SIGNING_OWNER, String(miner), address);
			else if (this.#sendsProofs(miner, address)) this.#values.retract(SIGNING_OWNER, String(miner));
		}
		const next = challenges.find(({ due, posted }) => due.length > 0 && !posted?.size);
		setBounded(this.#ownerNonces, miner, { close: next?.challenge.close ?? -1, nonce }, limits.rosterMiners);
	}
}

/** Undefined if the full node answers with an error. */
function unlessRefused(call: Promise<string>): Promise<string | undefined> {
	return call.catch((error: unknown) => {
		if (!isPosterError(error, 'chain-rpc')) throw error;
		return undefined;
	});
}
