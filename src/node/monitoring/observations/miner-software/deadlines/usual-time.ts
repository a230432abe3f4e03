/**
 * Learns from the history when the proofs of the miner software land on an ordinary day, and when one is late on such a
 * day. A fixed time would page too late for a fast miner, and every day for a slow one.
 *
 * All times are "margins": the epochs left until the close, so a smaller number is slower. `findLandings` collects the
 * margins of comparable past deadlines, `usualOf` reduces them to one, and `lateEpochsLeft` adds a tolerance.
 *
 * Invariant: the page comes later than the default of 20 epochs before the close only if most deadlines were slow,
 * and never later than the safety margin.
 *
 * Example: a miner that usually lands with 54 epochs left is late with 44 left. One that always lands with 15 left is
 * late with 11 left.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ChallengeView } from '../../../../../core/api.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { History } from '../../history/history.ts';
import { rowKey } from '../../history/row.ts';
import type { DeadlineSummary, MinerState, MinerSummary } from '../../sectors/api.ts';
import { dueSectors } from '../../sectors/chain/due-sectors.ts';

/** The comparison uses at most this many deadlines, from at most this many proving periods. */
const RECENT_DEADLINES = 48;
const RECENT_PERIODS = 7;
/** With fewer past deadlines than this, the default time applies. */
const MIN_DEADLINES = 3;
/** From this many deadlines on, the slowest is ignored, so that one outage does not delay the page for the next. */
const OUTLIER_DEADLINES = 10;
/** A proof is clearly late this long after the usual time. */
const LATE_EPOCHS = 10;
/** A proof that is slow anyway, always or after a restart, gets only this long, because a rescue needs the rest. */
export const BRIEF_LATE_EPOCHS = 4;
/** A smaller deadline is proven sooner. It is comparable if it had this share of the open deadline's sectors. */
const SIMILAR_SHARE = 0.9;

/** A past deadline that the miner software proved. */
export interface Landing {
	readonly deadline: number;
	/** The epochs that were left when its last proof landed. */
	readonly marginEpochs: number;
}

/** `slow` is the time that nearly all deadlines have met, for plans that must hold. `median` is for an estimate. */
export type Pace = 'slow' | 'median';

/** The deadline for which comparable ones are wanted. */
interface Search {
	readonly miner: string;
	readonly partitions: number;
	readonly dueSectors: number;
	/** The search begins before this deadline. */
	readonly before: { readonly deadline: number; readonly close: number };
	readonly windowEpochs: number;
	/** The number of partitions in each of the miner's deadlines. */
	readonly partitionCounts: readonly number[];
}

/** The recent deadlines that were about as large as the open one, or larger. The newest comes first. */
export function recentLandings(
	history: Pick<History, 'get'>,
	{ current, deadlines }: MinerState,
	{ challenge, due }: ChallengeView,
): readonly Landing[] {
	return findLandings(history, {
		miner: minerAddress(challenge.miner),
		partitions: due.length,
		dueSectors: due.reduce((sum, { sectorCount }) => sum + sectorCount, 0),
		before: challenge,
		windowEpochs: current.challengeWindow,
		partitionCounts: deadlines.map(({ partitions }) => partitions.length),
	});
}

/** The epochs that the miner software usually leaves of a deadline like this one. Undefined if it has proven none. */
export function usualMargin(
	history: Pick<History, 'get'>,
	{ miner, deadlines, currentDeadline }: MinerSummary,
	deadline: DeadlineSummary,
	pace: Pace = 'slow',
): number | undefined {
	const { index, open, close, duePartitions } = deadline;
	const current = deadlines[currentDeadline];
	if (current === undefined) return undefined;
	// The open deadline counts once all its proofs have landed.
	const ahead = Number(current.provenPartitions >= current.duePartitions);
	const landings = findLandings(history, {
		miner,
		partitions: duePartitions,
		dueSectors: dueSectors(deadline),
		before: { deadline: currentDeadline + ahead, close: current.close + ahead * (close - open) },
		windowEpochs: close - open,
		partitionCounts: deadlines.map(({ partitions }) => partitions),
	});
	if (landings.length === 0) return undefined;
	return pace === 'slow' ? usualOf(landings, index) : medianOf(landings);
}

/** Walks back through the past deadlines. It leaves out the smaller ones, and those that an outage has delayed. */
function findLandings(history: Pick<History, 'get'>, search: Search): readonly Landing[] {
	const { miner, partitions, before, windowEpochs, partitionCounts } = search;
	const searched = RECENT_PERIODS * partitionCounts.length;
	const landings: Landing[] = [];
	for (let back = 1; back <= searched && landings.length < RECENT_DEADLINES; back++) {
		// `searched` is a whole number of periods. Adding it only keeps the index from becoming negative.
		const deadline = (before.deadline + searched - back) % partitionCounts.length;
		const close = before.close - back * windowEpochs;
		const partitionCount = partitionCounts[deadline] ?? 0;
		if (partitionCount === 0 || partitionCount < partitions) continue;
		const rows = Array.from({ length: partitionCount })
			.flatMap((_, partition) => history.get(rowKey({ work: '', kind: 'post', miner, close, partition })) ?? [])
			.filter(({ outcome, marginEpochs }) => outcome === 'posted' && marginEpochs !== null);
		const sectors = rows.reduce((sum, row) => sum + row.sectors, 0);
		const isSmaller = rows.length < Math.max(1, partitions) || sectors < SIMILAR_SHARE * search.dueSectors;
		if (isSmaller || rows.some(({ isAfterOutage }) => isAfterOutage)) continue;
		landings.push({ deadline, marginEpochs: Math.min(...rows.flatMap((row) => row.marginEpochs ?? [])) });
	}
	return landings;
}

/** The number of epochs before the close from which a missing proof of `deadline` is late. */
export function lateEpochsLeft(landings: readonly Landing[], deadline: number): number {
	if (landings.length < MIN_DEADLINES) return limits.atRiskEpochs;
	const usual = usualOf(landings, deadline);
	// A later page leaves less time for a rescue. So most deadlines must have been slow, and not only a few.
	const isAlwaysSlow = medianOf(landings) - BRIEF_LATE_EPOCHS < limits.atRiskEpochs;
	if (isAlwaysSlow) return Math.max(usual - BRIEF_LATE_EPOCHS, limits.marginEpochs);
	return Math.max(usual - LATE_EPOCHS, limits.atRiskEpochs);
}

/** The epochs that were left in the slowest recent deadline, apart from one outlier. `landings` must not be empty. */
export function usualOf(landings: readonly Landing[], deadline: number): number {
	const slowest = slowestFirst(landings)[landings.length < OUTLIER_DEADLINES ? 0 : 1] as number;
	// One deadline can be slow every day, for example because its sectors are on a slow disk.
	const lastTime = landings.find((landing) => landing.deadline === deadline)?.marginEpochs ?? slowest;
	return Math.min(slowest, lastTime);
}

function medianOf(landings: readonly Landing[]): number {
	return slowestFirst(landings)[Math.floor(landings.length / 2)] as number;
}

function slowestFirst(landings: readonly Landing[]): readonly number[] {
	return landings.map(({ marginEpochs }) => marginEpochs).sort((a, b) => a - b);
}
