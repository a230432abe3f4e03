/**
 * A submitter signs as each miner's sender in the current roster. The key is in a file or in the full node's wallet.
 *
 * The config has two forms:
 * - `submitter.wallets` lists places in which to look for any miner's key. Submitters may then hold different keys, so
 *   a key that one of them lacks is usually no fault.
 * - `submitter.miners` names a wallet for each miner. The node signs only for those miners, and must have their keys.
 *
 * We learn where a key is only by using it or asking for it. `Wallets` remembers each result, so that the node can tell
 * its peers and its operator for which miners it can sign.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { Gas, MinerCall, SignedMessage } from '../../../domain/chain/message.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { type ActorId, type AttoFil, attoFil } from '../../../domain/ids.ts';
import { hasSender, minerIds, type Roster } from '../../../domain/roster.ts';
import { KeyFileWallet } from '../../../io/chain/wallets/key-file-wallet.ts';
import { RemoteWallet } from '../../../io/chain/wallets/remote-wallet.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Log } from '../../../ports/log.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import type { SendingWallet, Wallet } from '../../../ports/wallet.ts';
import type { Config } from '../../base/config/config.ts';
import { servedMiners, unnamedMiners, walletsOf } from '../../base/config/served-miners.ts';

/** In the config, this stands for the full node's wallet. Any other value is the path of keys on disk. */
export const IN_FULL_NODE = 'node';

export type SubmitterConfig = NonNullable<Config['submitter']>;

/** A chain node has these until a reload adds [submitter]. */
export const NO_WALLETS: SubmitterConfig = { wallets: [], miners: [], maxFeeFil: attoFil(0n) };

interface WalletPorts {
	readonly chain: Chain;
	readonly verifier: Pick<Verifier, 'verifySignature'>;
	readonly log: Log;
}

/** The opened wallets of one config, by name: `IN_FULL_NODE`, `KEY_FILES`, or a path from `submitter.miners`. */
type Sources = ReadonlyMap<string, Wallet>;

/** The name of the one wallet that has the keys of all paths in `submitter.wallets`. */
const KEY_FILES = 'files';

/** The result of the last lookup of a sender's key. `missing` was never found, and `lost` was found earlier in this run. */
type KeyState = 'in-file' | 'in-full-node' | 'missing' | 'lost';

/** The token permission that a node needs. In Lotus, MpoolPush needs write and WalletSignMessage needs sign (`api/api_full.go`). */
export function requiredPermission({ submitter }: Config): 'read' | 'write' | 'sign' {
	if (walletsOf(submitter).length === 0) return 'read';
	return walletsOf(submitter).includes(IN_FULL_NODE) ? 'sign' : 'write';
}

export class Wallets implements SendingWallet {
	readonly #ports: WalletPorts;
	readonly #self: string;
	/** By sender. A sender has no entry until its first lookup. */
	readonly #keyStates = new Map<string, KeyState>();
	#config: SubmitterConfig;
	#sources: Sources = new Map();
	#roster: Roster;

	private constructor(config: SubmitterConfig, roster: Roster, self: string, ports: WalletPorts) {
		this.#config = config;
		this.#roster = roster;
		this.#self = self;
		this.#ports = ports;
	}

	/**
	 * Makes no full node calls. Rejects `wallet-key-…` if a key file is unusable. A mismatch with the roster is not an
	 * error, because the node must run to receive a newer roster.
	 */
	static async open(config: SubmitterConfig, roster: Roster, self: string, ports: WalletPorts): Promise<Wallets> {
		for (const miner of unnamedMiners(config.miners, roster)) {
			ports.log.warn({ error: notInRoster(miner) }, 'ignoring a miner in submitter.miners until the roster lists it');
		}
		const wallets = new Wallets(config, roster, self, ports);
		wallets.#sources = await wallets.#open(config, ports.chain);
		return wallets;
	}

