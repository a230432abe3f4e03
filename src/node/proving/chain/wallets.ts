/**
 * A submitter's wallets: key files and the full node's wallet. They sign as the sender in the current roster.
 *
 * The config has two forms. `submitter.wallets` lists places in which to look for any miner's key. `submitter.miners`
 * instead names a wallet for each miner, and the node then signs only for those.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { type ActorId, type AttoFil, attoFil } from '../../../domain/ids.ts';
import type { Gas, MinerCall, SignedMessage } from '../../../domain/message.ts';
import { hasSender, minerIds, type Roster } from '../../../domain/roster.ts';
import { KeyFileWallet } from '../../../io/chain/key-file-wallet.ts';
import { RemoteWallet } from '../../../io/chain/remote-wallet.ts';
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

/** The opened wallets of one config. A key is `IN_FULL_NODE`, `KEY_FILES`, or a path from `submitter.miners`. */
type Sources = ReadonlyMap<string, Wallet>;

/** Where a sender's key was at the last lookup. A key that is `lost` was there earlier in this run. */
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
	 * Reads the key files of another config, and returns the function that switches to it. Rejects if a miner would lose
	 * its key, or is listed anew without one. `newChain` has the full nodes of that config, if they differ.
	 */
	async prepare(config: SubmitterConfig, newChain?: Chain): Promise<() => void> {
		const sources = await this.#open(config, this.#ports.chain);
		const trial = newChain === undefined ? sources : await this.#open(config, newChain);
		for (const { miner, sender } of this.#served()) {
			const before = walletsOf(this.#config, miner);
			const after = walletsOf(config, miner);
			const hasSameWallets = before.join() === after.join();
			const keyState = this.#keyStates.get(sender);
			const hasKeyNow = before.length > 0 && isHeld(keyState);
			const isListedAnew = !hasSameWallets && config.miners.length > 0;
			const mustHaveKey = after.length > 0 && (hasKeyNow || isListedAnew);
			// An outage of the full node must not block another change, such as a higher fee limit.
			const staysInFullNode = hasSameWallets && keyState === 'in-full-node' && newChain === undefined;
			if (!mustHaveKey || staysInFullNode) continue;
			await withKey(trial, sourcesOf(config, miner), (wallet) => wallet.checkKey(miner));
		}
		return () => {
			this.#config = config;
			this.#sources = sources;
		};
	}

	get isEnabled(): boolean {
		return this.#config !== NO_WALLETS;
	}

	get maxFee(): AttoFil {
		return this.#config.maxFeeFil;
	}

	setRoster(roster: Roster): void {
		this.#roster = roster;
		for (const key of this.#keyStates.keys())
			if (!roster.miners.some(({ sender }) => sender === key)) this.#keyStates.delete(key);
	}

	/** True if the config has a wallet in which to look for the miner's key. */
	offers(miner: ActorId): boolean {
		return walletsOf(this.#config, miner).length > 0;
	}

	/** The miners that this node can sign for. A key counts until a lookup misses it. */
	miners(): readonly ActorId[] {
		return minerIds({ miners: this.#served() }).filter((miner) => this.signs(miner));
	}

	signs(miner: ActorId): boolean {
		const entry = this.#entry(miner);
		return entry !== undefined && this.offers(miner) && isHeld(this.#keyStates.get(entry.sender) ?? 'in-file');
	}

	/** The miners with a sender that the roster assigns to this node, and that it cannot sign for. */
	keylessMiners(): readonly ActorId[] {
		return minerIds({ miners: this.#served() }).filter((miner) => !this.signs(miner));
	}

	/**
	 * Submitters may hold different keys. A missing one is a fault of this node only if its config lists the miner, if it
	 * had the key, or if it has none at all.
	 */
	needsKey(miner: ActorId): boolean {
		const isLost = this.#keyStates.get(this.#entry(miner)?.sender ?? '') === 'lost';
		return this.#config.miners.length > 0 || isLost || this.miners().length === 0;
	}

	/**
	 * The senders whose key full-node-checks.ts looks for in every full node, so that each can take over. A key that no
	 * full node has is left out, because `sender-refused` reports it.
	 */
	sendersInFullNode(): readonly string[] {
		return this.#served()
			.filter(({ miner, sender }) => {
				const wallets = walletsOf(this.#config, miner);
				const isOnlyPlace = wallets.length === 1 && this.needsKey(miner) && this.signs(miner);
				return wallets.includes(IN_FULL_NODE) && (isOnlyPlace || this.#keyStates.get(sender) === 'in-full-node');
			})
			.map(({ sender }) => sender);
	}

	/** The senders for which this node signs with a key file. */
	sendersInFiles(): readonly string[] {
		return this.miners()
			.filter((miner) => this.#keyStates.get(this.#entry(miner)?.sender ?? '') === 'in-file')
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

	/** Remembers whether the key was found. */
	async #withWallet<T>(miner: ActorId, run: (wallet: Wallet) => Promise<T>): Promise<T> {
		const sender = this.sender(miner);
		const address = this.#entry(miner)?.sender ?? sender;
		const sources = this.#sources;
		try {
			return await withKey(sources, sourcesOf(this.#config, miner), async (wallet) => {
				// The nonce belongs to the sender with which this call began.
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

	#served(): Roster['miners'] {
		return servedMiners(this.#roster, this.#self).filter(hasSender);
	}
}

/** The source for all paths in `submitter.wallets`. */
const KEY_FILES = 'files';

/** Key files come first, because they need no full node. */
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
