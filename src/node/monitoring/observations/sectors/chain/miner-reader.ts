/**
 * Keeps a miner's 48 deadlines up to date with few calls to the full node. Proofs and cron change only the open
 * deadline and the one that has just closed. The others change through rare messages, so they take turns.
 *
 * Invariant: the open deadline is read at every head, and a closed one until a reading includes the cron that marks
 * its faults. A dispute or a declared fault can take power from any deadline, so all are read when the power falls.
 * Otherwise a deadline may be some epochs old.
 *
 * Example: a miner has one partition per deadline, and deadline 10 is half over. Each epoch reads deadline 10 and the
 * six that were read longest ago, so a recovery declared for deadline 30 shows within eight epochs.
 */
import { Bitfield } from '../../../../../domain/bitfield.ts';
import { isSamePartitions, type PartitionState, type TipSet } from '../../../../../domain/chain/chain.ts';
import { expected } from '../../../../../domain/errors.ts';
import { type ActorId, deadlineIndex } from '../../../../../domain/ids.ts';
import { requireKnownProofType } from '../../../../../domain/proofs/proof.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import { deadlineAfter } from '../../../../proving/chain/due-deadlines.ts';
import type { DeadlineTimes, MinerState } from '../api.ts';
import { disputedPartitions } from './disputes.ts';

/** Deadlines and partitions that are read again per epoch, besides the open and just closed deadlines. */
const HEALTH_DEADLINES_PER_EPOCH = 6;
const HEALTH_PARTITIONS_PER_EPOCH = 24;

interface Reading {
	readonly at: TipSet;
	/**
	 * The last epoch whose cron this reading is taken to include. A tipset shows the state after its parent, which is
	 * more than one epoch back after null rounds. So we count only up to the previous head that we read.
	 */
	readonly cronEpoch: number;
	readonly partitions: readonly PartitionState[];
	readonly lastClose: number;
	/** The partitions that were disputed since that close. Undefined if the full node could not tell. */
	readonly disputed: readonly number[] | undefined;
}

export class MinerReader {
	readonly #chain: Chain;
	readonly #miner: ActorId;
	/** The last reading of each deadline, by index. A new reading moves to the end, so the oldest comes first. */
	readonly #readings = new Map<number, Reading>();
	/** The result of the last `read` that succeeded. */
	#state: MinerState | undefined;
	/** The `cronEpoch` for readings at the current head. It changes with the head's height. */
	#cronEpoch = 0;

	constructor(chain: Chain, miner: ActorId) {
		this.#chain = chain;
		this.#miner = miner;
	}

	/** With `fresh`, reads every deadline at this head. Calls must not overlap. */
	async read(head: TipSet, fresh: boolean): Promise<MinerState> {
		const chain = this.#chain;
		const miner = this.#miner;
		const isHead = (at: TipSet | undefined): boolean => at?.key.join() === head.key.join();
		if (!fresh && this.#state !== undefined && isHead(this.#state.head)) return this.#state;
		const current = await chain.provingDeadline(miner, head.key);
		// The miner's info is read once per deadline.
		const info = this.#state?.current.open === current.open ? this.#state.info : await chain.minerInfo(miner, head.key);
		requireKnownProofType(info.windowPoStProofType);
		const { periodDeadlines, provingPeriod } = current;
		const times = Array.from({ length: periodDeadlines }, (_, index): DeadlineTimes => {
			const deadlinesAhead = (index - current.index + periodDeadlines) % periodDeadlines;
			const { challenge, open, close } = deadlineAfter(current, deadlinesAhead);
			return { index, faultCutoff: open - current.faultDeclarationCutoff, challenge, open, close };
		});

		const power = await this.#readPower(head);
		const hasLostPower = (power ?? 0n) < (this.#state?.power ?? 0n);
		const oldest = this.#oldestDeadlines(head);
		if (head.height !== this.#state?.head.height)
			this.#cronEpoch = Math.min(head.height - 1, this.#state?.head.height ?? head.height);
		for (const { index, close } of times) {
			const previous = this.#readings.get(index);
			if (isHead(previous?.at)) continue;
			// `close` is the deadline's next close, so its last one was a proving period earlier.
			const predatesClose = previous === undefined || previous.cronEpoch <= close - provingPeriod;
			const isDue = fresh || hasLostPower || predatesClose || index === current.index || oldest.has(index);
			if (!isDue) continue;
			const partitions = await chain.partitions(miner, deadlineIndex(index), head.key);
			// Callers detect a change by the array's identity, so an unchanged deadline keeps its array.
			const kept = previous && isSamePartitions(previous.partitions, partitions) ? previous.partitions : partitions;
			const lastClose = close - provingPeriod;
			const known = kept === previous?.partitions && lastClose === previous.lastClose ? previous.disputed : undefined;
			const window = { miner, deadline: deadlineIndex(index), close: lastClose, partitions };
			const read = known ?? (await disputedPartitions(chain, window, head).catch(expected));
			const disputed = read instanceof Error ? undefined : read;
			this.#readings.delete(index);
			this.#readings.set(index, { at: head, cronEpoch: this.#cronEpoch, partitions: kept, lastClose, disputed });
		}

		const posts = this.#readings.get(current.index)?.partitions.length ? await chain.deadlines(miner, head.key) : [];
		const deadlines = times.map((time) => ({
			...time,
			partitions: this.#readings.get(time.index)?.partitions ?? [],
			disputed: this.#readings.get(time.index)?.disputed,
			// A deadline that closed in a null round still lists its proofs, so only those of the open deadline count.
			proven: (time.index === current.index ? posts[time.index]?.postSubmissions : undefined) ?? Bitfield.empty,
		}));
		this.#state = { miner, head, info, current, power, deadlines };
		return this.#state;
	}

	/** This costs a call only if a deadline has changed (io/chain/state-cache.ts). A failed read keeps the last value. */
	async #readPower(head: TipSet): Promise<bigint | undefined> {
		const read = await this.#chain.qualityAdjustedPower(this.#miner, head.key).catch(expected);
		return read instanceof Error ? this.#state?.power : read;
	}

	/** The least recently read deadlines that fit the budget of the epochs since the last read. */
	#oldestDeadlines(head: TipSet): ReadonlySet<number> {
		const epochs = Math.max(1, Math.abs(head.height - (this.#state?.head.height ?? 0)));
		const chosen = new Set<number>();
		let budget = epochs * HEALTH_PARTITIONS_PER_EPOCH;
		for (const [index, { partitions }] of this.#readings) {
			if (budget <= 0 || chosen.size === epochs * HEALTH_DEADLINES_PER_EPOCH) break;
			chosen.add(index);
			budget -= partitions.length;
		}
		return chosen;
	}
}
