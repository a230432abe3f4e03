/**
 * Finds out on a full node whether a WinningPoSt request led to a block. chain-watch.ts asks at each head.
 *
 * The miner software does not say which epoch it has won. But a real challenge is drawn from the epoch's beacon entry,
 * the epoch and the miner (Lotus `miner/miner.go`, Curio `tasks/winning/winning_task.go`), so we draw it again for the
 * nearby epochs. Lotus's warm-up uses random bytes (`miner/warmup.go`), so a challenge that fits none is a test.
 *
 * Example: a request arrives in epoch 100, and its challenge is that of epoch 101. The outcome is `included` if tipset
 * 101 has a block of the miner, and otherwise `lost`.
 */
import type { TipSet } from '../../../domain/chain/chain.ts';
import { actorId, epoch } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';
import { causeOf } from './cause.ts';
import type { BlockRow } from './row.ts';

/** From the epoch in which a request arrives to that of its block, the most likely first. */
const OFFSETS = [1, 2, 0, 3, -1, -2];

export class InclusionCheck {
	readonly #chain: Pick<Chain, 'winningRandomness' | 'blockMiners'>;
	/** The epochs that do not fit a row's challenge. */
	readonly #excluded = new WeakMap<BlockRow, Set<number>>();

	constructor(chain: Pick<Chain, 'winningRandomness' | 'blockMiners'>) {
		this.#chain = chain;
	}

	/** Returns the row with its outcome, or undefined if the chain has not come far enough. Rejects with `chain-…`. */
	async check(row: BlockRow, head: TipSet, epochMs: number): Promise<BlockRow | undefined> {
		const miner = actorId(Number(row.miner.slice(2)));
		const headMs = head.timestamp * 1000;
		// There are two estimates of the epoch in which the request arrived, and both are tried. `seenEpoch` is stale if
		// the full node was down. The wall clock is wrong on a chain that runs behind it.
		const afterHeadMs = row.wallMs - headMs;
		const isClockUsable = Math.abs(afterHeadMs) < limits.blockCheckMs;
		const clockEpoch = isClockUsable ? head.height + Math.floor(afterHeadMs / epochMs) : null;
		const arrivals = [clockEpoch, row.seenEpoch].filter((height) => height !== null);
		const confirmed = head.height - limits.blockConfirmEpochs;
		// The block most likely belongs to the epoch after the arrival. Waiting until that one is confirmed saves the calls
		// for the unlikely ones. `seenEpoch` can be one behind the clock, which the second test covers.
		if (Math.min(...arrivals) >= confirmed || clockEpoch === confirmed) return undefined;
		const nearby = OFFSETS.flatMap((offset) => arrivals.map((height) => height + offset));
		const candidates = nearby.filter((height) => height > 0);
		const excluded = this.#excluded.getOrInsert(row, new Set());
		for (const height of candidates) {
			if (excluded.has(height) || height > confirmed) continue;
			if ((await this.#chain.winningRandomness(miner, epoch(height), head.key)) !== row.randomness) {
				excluded.add(height);
				continue;
			}
			const dueMs = headMs - (head.height - height) * epochMs;
			// The margin compares the wall clock with the block's timestamp, so it is known only if the two clocks roughly
			// agree.
			const isComparable = clockEpoch !== null && OFFSETS.includes(height - clockEpoch);
			const won = { ...row, epoch: height, marginMs: isComparable ? dueMs - row.wallMs - row.totalMs : null };
			const isIncluded = (await this.#chain.blockMiners(epoch(height), head.key)).includes(miner);
			return isIncluded ? { ...won, outcome: 'included' } : { ...won, outcome: 'lost', cause: causeOf(won, epochMs) };
		}
		return candidates.every((height) => excluded.has(height)) ? { ...row, outcome: 'test' } : undefined;
	}
}
