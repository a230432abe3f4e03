import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../src/domain/errors.ts';
import { claimsReport } from '../../../src/node/operations/control/views.ts';
import { type Witness, Works } from '../../long/chaos/works.ts';
import { item, view } from '../../support/views.ts';

const shows = (...works: readonly string[]): Witness => ({
	running: true,
	claims: async () => claimsReport(view(works.map((work) => item({ work: work as never }))), 'chain-1'),
});
const standsStill: Witness = {
	running: true,
	claims: () => Promise.reject(new PosterError('node-not-running', 'it does not answer')),
};

test('finished partitions stay known, and an unresponsive node is skipped', async () => {
	let witnesses: readonly Witness[] = [{ ...shows('x'), running: false }, standsStill, shows('a', 'b'), shows('y')];
	const works = new Works(() => witnesses);
	const known = (): readonly string[] => works.rows.map(({ work }) => work);
	await works.look();
	assert.deepEqual(known(), ['a', 'b']);
	witnesses = [standsStill];
	await works.look();
	witnesses = [shows('b', 'c')];
	await works.look();
	assert.deepEqual(known(), ['a', 'b', 'c']);
});

test('nodes are polled until the run ends', async () => {
	const over = new AbortController();
	let asked = 0;
	const works = new Works(() => {
		asked++;
		over.abort();
		return [shows('a')];
	});
	await works.watch(over.signal);
	assert.equal(asked, 1);
});
