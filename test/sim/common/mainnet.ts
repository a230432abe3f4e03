/**
 * Draws what is untidy on mainnet: sector numbers, heads and null rounds. Both simulators use it.
 *
 * These are normal conditions, and never excuse a miss. Stories, scenarios and fixed layouts have them only where they
 * say so.
 * - sector numbers: the first number, the runs and the span of a partition follow those of 36 miners in
 *   filecoin-project/fvm-test-vectors; 15% of the draws begin above 2^30.
 * - heads: 1 to 7 per epoch, four on average; the messages are selected before the first, and only the last has them,
 *   while on mainnet each block has some.
 * - null rounds: each epoch on either side of a deadline's challenge, opening and close, with a chance of 20%.
 */
import type { Random } from './random.ts';

export const FULL_PARTITION = 2_349;

// Rounded deciles of the most scattered known partition of 36 miners in filecoin-project/fvm-test-vectors.
const FIRST_NUMBER = [0, 300, 3_000, 10_000, 60_000, 120_000, 140_000, 280_000, 530_000, 2_000_000, 9_500_000];
const RUNS = [15, 30, 110, 140, 260, 500, 570, 650, 950, 1_340, 1_880];
const SPAN = [2_800, 3_400, 4_900, 5_600, 5_900, 8_900, 9_600, 12_000, 110_000, 500_000, 6_000_000];
/** One of those miners numbers its sectors from above 2^30. Seeds draw that more often. */
const HIGH_PERMILLE = 150;
/** An epoch has five blocks on average, and each block that arrives alone changes the head. */
const HEADS = [1, 3, 4, 4, 5, 7];
/** Mainnet has a null round in about one epoch of 150. Seeds put them where they can do harm. */
const NULL_PERMILLE = 200;

function drawFrom(random: Random, deciles: readonly number[]): number {
	const decile = random.between(0, deciles.length - 2);
	return random.between(deciles[decile], deciles[decile + 1]);
}

/** Ascending. A smaller partition takes every nth sector of a full one, so that it spans as many numbers. */
export function drawSectorNumbers(random: Random, count: number, partitionSectors: number): number[] {
	const step = Math.floor(FULL_PARTITION / partitionSectors);
	const runs = drawFrom(random, RUNS);
	const meanGap = Math.ceil((drawFrom(random, SPAN) - FULL_PARTITION) / runs);
	let number = drawFrom(random, FIRST_NUMBER) + (random.chance(HIGH_PERMILLE) ? 2 ** 30 : 0);
	return Array.from({ length: count }, () => {
		for (let i = 0; i < step; i++)
			number += 1 + (random.between(1, FULL_PARTITION) <= runs ? random.between(1, 2 * meanGap - 1) : 0);
		return number;
	});
}

/** How often the head changes in one epoch. */
export const drawHeads = (random: Random): number => random.pick(HEADS);

/** The epochs without a block, among those on both sides of a deadline's challenge, opening and close. */
export function drawNullRounds(random: Random, edges: readonly number[]): number[] {
	return [...new Set(edges.flatMap((edge) => [edge - 1, edge]))].filter(() => random.chance(NULL_PERMILLE));
}
