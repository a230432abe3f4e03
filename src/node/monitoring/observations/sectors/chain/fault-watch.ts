/**
 * Tells a miner's new faults from its old ones, and reads when the chain will terminate them. A large miner always has
 * some old faults, and the alarm should describe what has just happened.
 *
 * Invariant: `latest` holds only faulty sectors that are not declared recovered, and is empty only if there are none.
 *
 * Example: sector 3 has been faulty for a week when sectors 8 and 9 become faulty. `latest` is now 8 and 9. Once those
 * two are declared recovered, it is 3 again.
 */
import { Bitfield, unionOf } from '../../../../../domain/bitfield.ts';
import { expected } from '../../../../../domain/errors.ts';
import { sectorNumber } from '../../../../../domain/ids.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import type { MinerState } from '../api.ts';

/**
 * The termination is read for a sample of about this many faulty sectors. Each read is costly, because Lotus's
 * `GetSectorExpiration` searches the miner's partitions.
 */
const TERMINATION_SAMPLE_SECTORS = 10;

interface Termination {
	readonly sector: number;
	readonly wallMs: number;
	/** False if a sector outside the sample may end earlier. */
	readonly isExact: boolean;
}

export interface Faults {
	readonly faulty: Bitfield;
	/** The most recent faults that are not declared recovered. Empty if every faulty sector is recovering. */
	readonly latest: Bitfield;
	/** Those, and the others that this run has seen arise within a day of each other, as the sectors of one outage do. */
	readonly recent: Bitfield;
	/** The earliest termination in the sample. Undefined without faults, or if the full node does not report it. */
	readonly termination: Termination | undefined;
}

export class FaultWatch {
	readonly #chain: Chain;
	/** All faulty sectors. `read` updates this set and the next two when a partition has changed. */
	#faulty = Bitfield.empty;
	/** The faulty sectors that are not declared recovered. */
	#undeclared = Bitfield.empty;
	/** The sectors that last joined `#undeclared`. The set stays until further sectors join. */
	#lastAdded = Bitfield.empty;
	/** The series of such sets, and the epoch of its last one. The faults that a start finds belong to no series. */
	#series: { readonly sectors: Bitfield; readonly epoch: number } | undefined;
	/** Read again whenever `#faulty` changes. Undefined after a failed read. */
	#termination: Termination | undefined;
	/**
	 * The opening epoch of the current deadline at the last call. It limits retries of a failed read to one per
	 * deadline.
	 */
	#lastOpenEpoch: number | undefined;

	constructor(chain: Chain) {
		this.#chain = chain;
	}

	/** `changed` says whether any partition has changed since the last call. */
	async read(state: MinerState, changed: boolean): Promise<Faults> {
		const faultyBefore = this.#faulty;
		if (changed) {
			this.#faulty = sectorsIn(state, 'faulty');
			const undeclared = this.#faulty.subtract(sectorsIn(state, 'recovering'));
			if (!undeclared.isSubsetOf(this.#undeclared)) this.#noteAdded(undeclared.subtract(this.#undeclared), state);
			this.#undeclared = undeclared;
		}
		const undeclared = this.#undeclared;
		const isRetry = this.#termination === undefined && this.#lastOpenEpoch !== state.current.open;
		this.#lastOpenEpoch = state.current.open;
		if (isRetry || !faultyBefore.equals(this.#faulty)) {
			const read = await this.#readTermination(state).catch(expected);
			this.#termination = read instanceof Error ? undefined : read;
		}
		const added = undeclared.intersect(this.#lastAdded);
		const latest = added.size > 0 ? added : undeclared;
		const recent = undeclared.intersect(this.#series?.sectors ?? latest).union(latest);
		return { faulty: this.#faulty, latest, recent, termination: this.#termination };
	}

	#noteAdded(added: Bitfield, { head, current }: MinerState): void {
		this.#lastAdded = added;
		if (this.#lastOpenEpoch === undefined) return;
		const earlier = this.#series && head.height - this.#series.epoch < current.provingPeriod ? this.#series : undefined;
		this.#series = { sectors: added.union(earlier?.sectors ?? added), epoch: head.height };
	}

	async #readTermination({ miner, head }: MinerState): Promise<Termination | undefined> {
		if (this.#faulty.size === 0) return undefined;
		// The sample is evenly spaced, and keeps the sector that had the earliest termination last time.
		const step = Math.ceil(this.#faulty.size / TERMINATION_SAMPLE_SECTORS);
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
