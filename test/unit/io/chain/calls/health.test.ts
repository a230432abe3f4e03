import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FullNodeHealth } from '../../../../../src/io/chain/calls/health.ts';
import { badStatus, timedOut } from '../../../../../src/io/chain/rpc/errors.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

/** The state after five freezes. In each, one probe times out after 30 s, and the next one waits for its end. */
function afterFreezes(frozenMs: number, wellMs: number): string {
	const clock = new ManualClock();
	const health = new FullNodeHealth('http://lotus', clock);
	for (let i = 0; i < 5; i++) {
		clock.advance(wellMs + 30_000);
		health.noteFailure('ChainHead', timedOut('http://lotus', 'ChainHead', 30_000), 0);
		clock.advance(frozenMs - 30_000);
		health.noteAnswer('ChainHead', 5_000, undefined);
	}
	return health.status.state;
}

test('short freezes degrade a full node, and it is unfit only if they outlast the time between them', () => {
	assert.equal(afterFreezes(35_000, 205_000), 'degraded');
	assert.equal(afterFreezes(50_000, 51_000), 'degraded');
	assert.equal(afterFreezes(50_000, 49_000), 'unfit');
});

test('one outage leaves a flaky full node unfit if calls got through in it, and not if it was a restart', () => {
	const error = badStatus('http://lotus', { status: 502, type: '' });
	for (const [luckyAttempt, state] of [
		[10, 'unfit'],
		[20, 'degraded'],
	]) {
		const clock = new ManualClock();
		const health = new FullNodeHealth('http://lotus', clock);
		for (let i = 0; i < 3; i++) {
			clock.advance(30_000);
			health.noteAnswer('ChainHead', 0, error);
		}
		for (let attempt = 1; attempt <= 20; attempt++) {
			clock.advance(5_000);
			health.noteFailure('ChainHead', error, 0);
			if (attempt === luckyAttempt) health.noteAnswer('StateGetActor', 0, undefined);
		}
		health.noteAnswer('ChainHead', 0, undefined);
		assert.equal(health.status.state, state);
	}
});
