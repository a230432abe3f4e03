/** A submitter's wallets. Each miner signs either in the full node or with a key file. */
import { KeyFileWallet } from '../../../adapters/chain/key-file-wallet.ts';
import { RemoteWallet } from '../../../adapters/chain/remote-wallet.ts';
import { minerAddress } from '../../../codec/address.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Gas, MinerCall, SignedMessage } from '../../../domain/message.ts';
import { hasSender, type Roster } from '../../../domain/roster.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Log } from '../../../ports/log.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import type { Wallet } from '../../../ports/wallet.ts';
import type { Config } from '../../base/config/config.ts';
import { unnamedMiners } from '../../base/config/served-miners.ts';

export const IN_FULL_NODE = 'node';

/** Signs as the sender in the current roster, which is the address whose nonces the core tracks. */
export interface RosterWallet extends Wallet {
	setRoster(roster: Roster): void;
}

/**
 * Makes no full node calls. Rejects `wallet-key-…` if a key file is unusable. A mismatch with the roster is not an
 * error, because the node must run to receive a newer roster.
 */
export async function openWallets(
	{ maxFeeFil, miners }: NonNullable<Config['submitter']>,
	roster: Roster,
	components: { readonly chain: Chain; readonly verifier: Verifier; readonly log: Log },
): Promise<RosterWallet> {
	for (const miner of unnamedMiners(miners, roster)) {
		components.log.warn(
			{ error: notInRoster(miner) },
			'ignoring a miner in submitter.miners until the roster lists it',
		);
	}
	const wallets = new Map<ActorId, Wallet>();
	const newest = { roster };
	const sources = new Set(miners.map(({ wallet }) => wallet));
	for (const source of sources) {
		const own = miners.filter(({ wallet }) => wallet === source).map(({ miner }) => miner);
		const options = {
			miners: new Map(own.map((miner) => [miner, senderBy(newest, miner)])),
			maxFee: maxFeeFil,
		};
		const wallet =
			source === IN_FULL_NODE ? new RemoteWallet(components, options) : await KeyFileWallet.open([source], options);
		for (const miner of own) wallets.set(miner, wallet);
	}
	return new WalletByMiner(wallets, newest);
}

/** The token permission that a node needs. In Lotus, MpoolPush needs write and WalletSignMessage needs sign (`api/api_full.go`). */
export function requiredPermission({ submitter }: Config): 'read' | 'write' | 'sign' {
	if (submitter === undefined) return 'read';
	return submitter.miners.some(({ wallet }) => wallet === IN_FULL_NODE) ? 'sign' : 'write';
}

/** The senders whose key must be in the wallet of every full node. */
export function sendersInFullNode({ submitter }: Config, { miners }: Roster): readonly string[] {
	const isRemote = (id: ActorId): boolean =>
		submitter?.miners.some(({ miner, wallet }) => miner === id && wallet === IN_FULL_NODE) === true;
	return [...new Set(miners.filter((entry) => hasSender(entry) && isRemote(entry.miner)).map(({ sender }) => sender))];
}

/** Looks the sender up on every access. */
function senderBy(newest: { readonly roster: Roster }, miner: ActorId): { readonly sender: string } {
	return {
		get sender(): string {
			return senderOf(newest.roster, miner);
		},
	};
}

function senderOf(roster: Roster, id: ActorId): string {
	const entry = roster.miners.find(({ miner }) => miner === id);
	if (entry !== undefined) return entry.sender;
	throw notInRoster(id);
}

function notInRoster(miner: ActorId): PosterError {
	return new PosterError('wallet-not-allowed', `the roster has no miner ${minerAddress(miner)}`, {
		advice: 'Add the miner with `poster-node roster miner add`, or remove it from submitter.miners.',
		meta: { miner },
	});
}

class WalletByMiner implements RosterWallet {
	readonly #wallets: ReadonlyMap<ActorId, Wallet>;
	readonly #newest: { roster: Roster };

	constructor(wallets: ReadonlyMap<ActorId, Wallet>, newest: { roster: Roster }) {
		this.#wallets = wallets;
		this.#newest = newest;
	}

	setRoster(roster: Roster): void {
		this.#newest.roster = roster;
	}

	sender(miner: ActorId): string {
		return this.#of(miner).sender(miner);
	}

	async checkKey(miner: ActorId): Promise<void> {
		await this.#of(miner).checkKey(miner);
	}

	async sign(miner: ActorId, call: MinerCall, nonce: number, gas: Gas): Promise<SignedMessage> {
		return this.#of(miner).sign(miner, call, nonce, gas);
	}

	#of(miner: ActorId): Wallet {
		const wallet = this.#wallets.get(miner);
		if (wallet !== undefined) return wallet;
		throw new PosterError('wallet-not-allowed', `this node does not sign for ${minerAddress(miner)}`, {
			advice: 'Add the miner to submitter.miners in config.toml.',
			meta: { miner },
		});
	}
}
