import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FullNodeHealth } from '../../../../../src/io/chain/calls/health.ts';
import { timedOut } from '../../../../../src/io/chain/rpc/errors.ts';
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

test('short freezes degrade a full node, and it is unfit only if it hardly works between them', () => {
	assert.equal(afterFreezes(35_000, 205_000), 'degraded');
	assert.equal(afterFreezes(80_000, 30_000), 'degraded');
	assert.equal(afterFreezes(100_000, 30_000), 'unfit');
});
