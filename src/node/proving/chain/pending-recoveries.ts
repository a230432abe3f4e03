/** Finds sectors that other software, such as lotus-miner, has declared in a message that the state does not show yet. */
import { minerAddress } from '../../../codec/chain/address.ts';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import type { RecoveryItem } from '../../../domain/chain/recovery.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';
import { poolOf } from './view-reader.ts';

export class PendingRecoveries {
	readonly #chain: Chain;
	readonly #lastSeen = new Map<ActorId, { readonly epoch: number; readonly sectors: Bitfield }>();

	constructor(chain: Chain) {
		this.#chain = chain;
	}

	/**
	 * Returns the sectors that the submitter should leave out of its own declaration. Near the fault cutoff (`close`) it
	 * returns none: the other message may be stuck, and paying twice is cheaper than a day of fault fees.
	 */
	async read({ miner, close }: RecoveryItem, head: TipSet): Promise<Bitfield> {
		if (head.height >= close - limits.hurryEpochs) return Bitfield.empty;
		const sectors = unionOf(await this.#inMpool(miner, head).catch(emptyOnError));
		const before = this.#lastSeen.get(miner);
		if (sectors.size > 0) setBounded(this.#lastSeen, miner, { epoch: head.height, sectors }, limits.rosterMiners);
		// A message leaves the mpool one tipset before the state shows it.
		return before && head.height <= before.epoch + limits.displacedEpochs ? sectors.union(before.sectors) : sectors;
	}

	async #inMpool(miner: ActorId, { key }: TipSet): Promise<readonly Bitfield[]> {
		const { owner, worker, controlAddresses } = await this.#chain.minerInfo(miner, key);
		const ids = [...new Set([owner, worker, ...controlAddresses])];
		// A multisig has no key address.
		const senders = (await Promise.all(ids.map((id) => this.#chain.accountKey(id, key).catch(emptyOnError)))).flat();
		const pool = (await this.#chain.pending(senders)).filter(({ message }) => message.to === minerAddress(miner));
		return senders
			.flatMap((sender) => poolOf(sender, pool))
			.flatMap(({ call }) => (call?.kind === 'declare-recovered' ? call.declarations : []))
			.map(({ sectors }) => sectors);
	}
}

/** A failed read must not prevent the recovery. */
function emptyOnError(error: unknown): [] {
	if (isPosterError(error)) return [];
	throw error;
}
