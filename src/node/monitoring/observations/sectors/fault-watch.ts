/** Tells a miner's new faults from its old ones, and reads when the chain terminates them. */
import { Bitfield, unionOf } from '../../../../domain/bitfield.ts';
import { expected } from '../../../../domain/errors.ts';
import { sectorNumber } from '../../../../domain/ids.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { MinerState } from './api.ts';

/** The size of the sample. For each sector, Lotus's `GetSectorExpiration` searches the miner's partitions. */
const DATED_SECTORS = 10;

interface Termination {
	readonly sector: number;
	readonly wallMs: number;
	/** False if a sector outside the sample may end earlier. */
	readonly isExact: boolean;
}

export interface Faults {
	readonly faulty: Bitfield;
	/** The latest loss. It is empty if every faulty sector is recovering. */
	readonly latest: Bitfield;
	/** The first one. Undefined if the full node does not report it. */
	readonly termination: Termination | undefined;
}

export class FaultWatch {
	readonly #chain: Chain;
	#faulty = Bitfield.empty;
	#undeclared = Bitfield.empty;
	/** The sectors that last joined `#undeclared`. */
	#added = Bitfield.empty;
	#termination: Termination | undefined;
	#open: number | undefined;

	constructor(chain: Chain) {
		this.#chain = chain;
	}

	/** `changed` says whether any partition has changed since the last call. */
	async read(state: MinerState, changed: boolean): Promise<Faults> {
		const before = this.#faulty;
		if (changed) {
			this.#faulty = sectorsIn(state, 'faulty');
			const undeclared = this.#faulty.subtract(sectorsIn(state, 'recovering'));
			if (!undeclared.isSubsetOf(this.#undeclared)) this.#added = undeclared.subtract(this.#undeclared);
			this.#undeclared = undeclared;
		}
		const lost = this.#undeclared;
		const isRetry = this.#termination === undefined && this.#open !== state.current.open;
		this.#open = state.current.open;
		if (isRetry || !before.equals(this.#faulty)) {
			const read = await this.#readTermination(state).catch(expected);
			this.#termination = read instanceof Error ? undefined : read;
		}
		const latest = lost.intersect(this.#added);
		return { faulty: this.#faulty, latest: latest.size > 0 ? latest : lost, termination: this.#termination };
	}

	async #readTermination({ miner, head }: MinerState): Promise<Termination | undefined> {
		if (this.#faulty.size === 0) return undefined;
		const step = Math.ceil(this.#faulty.size / DATED_SECTORS);
		const sample = Iterator.from(this.#faulty)
			.filter((sector, position) => position % step === 0 || sector === this.#termination?.sector)
			.toArray();
		const [{ blockDelaySeconds }, ...epochs] = await Promise.all([
			this.#chain.version(),
			...sample.map((sector) => this.#chain.terminationEpoch(miner, sectorNumber(sector), head.key)),
		]);
		const first = Math.min(...epochs);
		const wallMs = 1000 * (head.timestamp + (first - head.height) * blockDelaySeconds);
		return { sector: sample[epochs.indexOf(first)] as number, wallMs, isExact: step === 1 };
	}
}

function sectorsIn({ deadlines }: MinerState, set: 'faulty' | 'recovering'): Bitfield {
	return unionOf(deadlines.flatMap(({ partitions }) => partitions.map((partition) => partition[set])));
}
