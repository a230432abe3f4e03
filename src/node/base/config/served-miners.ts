/** The miners that the roster assigns to a node, and the wallets that its config offers for them. */

import { minerAddress } from '../../../codec/chain/address.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { isAssigned, type Roster } from '../../../domain/roster.ts';

/** The options of [submitter] that say where the senders' keys are. */
export interface WalletConfig {
	readonly wallets: readonly string[];
	readonly miners: readonly { readonly miner: ActorId; readonly wallet: string }[];
}

/** Returns no miners for a node that is not in the roster. */
export function servedMiners(roster: Roster, self: string): readonly { miner: ActorId; sender: string }[] {
	const member = roster.peers.find(({ id }) => id === self);
	if (member === undefined) return [];
	return roster.miners.filter(({ miner }) => isAssigned(member, miner));
}

export function servedMinerIds(roster: Roster, self: string): readonly ActorId[] {
	return servedMiners(roster, self).map(({ miner }) => miner);
}

/** The miners in `submitter.miners` that are not in the roster. */
export function unnamedMiners(configured: WalletConfig['miners'], { miners }: Roster): ActorId[] {
	return configured.map(({ miner }) => miner).filter((id) => !miners.some(({ miner }) => miner === id));
}

/** The wallets that may hold the key of a miner's sender. Without a miner, all wallets in use. */
export function walletsOf(config: WalletConfig | undefined, id?: ActorId): readonly string[] {
	if (config === undefined) return [];
	// If `submitter.miners` is set, `submitter.wallets` is ignored.
	if (config.miners.length === 0) return config.wallets;
	const entries = config.miners.filter(({ miner }) => id === undefined || miner === id);
	return [...new Set(entries.map(({ wallet }) => wallet))];
}

/**
 * The miner that a command is about. Without `wanted`, it is the roster's only miner. Throws `unknown-miner` or
 * `which-miner`, with `prefix` before the code, as in `compute-which-miner`.
 */
export function chooseMiner(rosterMiners: readonly ActorId[], wanted: ActorId | undefined, prefix = ''): ActorId {
	const names = rosterMiners.map(minerAddress).join(', ');
	if (wanted !== undefined) {
		if (rosterMiners.includes(wanted)) return wanted;
		throw new PosterError(`${prefix}unknown-miner`, `the roster has no miner ${minerAddress(wanted)}`, {
			advice: `Its miners are: ${names}`,
			meta: { miner: wanted },
		});
	}
	const [only] = rosterMiners;
	if (only !== undefined && rosterMiners.length === 1) return only;
	throw new PosterError(`${prefix}which-miner`, `the roster has ${rosterMiners.length} miners`, {
		advice: `Choose one with --miner: ${names}`,
	});
}
