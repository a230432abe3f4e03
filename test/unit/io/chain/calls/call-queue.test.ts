import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CallQueue } from '../../../../../src/io/chain/calls/call-queue.ts';
import { rateLimited } from '../../../../../src/io/chain/rpc/errors.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const MINUTES = 10;

/** Makes one call after another, and returns the answers per minute. */
async function answersPerMinute(isRefused: (now: number) => boolean): Promise<number> {
	const clock = new ManualClock();
	const queue = new CallQueue(clock);
	let answers = 0;
	while (clock.now() < MINUTES * 60_000) {
		const turn = queue.turn({ method: 'ChainHead', mayWait: () => true }, new AbortController().signal);
		do clock.advance(10);
		while (clock.timers > 0);
		const endTurn = await turn;
		if (isRefused(clock.now())) {
			queue.noteFailure('ChainHead', rateLimited('ChainHead', 'HTTP 429'));
		} else {
			queue.noteAnswer('ChainHead');
			answers++;
		}
		endTurn();
	}
	return answers / MINUTES;
}

test('the queue settles near a limit of 100 calls a minute that counts refused calls', async () => {
	const times: number[] = [];
	const rate = await answersPerMinute((now) => {
		times.push(now);
		return times.filter((time) => time > now - 60_000).length > 100;
	});
	assert.ok(rate >= 75, `${rate}`);
});

test('a busy gateway that refuses every fifth call at any pace does not slow the queue to a crawl', async () => {
	let calls = 0;
	const rate = await answersPerMinute(() => ++calls % 5 === 0);
	assert.ok(rate >= 300, `${rate}`);
});
