/** Epochs by the clock: one tipset each, null rounds when asked for, none while paused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ticker } from '../../../src/devnet/ticker.ts';
import { Bench } from '../../support/devnet-bench.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const EPOCH_MS = 1000;

async function ticking() {
	const bench = new Bench();
	const clock = new ManualClock();
	const ticker = new Ticker({ clock, log: bench.log, mine: (nulls) => bench.node.mine(nulls) }, EPOCH_MS);
	ticker.resume();
	/** Advances the clock and waits for the tick. */
	const pass = async (ms: number): Promise<number> => {
		const next = new Promise<void>((resolve) => {
			const stop = bench.node.onHeads(() => {
				stop();
				resolve();
			});
		});
		clock.advance(ms);
		await next;
		// The timer of the next epoch is set when this one is done.
		while (clock.timers === 0) await new Promise((resolve) => setImmediate(resolve));
		return bench.height;
	};
	return { bench, clock, ticker, pass };
}

test('each epoch brings a tipset', async () => {
	const { clock, bench, pass } = await ticking();
	clock.advance(EPOCH_MS - 1);
	assert.equal(bench.height, 0);
	assert.equal(await pass(1), 1);
	assert.equal(await pass(EPOCH_MS), 2);
});

test('a late epoch does not delay later ones, and missed epochs are not caught up', async () => {
	const { pass } = await ticking();
	assert.equal(await pass(EPOCH_MS + 400), 1);
	assert.equal(await pass(EPOCH_MS - 400), 2);
	assert.equal(await pass(5 * EPOCH_MS), 3);
});

test('null rounds take an epoch each and skip heights', async () => {
	const { bench, clock, ticker, pass } = await ticking();
	ticker.skip(2);
	for (let i = 0; i < 2; i++) {
		clock.advance(EPOCH_MS);
		while (clock.timers === 0) await new Promise((resolve) => setImmediate(resolve));
		assert.equal(bench.height, 0);
	}
	assert.equal(await pass(EPOCH_MS), 3);
});

test('a paused chain mines nothing and resumes at the same height', async () => {
	const { bench, clock, ticker, pass } = await ticking();
	await pass(EPOCH_MS);
	await ticker.pause();
	assert.equal(clock.timers, 0);
	clock.advance(10 * EPOCH_MS);
	assert.equal(bench.height, 1);
	ticker.resume();
	ticker.resume();
	assert.equal(clock.timers, 1, 'resumed once');
	assert.equal(await pass(EPOCH_MS), 2);
});

test('a further block replaces a partial head at its height, in one head change', async () => {
	const { node } = new Bench();
	const changes: string[] = [];
	node.onHeads((events) => changes.push(events.map(({ type, node: { height } }) => `${type} ${height}`).join()));
	await node.minePartial(2);
	const partial = node.chain.head;
	assert.equal(node.wholeHead.height, 0);
	await node.mine(2);
	assert.deepEqual(changes, ['apply 3', 'revert 3,apply 3']);
	assert.notEqual(node.wholeHead.cid, partial.cid);
	assert.equal(node.wholeHead.parent, partial.parent);
});
