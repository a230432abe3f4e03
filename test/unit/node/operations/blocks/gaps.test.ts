import assert from 'node:assert/strict';
import { test } from 'node:test';
import { extendGaps, GAPS, missingBlocks, openGap } from '../../../../../src/node/operations/blocks/gaps.ts';
import { blocksReport } from '../../../../../src/node/operations/blocks/report.ts';
import { Random } from '../../../../sim/common/random.ts';

const DAY = 2880;

/** The number of epochs without a block after which the alarm shows. */
function epochsToAlarm(blocksPerDay: number): number {
	const chances = new Map([['f01', blocksPerDay / DAY]]);
	let open = [openGap('f01', 0, 0, 0)];
	while (missingBlocks(open).size === 0)
		open = extendGaps(open, { epoch: open[0].epoch + 1, wallMs: 0, winners: ['f099'], chances });
	return open[0].epoch;
}

test('40 healthy miners with 5% orphans get about one false alarm a year, whatever their size', () => {
	const years = 50;
	for (const blocksPerDay of [0.1, 1, 10, 50]) {
		const limit = epochsToAlarm(blocksPerDay);
		const random = Random.of(1, `wins ${blocksPerDay}`);
		const uniform = (): number => (random.next() + 0.5) / 2 ** 32;
		let alarms = 0;
		for (let [time, last] = [0, 0]; time < 40 * years * 365 * DAY;) {
			time += Math.ceil(Math.log(uniform()) / Math.log(1 - blocksPerDay / DAY));
			if (uniform() < 0.05) continue;
			if (time - last > limit) alarms++;
			last = time;
		}
		// Far fewer would mean that a real stop is found later than it could be.
		assert.ok(alarms > 0.5 * years && alarms < 1.4 * years, `${alarms} alarms at ${blocksPerDay} blocks a day`);
	}
});

test('blocks from before the count began have their expectation', () => {
	const miner = 'f01';
	const dayMs = 86_400_000;
	const rows = Array.from({ length: 300 }, (_, i) => ({
		miner,
		randomness: `${i}`,
		wallMs: (i * dayMs) / 10,
		outcome: 'included',
	}));
	const wallMs = 30 * dayMs + 3_600_000;
	const gaps = [{ ...openGap(miner, 0, 0, 30 * dayMs), wallMs, expected: 0.4e9 }];
	const chances = new Map([[miner, { microBlocksPerDay: 10e6, ineligible: null }]]);
	const { miners } = blocksReport({ rows, gaps, miners: [miner], chances, startedWallMs: 30 * dayMs, wallMs }, {});
	assert.partialDeepStrictEqual(miners, [{ included: 300, onChain: 300, expected: 300.4, tooFew: false }]);
});

test('the times to the alarm are those of the manual', () => {
	const hours = (blocksPerDay: number): number => (24 * epochsToAlarm(blocksPerDay)) / DAY;
	assert.deepEqual(
		[hours(2800), hours(100), hours(10), hours(1) / 24, hours(0.1) / 24].map((time) => Number(time.toPrecision(2))),
		[0.5, 3.5, 30, 10, 76],
	);
});

test('a chain node that missed a block, or has just joined, does not overwrite what another has seen', () => {
	const long = { ...openGap('f01', 0, 500, 0), expected: 9 };
	const ended = { ...long, epoch: 300, expected: 5, hasBlock: true };
	for (const [right, wrong] of [
		[ended, long],
		[long, openGap('f01', 0, 505, 0)],
	])
		assert.deepEqual([GAPS.merge(right, wrong), GAPS.merge(wrong, right)], [right, right]);
});
