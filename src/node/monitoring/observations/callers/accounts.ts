/** Reads a miner's accounts, and finds out for which of them its program can sign. */
import { z } from 'zod';
import type { ChainView } from '../../../../core/api.ts';
import { setBounded } from '../../../../domain/bounded-map.ts';
import type { MinerInfo, TipSetKey } from '../../../../domain/chain.ts';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { hasSender } from '../../../../domain/roster.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';
import type { Account, Accounts } from './programs/program.ts';

/** A token without write permission cannot ask the wallet. It is tried again after this long. */
const REFUSED_EPOCHS = 20;
/** Lotus executes a tipset before it refuses to name a key (`ResolveToDeterministicAddress`), so the pauses grow up to this. */
const KEYLESS_EPOCHS = 2_880;
/** The miner actor allows ten control addresses. */
const MAX_ACCOUNTS = 12 * limits.rosterMiners;

interface Key {
	readonly key: string;
	readonly isInWallet: boolean;
}

/** The owner that sent the latest proofs of a miner, whose actor id is the subject. It outlasts a restart. */
const SIGNING_OWNER: ValueType<string> = { name: 'signing-owner', schema: z.string(), epochs: 2 * 2_880, renew: false };

/** The accounts of a miner that the author sees in the program's wallet. The subject is the miner's actor id. */
const WALLET_KEYS: ValueType<string[]> = {
	name: 'wallet-keys',
	schema: z.array(z.string()),
	epochs: limits.retentionEpochs,
	renew: true,
};

export class AccountReader {
	readonly #chain: Chain;
	readonly #values: SharedValues;
	/** The owner's nonce from before the first proof of the open deadline. */
	readonly #before = new Map<ActorId, { readonly close: number; readonly nonce: number }>();
	/** By ID address. */
	readonly #keys = new Map<string, Key & { readonly askedEpoch: number; readonly pauseEpochs: number }>();
	readonly #sharedWallets = new Set<ActorId>();
	#refusedEpoch = -Infinity;

	constructor(chain: Chain, values: SharedValues) {
		this.#values = values;
		this.#chain = chain;
	}

	/**
	 * A wallet that has the worker's key is taken for the program's. If no member sees one, the program is assumed to have
	 * every key but that of the mesh's sender, and that of the owner, which is usually offline, until it sends a proof.
	 */
	async read(view: ChainView, { owner, worker, controlAddresses }: MinerInfo, at: TipSetKey): Promise<Accounts> {
		const { miner, sender, epoch } = view;
		const ours = await this.ids(hasSender({ miner, sender: sender.address }) ? [sender.address] : [], at);
		const found: (Omit<Account, 'hasKey'> & Key)[] = [];
		for (const address of new Set([worker, owner, ...controlAddresses])) {
			const [{ balance, nonce }, key] = await Promise.all([
				this.#chain.actor(address, at),
				this.#keyOf(address, epoch, at),
			]);
			found.push({ address, balance, nonce, ...key });
		}
		const isAssumed = (address: string): boolean =>
			address === worker || (address === owner ? this.#isSigner(miner, owner) : !ours.includes(address));
		const seen = this.#shareWallet(
			miner,
			worker,
			found.flatMap(({ address, isInWallet }) => (isInWallet ? address : [])),
		);
		const all = found.map(({ isInWallet, ...one }) => ({
			...one,
			hasKey: isInWallet || (seen.length > 0 ? seen.includes(one.address) : isAssumed(one.address)),
		}));
		const find = (wanted: string): Account => all.find(({ address }) => address === wanted) as Account;
		const controls = all.filter(({ address }) => address !== owner && address !== worker);
		if (owner !== worker) this.#followOwner(view, find(owner));
		return { owner: find(owner), worker: find(worker), controls };
	}

	/** Leaves out the addresses that the chain does not know. */
	async ids(addresses: readonly string[], at: TipSetKey): Promise<string[]> {
		const ids = await Promise.all(addresses.map((address) => unlessRefused(this.#chain.lookupId(address, at))));
		return ids.filter((id) => id !== undefined);
	}

	/** A failed call keeps the last answer. A multisig has no key. */
	async #keyOf(id: string, epoch: number, at: TipSetKey): Promise<Key> {
		const known = this.#keys.get(id);
		const isKnown = known !== undefined && (known.key !== id || epoch - known.askedEpoch < known.pauseEpochs);
		const key = isKnown ? known.key : ((await unlessRefused(this.#chain.accountKey(id, at))) ?? id);
		const mayAsk = key !== id && epoch - this.#refusedEpoch >= REFUSED_EPOCHS;
		const answer = mayAsk ? await this.#chain.walletHas(key).catch(expected) : undefined;
		if (isPosterError(answer, 'chain-permission')) this.#refusedEpoch = epoch;
		const found = { key, isInWallet: typeof answer === 'boolean' ? answer : known?.isInWallet === true };
		const pauseEpochs = Math.min(KEYLESS_EPOCHS, 4 * (known?.pauseEpochs ?? 1));
		setBounded(this.#keys, id, { ...(isKnown ? known : { askedEpoch: epoch, pauseEpochs }), ...found }, MAX_ACCOUNTS);
		return found;
	}

	/** Returns the accounts in the program's wallet, as this member or else the others see them. */
	#shareWallet(miner: ActorId, worker: string, own: string[]): readonly string[] {
		if (own.includes(worker)) {
			this.#values.publish(WALLET_KEYS, String(miner), own);
			this.#sharedWallets.add(miner);
			return own;
		}
		if (this.#sharedWallets.delete(miner)) this.#values.retract(WALLET_KEYS, String(miner));
		return this.#values
			.list(WALLET_KEYS)
			.flatMap(({ subject, value }) => (subject === String(miner) && value.includes(worker) ? value : []));
	}

	#isSigner(miner: ActorId, owner: string): boolean {
		return this.#values.list(SIGNING_OWNER).some(({ subject, value }) => subject === String(miner) && value === owner);
	}

	/** An owner seldom sends anything else, so one whose nonce rose while a proof landed is taken for its sender. */
	#followOwner({ miner, challenges }: ChainView, { address, nonce }: Account): void {
		const before = this.#before.get(miner);
		const followed = challenges.find(({ challenge }) => challenge.close === before?.close);
		if (followed !== undefined) {
			if (!followed.posted?.size) return;
			if (nonce !== before?.nonce) this.#values.publish(SIGNING_OWNER, String(miner), address);
			else if (this.#isSigner(miner, address)) this.#values.retract(SIGNING_OWNER, String(miner));
		}
		const next = challenges.find(({ due, posted }) => due.length > 0 && !posted?.size);
		setBounded(this.#before, miner, { close: next?.challenge.close ?? -1, nonce }, limits.rosterMiners);
	}
}

/** Undefined if the full node answers with an error. */
function unlessRefused(call: Promise<string>): Promise<string | undefined> {
	return call.catch((error: unknown) => {
		if (!isPosterError(error, 'chain-rpc')) throw error;
		return undefined;
	});
}
