import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recentLandings } from '../../../../../../../src/node/monitoring/observations/miner-software/deadlines/landings.ts';
import { lateEpochsLeft } from '../../../../../../../src/node/monitoring/observations/miner-software/deadlines/usual-time.ts';

/** Deadline 0 landed with the first margin, deadline 1 with the second, and so on. */
const lateAt = (margins: readonly number[], deadline = 47): number =>
	lateEpochsLeft(
		margins.map((marginEpochs, index) => ({ deadline: index, marginEpochs })),
		deadline,
	);
const FAST = Array.from({ length: 20 }, () => 54);

test('without a history, a proof is late 20 epochs before the close', () => {
	assert.equal(lateAt([54, 54]), 20);
});

test('one slow deadline delays only its own page', () => {
	assert.equal(lateAt([35, ...FAST]), 44);
	assert.equal(lateAt([35, ...FAST], 0), 25);
});

test('the page comes later than the default only for a mostly slow miner, and never after the safety margin', () => {
	assert.equal(lateAt([5, 5, 5, ...FAST]), 20);
	assert.equal(lateAt([15, 16, 15]), 11);
	assert.equal(lateAt([3, 3, 3]), 8);
});

test('a deadline is compared only with those of its size that the miner software proved', () => {
	const row = (marginEpochs: number, more = {}) => ({ outcome: 'posted', sectors: 2349, marginEpochs, ...more });
	const history = new Map([
		['f01000/3000/0', row(55)],
		['f01000/2940/0', row(50)],
		['f01000/2940/1', row(50, { sectors: 10 })],
		['f01000/2880/0', row(50)],
		['f01000/2880/1', row(40)],
		['f01000/2820/0', row(50)],
		['f01000/2820/1', row(9, { outcome: 'landed' })],
	]);
	const state = {
		current: { challengeWindow: 60 },
		deadlines: Array.from({ length: 48 }, () => ({ partitions: [{}, {}] })),
	};
	const open = {
		challenge: { miner: 1000, deadline: 2, close: 3060 },
		due: [{ sectorCount: 2349 }, { sectorCount: 2349 }],
	};
	assert.deepEqual(recentLandings(history, state, open), [{ deadline: 47, marginEpochs: 40 }]);
});
