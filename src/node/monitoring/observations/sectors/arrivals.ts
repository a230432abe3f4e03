/** The chain accepts a new or updated replica before its files reach long-term storage. That is no loss at first. */
import { Bitfield } from '../../../../domain/bitfield.ts';
import { setBounded } from '../../../../domain/bounded-map.ts';
import { expected } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { MinerState } from './api.ts';
import type { Copies } from './copies.ts';

/** The time to raise and send an alarm, and to find the files after a repair. */
const NOTICE_EPOCHS = 7;
/** This many sectors of a miner can be awaited. Each costs about 900 bytes from the full node. */
export const AWAITED_SECTORS = 1024;

export interface DueSector {
	readonly sector: number;
	readonly deadline: number;
}

export class Arrivals {
	/** From this epoch on, `awaited` may answer differently although no sector or copy has changed. */
	staleEpoch = Number.POSITIVE_INFINITY;
	readonly #chain: Chain;
	readonly #copies: Copies;
	/** Of the last candidates. */
	readonly #replicaEpochs = new Map<number, number>();
	/** The replica epochs of the sectors whose files have arrived. */
	readonly #arrived = new Map<number, number>();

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
			setBounded(this.#arrived, sector, replicaEpoch, AWAITED_SECTORS);
	}

	/** The candidates whose replica is new, has never been usable and leaves the operator time to act. */
	async awaited({ miner, head, deadlines }: MinerState, candidates: readonly DueSector[]): Promise<Bitfield> {
		const numbers = Bitfield.of(candidates.map(({ sector }) => sector));
		for (const sector of this.#replicaEpochs.keys()) if (!numbers.has(sector)) this.#replicaEpochs.delete(sector);
		const unread = numbers.subtract(Bitfield.of(this.#replicaEpochs.keys()));
		const read = unread.size === 0 ? [] : await this.#chain.sectors(miner, unread, head.key).catch(expected);
		this.staleEpoch = read instanceof Error ? head.height + 1 : Number.POSITIVE_INFINITY;
		for (const { number, replicaEpoch } of read instanceof Error ? [] : read)
			this.#replicaEpochs.set(number, replicaEpoch);
		const awaited: number[] = [];
		for (const { sector, deadline } of candidates) {
			const { open = 0, challenge = 0 } = deadlines[deadline] ?? {};
			const replicaEpoch = this.#replicaEpochs.get(sector) ?? 0;
			// No prover reads a sector before the challenge.
			const endEpoch = challenge - limits.actingEpochs - NOTICE_EPOCHS;
			const isNew = replicaEpoch > Math.max(0, open - limits.newSectorEpochs);
			// A file is listed, and so counts as usable, before its copy has finished.
			const hasArrived = this.#arrived.get(sector) === replicaEpoch && !this.#copies.lastFailure(sector)?.arriving;
			if (!isNew || hasArrived || head.height >= endEpoch) continue;
			awaited.push(sector);
			this.staleEpoch = Math.min(this.staleEpoch, endEpoch);
		}
		return Bitfield.of(awaited);
	}
}
