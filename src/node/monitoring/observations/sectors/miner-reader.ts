/**
 * Keeps a miner's 48 deadlines up to date with few calls. Proofs and cron change only the open and the just closed
 * deadline, so those are read at every head. The others change by rare messages and are read in turn.
 */
import { Bitfield } from '../../../../domain/bitfield.ts';
import { isSamePartitions, type PartitionState, type TipSet } from '../../../../domain/chain.ts';
import { type ActorId, deadlineIndex } from '../../../../domain/ids.ts';
import type { Chain } from '../../../../ports/chain.ts';
import { deadlineAfter } from '../../../proving/chain/due-deadlines.ts';
import type { DeadlineTimes, MinerState } from './api.ts';

/** Deadlines and partitions that are read again per epoch, besides the open and just closed deadlines. */
export const HEALTH_DEADLINES_PER_EPOCH = 6;
const HEALTH_PARTITIONS_PER_EPOCH = 24;

interface Reading {
	readonly at: TipSet;
	/** The state includes the cron of this epoch. A tipset shows its parent's state, however many null rounds lie between. */
	readonly cronEpoch: number;
	readonly partitions: readonly PartitionState[];
}

export class MinerReader {
	readonly #chain: Chain;
	readonly #miner: ActorId;
	readonly #read = new Map<number, Reading>();
	#state: MinerState | undefined;
	#cronEpoch = 0;

	constructor(chain: Chain, miner: ActorId) {
		this.#chain = chain;
		this.#miner = miner;
	}

	/** With `fresh`, reads every deadline at this head. Calls must not overlap. */
	async read(head: TipSet, fresh: boolean): Promise<MinerState> {
		const [chain, miner] = [this.#chain, this.#miner];
		const isHead = (at: TipSet | undefined): boolean => at?.key.join() === head.key.join();
		if (!fresh && this.#state !== undefined && isHead(this.#state.head)) return this.#state;
		const current = await chain.provingDeadline(miner, head.key);
		const info = this.#state?.current.open === current.open ? this.#state.info : await chain.minerInfo(miner, head.key);
		const { periodDeadlines, provingPeriod } = current;
		const times = Array.from({ length: periodDeadlines }, (_, index): DeadlineTimes => {
			const { challenge, open, close } = deadlineAfter(
				current,
				(index - current.index + periodDeadlines) % periodDeadlines,
			);
			return { index, faultCutoff: open - current.faultDeclarationCutoff, challenge, open, close };
		});
		const inTurn = this.#inTurn(head);
		if (head.height !== this.#state?.head.height)
			this.#cronEpoch = Math.min(head.height - 1, this.#state?.head.height ?? head.height);
		for (const { index, close } of times) {
			const known = this.#read.get(index);
			const hasClosed = known === undefined || known.cronEpoch <= close - provingPeriod;
			if (isHead(known?.at) || !(fresh || hasClosed || index === current.index || inTurn.has(index))) continue;
			const partitions = await chain.partitions(miner, deadlineIndex(index), head.key);
			this.#read.delete(index);
			this.#read.set(index, {
				at: head,
				cronEpoch: this.#cronEpoch,
				partitions: known && isSamePartitions(known.partitions, partitions) ? known.partitions : partitions,
			});
		}
		const posts = this.#read.get(current.index)?.partitions.length ? await chain.deadlines(miner, head.key) : [];
		const deadlines = times.map((time) => ({
			...time,
			partitions: this.#read.get(time.index)?.partitions ?? [],
			// A deadline that closed in a null round still lists its proofs.
			proven: (time.index === current.index ? posts[time.index]?.postSubmissions : undefined) ?? Bitfield.empty,
		}));
		this.#state = { miner, head, info, current, deadlines };
		return this.#state;
	}

	/** The least recently read deadlines that fit the budget of the epochs since the last read. */
	#inTurn(head: TipSet): ReadonlySet<number> {
		const epochs = Math.max(1, Math.abs(head.height - (this.#state?.head.height ?? 0)));
		const chosen = new Set<number>();
		let budget = epochs * HEALTH_PARTITIONS_PER_EPOCH;
		for (const [index, { partitions }] of this.#read) {
			if (budget <= 0 || chosen.size === epochs * HEALTH_DEADLINES_PER_EPOCH) break;
			chosen.add(index);
			budget -= partitions.length;
		}
		return chosen;
	}
}
