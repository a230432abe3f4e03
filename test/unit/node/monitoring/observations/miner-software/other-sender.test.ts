import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
	awaitsLanding,
	landingsIn,
} from '../../../../../../src/node/monitoring/observations/miner-software/other-sender.ts';

const DAY = 2880;
const NOW = 10 * DAY;
const row = (age: number, outcome: string, marginEpochs: number | null, more = {}) => ({
	...{ kind: 'post', miner: 'f01000', close: NOW - age, outcome, marginEpochs },
	...more,
});
const noteOf = (...rows) => landingsIn(rows, NOW)(1000);

test("another program's landing is remembered, and its margin counts for a day", () => {
	const notes = [DAY - 1, DAY].map((age) => noteOf(row(age, 'posted', 15)));
	assert.deepEqual(notes, [
		{ close: NOW - DAY + 1, landedEpoch: NOW - DAY - 14, marginEpochs: 15, isMeshLatest: false },
		{ close: NOW - DAY, landedEpoch: NOW - DAY - 15, isMeshLatest: false },
	]);
});

test('the margin is that of the latest proof which no outage has delayed', () => {
	const rows = [row(60, 'posted', 40), row(120, 'posted', 15), row(180, 'posted', 2, { isAfterOutage: true })];
	assert.equal(noteOf(...rows).marginEpochs, 15);
});

test('a proof that may be ours, or is for another miner, shows no other sender', () => {
	const rows = [row(60, 'posted', null), row(60, 'landed', 9), row(60, 'posted', 9, { miner: 'f01001' })];
	assert.deepEqual(noteOf(...rows), { isMeshLatest: true });
});

test('the mesh is the latest sender only with a later deadline than the other program', () => {
	const isLatest = (age: number) => noteOf(row(60, 'posted', 40), row(age, 'landed', 50)).isMeshLatest;
	assert.deepEqual([120, 60, 0].map(isLatest), [false, false, true]);
});

test('after a rescue, only a later proof shows that the other program works, also in the same deadline', () => {
	const landedAt100 = noteOf(row(NOW - 130, 'posted', 30));
	assert.deepEqual(
		[99, 100, undefined].map((rescueEpoch) => awaitsLanding([landedAt100, { rescueEpoch }])),
		[false, true, false],
	);
});
