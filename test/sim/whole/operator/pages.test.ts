import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFailure } from '../oracle.ts';
import type { Notification } from '../receivers.ts';
import { expectPages, judgePages, needlessPages } from './pages.ts';

const FAULT = { from: 100, until: 150 };

/** By default, its time left ends at 160. */
const page = (epoch: number, rest: Partial<Notification> = {}) =>
	({
		status: 'firing',
		severity: 'critical',
		miners: ['f01000'],
		text: '',
		epoch,
		epochsLeft: 160 - epoch,
		...rest,
	}) as Notification;

test('without a fault, every page is needless, but a warning or a resolve is no page', () => {
	const messages = [page(1), page(2, { severity: 'warning' }), page(3, { status: 'resolved' })];
	assert.deepEqual(needlessPages(messages), [page(1)]);
});

test('a fault may page once while it lasts', () => {
	assert.deepEqual(needlessPages([page(99), page(110), page(120)], FAULT), [page(99), page(120)]);
	assert.deepEqual(needlessPages([page(151)], FAULT), [page(151)]);
});

test('a further page is needed for another miner, or for less time', () => {
	const messages = [page(110), page(120, { miners: ['f01001'] }), page(130, { epochsLeft: 5 })];
	assert.deepEqual(needlessPages(messages, FAULT), []);
});

test('one further page for a fault is counted, and any other needless page fails the seed', () => {
	const judge = (epochs: number[]) =>
		judgePages(
			epochs.map((epoch) => page(epoch)),
			FAULT,
		);
	assert.partialDeepStrictEqual(judge([110, 155]), { faults: 1, messages: 2 });
	assert.ok(!judge([110, 155]).findings.some(isFailure));
	for (const epochs of [[99, 110], [155], [110, 120, 130]]) assert.ok(judge(epochs).findings.some(isFailure));
});

test('a seed with documented pages passes only with exactly those', () => {
	const expected = judgePages([page(1), page(2)]).findings.map(({ detail }) => detail);
	const fails = (...epochs) => expectPages(judgePages(epochs.map((at) => page(at))), expected).findings.some(isFailure);
	assert.deepEqual([fails(1, 2), fails(), fails(1), fails(1, 3), fails(1, 2, 3)], [false, true, true, true, true]);
});
