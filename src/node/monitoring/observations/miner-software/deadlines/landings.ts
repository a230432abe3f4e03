/**
 * Searches the history for past deadlines that show how long the miner software needs for a given one. usual-time.ts
 * draws its conclusions from them.
 *
 * Two kinds of deadline would mislead, so they are left out: a smaller one is proven sooner, and one that followed an
 * outage of the miner software is proven later.
 *
 * Example: deadline 9 has 2 partitions with 4,000 sectors. Deadline 8 had 2 partitions with 3,800 sectors, whose proofs
 * landed 55 and 52 epochs before the close. Deadline 7 had one partition. The result is deadline 8, with a margin of 52.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ChallengeView } from '../../../../../core/api.ts';
import type { History } from '../../history/history.ts';
import { rowKey } from '../../history/row.ts';
import type { DeadlineSummary, MinerState, MinerSummary } from '../../sectors/api.ts';
import { dueSectors } from '../../sectors/chain/due-sectors.ts';

/** The search ends when it has found this many deadlines, or has gone back this many proving periods. */
const RECENT_DEADLINES = 48;
const RECENT_PERIODS = 7;
/** A past deadline is large enough if it had this share of the given deadline's sectors. */
const SIMILAR_SHARE = 0.9;

/** A past deadline that the miner software proved. */
export interface Landing {
	/** Its index in the proving period, from 0 to 47. */
	readonly deadline: number;
	/** The epochs that were left until its close when its last proof landed on chain. */
	readonly marginEpochs: number;
}

interface Search {
	readonly miner: string;
	/** The size of the given deadline. */
	readonly size: { readonly partitions: number; readonly sectors: number };
	/** The search goes back in time, and begins with the deadline before this one. */
	readonly before: { readonly deadline: number; readonly close: number };
	/** The length of a deadline. */
	readonly windowEpochs: number;
	/** The number of partitions in each of the miner's deadlines. */
	readonly partitionCounts: readonly number[];
}

/** The past deadlines that are comparable with the open one, newest first. It takes the state from a full node. */
export function recentLandings(
	history: Pick<History, 'get'>,
	{ current, deadlines }: MinerState,
	{ challenge, due }: ChallengeView,
): readonly Landing[] {
	return findLandings(history, {
		miner: minerAddress(challenge.miner),
		size: { partitions: due.length, sectors: due.reduce((sum, { sectorCount }) => sum + sectorCount, 0) },
		before: challenge,
		windowEpochs: current.challengeWindow,
		partitionCounts: deadlines.map(({ partitions }) => partitions.length),
	});
}

/** The same for any of the miner's deadlines, from the summary that a member without a full node has too. */
export function landingsLike(
	history: Pick<History, 'get'>,
	{ miner, deadlines, currentDeadline }: MinerSummary,
	deadline: DeadlineSummary,
): readonly Landing[] {
	const current = deadlines[currentDeadline];
	if (current === undefined) return [];
	const windowEpochs = deadline.close - deadline.open;
	// Once all proofs of the open deadline have landed, the search includes it.
	const isCurrentProven = current.provenPartitions >= current.duePartitions;
	return findLandings(history, {
		miner,
		size: { partitions: deadline.duePartitions, sectors: dueSectors(deadline) },
		before: isCurrentProven
			? { deadline: currentDeadline + 1, close: current.close + windowEpochs }
			: { deadline: currentDeadline, close: current.close },
		windowEpochs,
		partitionCounts: deadlines.map(({ partitions }) => partitions),
	});
}

function findLandings(history: Pick<History, 'get'>, search: Search): readonly Landing[] {
	const { miner, size, before, windowEpochs, partitionCounts } = search;
	const deadlinesPerPeriod = partitionCounts.length;
	const maxStepsBack = RECENT_PERIODS * deadlinesPerPeriod;
	const landings: Landing[] = [];
	for (let stepsBack = 1; stepsBack <= maxStepsBack && landings.length < RECENT_DEADLINES; stepsBack++) {
		// `maxStepsBack` is a whole number of periods. Adding it only keeps the index from becoming negative.
		const deadline = (before.deadline - stepsBack + maxStepsBack) % deadlinesPerPeriod;
		const close = before.close - stepsBack * windowEpochs;
		const partitionCount = partitionCounts[deadline] ?? 0;
		if (partitionCount === 0 || partitionCount < size.partitions) continue;

		// The history has one row for each partition.
		const posted = Array.from({ length: partitionCount })
			.flatMap((_, partition) => history.get(rowKey({ work: '', kind: 'post', miner, close, partition })) ?? [])
			.filter(({ outcome, marginEpochs }) => outcome === 'posted' && marginEpochs !== null);
		const sectors = posted.reduce((sum, row) => sum + row.sectors, 0);
		const isSmaller = posted.length < Math.max(1, size.partitions) || sectors < SIMILAR_SHARE * size.sectors;
		if (isSmaller || posted.some(({ isAfterOutage }) => isAfterOutage)) continue;
		landings.push({ deadline, marginEpochs: Math.min(...posted.flatMap((row) => row.marginEpochs ?? [])) });
	}
	return landings;
}