	/**
	 * The first half of a reload: opens the wallets of the new config, and returns the function that switches to them.
	 * Rejects if the new config lacks a key that it must have. `newChain` has its full nodes, if they differ.
	 */
	async prepare(config: SubmitterConfig, newChain?: Chain): Promise<() => void> {
		const sources = await this.#open(config, this.#ports.chain);
		const toCheck = newChain === undefined ? sources : await this.#open(config, newChain);
		for (const { miner, sender } of this.#served()) {
			if (!this.#reloadChecksKey(config, miner, sender, newChain !== undefined)) continue;
			await withKey(toCheck, sourcesOf(config, miner), (wallet) => wallet.checkKey(miner));
		}
		return () => {
			this.#config = config;
			this.#sources = sources;
		};
	}

	/** A reload must not lose a key by mistake, and a new entry in `submitter.miners` must lead to its key. */
	#reloadChecksKey(config: SubmitterConfig, miner: ActorId, sender: string, hasNewFullNodes: boolean): boolean {
		const before = walletsOf(this.#config, miner);
		const after = walletsOf(config, miner);
		// The operator has removed the miner on purpose.
		if (after.length === 0) return false;
		const hasSameWallets = before.join() === after.join();
		const keyState = this.#keyStates.get(sender);
		// An outage of the full node must not block another change, such as a higher fee limit.
		if (hasSameWallets && keyState === 'in-full-node' && !hasNewFullNodes) return false;
		const hasKeyNow = before.length > 0 && isHeld(keyState);
		const isNewEntry = !hasSameWallets && config.miners.length > 0;
		return hasKeyNow || isNewEntry;
	}

	get isEnabled(): boolean {
		return this.#config !== NO_WALLETS;
	}

	get maxFee(): AttoFil {
		return this.#config.maxFeeFil;
	}

	setRoster(roster: Roster): void {
		this.#roster = roster;
		for (const known of this.#keyStates.keys()) {
			if (!roster.miners.some(({ sender }) => sender === known)) this.#keyStates.delete(known);
		}
	}

	/** True if the config has a wallet in which to look for the miner's key. */
	offers(miner: ActorId): boolean {
		return walletsOf(this.#config, miner).length > 0;
	}

	/** True if the miner's key was found at its last lookup. Before the first one, we assume that it is there. */
	signs(miner: ActorId): boolean {
		if (this.#entry(miner) === undefined || !this.offers(miner)) return false;
		const keyState = this.#keyState(miner);
		return keyState === undefined || isHeld(keyState);
	}

	/** Of the miners with a sender that the roster assigns to this node, those that it can sign for. */
	miners(): readonly ActorId[] {
		return minerIds({ miners: this.#served() }).filter((miner) => this.signs(miner));
	}

	/** The rest of those miners. */
	keylessMiners(): readonly ActorId[] {
		return minerIds({ miners: this.#served() }).filter((miner) => !this.signs(miner));
	}

	/**
	 * True if a missing key of this miner is a fault of this node: its config names a wallet for each miner, it had the
	 * key earlier, or it has no key at all. Otherwise the key may simply be with another submitter.
	 */
	needsKey(miner: ActorId): boolean {
		return this.#config.miners.length > 0 || this.#keyState(miner) === 'lost' || this.miners().length === 0;
	}

	/**
	 * The senders whose key should be in every full node, so that each can take over (see full-node-checks.ts). A key that
	 * no full node has is left out, because `sender-refused` reports it.
	 */
	sendersInFullNode(): readonly string[] {
		const usesFullNode = (miner: ActorId): boolean => {
			const wallets = walletsOf(this.#config, miner);
			if (!wallets.includes(IN_FULL_NODE)) return false;
			if (this.#keyState(miner) === 'in-full-node') return true;
			// No lookup has found the key there yet, but the config leaves no other place.
			return wallets.length === 1 && this.needsKey(miner) && this.signs(miner);
		};
		return this.#served()
			.filter(({ miner }) => usesFullNode(miner))
			.map(({ sender }) => sender);
	}

	/** The senders for which this node signs with a key file. */
	sendersInFiles(): readonly string[] {
		return this.miners()
			.filter((miner) => this.#keyState(miner) === 'in-file')
			.map((miner) => this.sender(miner));
	}

	sender(miner: ActorId): string {
		const wallet = this.#sources.get(sourcesOf(this.#config, miner)[0] ?? '');
		if (wallet === undefined) throw notListed(miner);
		return wallet.sender(miner);
	}

	checkKey(miner: ActorId): Promise<void> {
		return this.#withWallet(miner, (wallet) => wallet.checkKey(miner));
	}

	sign(miner: ActorId, call: MinerCall, nonce: number, gas: Gas): Promise<SignedMessage> {
		return this.#withWallet(miner, (wallet) => wallet.sign(miner, call, nonce, gas));
	}

	/** For a borrowed key: the full node assigns the nonce, signs and pushes the message. */
	send(miner: ActorId, call: MinerCall, gas: Gas): Promise<SignedMessage> {
		return this.#withWallet(miner, (wallet) =>
			wallet instanceof RemoteWallet ? wallet.send(miner, call, gas) : Promise.reject(needsFullNode(miner)),
		);
	}

	/** Runs `run` on the wallet that has the miner's key, and remembers where the key was found, or that it was not. */
	async #withWallet<T>(miner: ActorId, run: (wallet: Wallet) => Promise<T>): Promise<T> {
		const sender = this.sender(miner);
		const address = this.#entry(miner)?.sender ?? sender;
		const sources = this.#sources;
		try {
			return await withKey(sources, sourcesOf(this.#config, miner), async (wallet) => {
				// A new roster may have arrived meanwhile. The caller's nonce is that of the old sender.
				if (wallet.sender(miner) !== sender) throw senderChanged(miner);
				const result = await run(wallet);
				this.#keyStates.set(address, wallet instanceof RemoteWallet ? 'in-full-node' : 'in-file');
				return result;
			});
		} catch (error) {
			// If a reload has replaced the wallets meanwhile, the miss says nothing about the new ones.
			if (lacksKey(error) && sources === this.#sources) {
				const before = this.#keyStates.get(address) ?? 'missing';
				this.#keyStates.set(address, before === 'missing' ? 'missing' : 'lost');
			}
			throw error;
		}
	}

	async #open(config: SubmitterConfig, chain: Chain): Promise<Sources> {
		const senderOf = (miner: ActorId): { readonly sender: string } => {
			const entry = this.#entry(miner);
			if (entry === undefined) throw notInRoster(miner);
			return entry;
		};
		const options = { miners: { get: senderOf }, maxFee: config.maxFeeFil };
		const sources = new Map<string, Wallet>([[IN_FULL_NODE, new RemoteWallet({ ...this.#ports, chain }, options)]]);
		const paths = walletsOf(config).filter((wallet) => wallet !== IN_FULL_NODE);
		if (config.miners.length === 0) return sources.set(KEY_FILES, await KeyFileWallet.open(paths, options));
		for (const path of paths) sources.set(path, await KeyFileWallet.open([path], options));
		return sources;
	}

	#entry(id: ActorId): Roster['miners'][number] | undefined {
		return this.#roster.miners.find(({ miner }) => miner === id);
	}

	#keyState(miner: ActorId): KeyState | undefined {
		const entry = this.#entry(miner);
		return entry && this.#keyStates.get(entry.sender);
	}

	#served(): Roster['miners'] {
		return servedMiners(this.#roster, this.#self).filter(hasSender);
	}
}

/** The names of the wallets to try for a miner. Key files come first, because they need no full node. */
function sourcesOf(config: SubmitterConfig, miner: ActorId): readonly string[] {
	const wallets = walletsOf(config, miner);
	if (config.miners.length > 0) return wallets;
	const hasFiles = wallets.some((wallet) => wallet !== IN_FULL_NODE);
	return [...(hasFiles ? [KEY_FILES] : []), ...wallets.filter((wallet) => wallet === IN_FULL_NODE)];
}

/** Runs `run` on the first wallet that has the key. If none has it, the first one's error says how to supply it. */
async function withKey<T>(sources: Sources, names: readonly string[], run: (wallet: Wallet) => Promise<T>): Promise<T> {
	const errors: unknown[] = [];
	for (const wallet of names.flatMap((name) => sources.get(name) ?? [])) {
		try {
			return await run(wallet);
		} catch (error) {
			if (!lacksKey(error)) throw error;
			errors.push(error);
		}
	}
	throw errors[0];
}

function lacksKey(error: unknown): boolean {
	return isPosterError(error, 'wallet-no-key', 'wallet-key-file', 'wallet-key-mode');
}

function isHeld(key: KeyState | undefined): boolean {
	return key === 'in-file' || key === 'in-full-node';
}

function notInRoster(miner: ActorId): PosterError {
	return new PosterError('wallet-not-allowed', `the roster has no miner ${minerAddress(miner)}`, {
		advice: `Add the miner with \`poster-node roster miner add ${minerAddress(miner)}\`, or remove it from submitter.miners.`,
		meta: { miner },
	});
}

function notListed(miner: ActorId): PosterError {
	return new PosterError('wallet-not-allowed', `this node does not sign for ${minerAddress(miner)}`, {
		advice: 'Add the miner to submitter.miners in config.toml, and run `poster-node reload`.',
		meta: { miner },
	});
}

function needsFullNode(miner: ActorId): PosterError {
	return new PosterError(
		'wallet-no-key',
		`the borrowed key of ${minerAddress(miner)} must be in the full node's wallet`,
		{
			advice:
				'Use the full node of your miner software, add "node" to submitter.wallets, and run `poster-node reload`.',
			meta: { miner },
		},
	);
}

function senderChanged(miner: ActorId): PosterError {
	return new PosterError('wallet-sender-changed', `the sender of ${minerAddress(miner)} changed during signing`, {
		advice: 'The node signs again with the new sender.',
		meta: { miner },
	});
}
