/**
 * Tells sectors whose files are still on their way from sectors whose files are lost. The chain accepts a new or
 * updated replica before its files reach long-term storage, so without this a provider would be paged for sealing.
 *
 * Invariant: the wait for a sector's files ends early enough that the operator has `limits.actingEpochs` to act before
 * the challenge.
 *
 * Example: sector 7 is activated at epoch 1000, its challenge is at 1500, and no node has ever listed it. It counts as
 * arriving until epoch 1453 (1500 - 40 - 7), and as at risk from then on. If its files arrive at 1100 and vanish at
 * 1200, it is at risk from 1200.
 */
import { Bitfield } from '../../../../../domain/bitfield.ts';
import { setBounded } from '../../../../../domain/collections/bounded-map.ts';
import { expected } from '../../../../../domain/errors.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import type { MinerState } from '../api.ts';
import type { Copies } from './copies.ts';

/** The time to raise and send an alarm, and to find the files after a repair. */
const NOTICE_EPOCHS = 7;
/** The most sectors of one miner that can count as arriving. Reading each from the full node costs about 900 bytes. */
export const AWAITED_SECTORS = 1024;

export interface DueSector {
	readonly sector: number;
	readonly deadline: number;
}

export class Arrivals {
	/**
	 * The epoch at which `awaited` must be called again even if no sector or copy has changed, because a wait ends or a
	 * failed read needs a retry. Each call of `awaited` sets it.
	 */
	nextUpdateEpoch = Number.POSITIVE_INFINITY;
	readonly #chain: Chain;
	readonly #copies: Copies;
	/**
	 * By sector, the epoch at which the chain accepted its current replica. `awaited` reads it once for each candidate,
	 * and drops it when the sector is no longer a candidate.
	 */
	readonly #replicaEpochs = new Map<number, number>();
	/**
	 * By sector, the replica epoch that it had when `noteUsable` saw its files. If they vanish again, they are lost. An
	 * update gives the sector a new replica epoch, so the files of the update are awaited anew.
	 */
	readonly #arrivedReplicaEpochs = new Map<number, number>();

	constructor(chain: Chain, copies: Copies) {
		this.#chain = chain;
		this.#copies = copies;
	}

	/** Whether a sector without a usable copy looks like one whose files are on their way. */
	isCandidate(sector: number): boolean {
		if (this.#copies.lastSeen(sector) === null) return true;
		const failure = this.#copies.lastFailure(sector);
		// Until the files of an update arrive, a check finds those of the old replica.
		return failure?.cause === 'mismatch' || failure?.arriving === true;
	}

	/** Call this for each sector that has a usable copy, before `awaited`. */
	noteUsable({ head }: MinerState, sector: number): void {
		const replicaEpoch = this.#replicaEpochs.get(sector);
		if (replicaEpoch !== undefined && head.height - replicaEpoch < limits.newSectorEpochs)
			setBounded(this.#arrivedReplicaEpochs, sector, replicaEpoch, AWAITED_SECTORS);
	}

	/**
	 * Returns the candidates that count as arriving: the replica is new, its files have not arrived before, and the
	 * challenge is still far enough away.
	 */
	async awaited({ miner, head, deadlines }: MinerState, candidates: readonly DueSector[]): Promise<Bitfield> {
		// Read the replica epochs of the new candidates. If that fails, they count as old until a retry at the next epoch.
		const numbers = Bitfield.of(candidates.map(({ sector }) => sector));
		for (const sector of this.#replicaEpochs.keys()) if (!numbers.has(sector)) this.#replicaEpochs.delete(sector);
		const unread = numbers.subtract(Bitfield.of(this.#replicaEpochs.keys()));
		const onChain = unread.size === 0 ? [] : await this.#chain.sectors(miner, unread, head.key).catch(expected);
		if (onChain instanceof Error) {
			this.nextUpdateEpoch = head.height + 1;
		} else {
			this.nextUpdateEpoch = Number.POSITIVE_INFINITY;
			for (const { number, replicaEpoch } of onChain) this.#replicaEpochs.set(number, replicaEpoch);
		}

		const awaited: number[] = [];
		for (const { sector, deadline } of candidates) {
			const { open = 0, challenge = 0 } = deadlines[deadline] ?? {};
			const replicaEpoch = this.#replicaEpochs.get(sector) ?? 0;
			// The files are first needed at the challenge, so the operator's time is counted back from there.
			const endEpoch = challenge - limits.actingEpochs - NOTICE_EPOCHS;
			const isNew = replicaEpoch > Math.max(0, open - limits.newSectorEpochs);
			// A node lists a file while it is still being copied, so the sector looks usable for a moment. If a check then
			// finds that the copying is under way, the files have not arrived after all.
			const hasArrived =
				this.#arrivedReplicaEpochs.get(sector) === replicaEpoch && !this.#copies.lastFailure(sector)?.arriving;
			if (!isNew || hasArrived || head.height >= endEpoch) continue;
			awaited.push(sector);
			this.nextUpdateEpoch = Math.min(this.nextUpdateEpoch, endEpoch);
		}
		return Bitfield.of(awaited);
	}
}
