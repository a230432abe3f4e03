import assert from 'node:assert/strict';
import { test } from 'node:test';
import { monoMs, nodeId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { Membership } from '../../../../../src/io/libp2p/connections/membership.ts';
import { RequestPacer } from '../../../../../src/io/libp2p/limits/request-pacer.ts';
import { TokenBucket } from '../../../../../src/io/libp2p/limits/token-bucket.ts';
import { PULL_BYTES_PACE } from '../../../../../src/io/libp2p/streams/streams.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { systemClock } from '../../../../support/system-clock.ts';

const peer = nodeId('a');
/** 2,349 sectors of 43 bytes and a header. */
const PARTITION = 101_100;

test("requests for a hundred partitions are paced to stay within the holder's quota", async () => {
	let now = 0;
	const clock = {
		...systemClock,
		now: () => monoMs(now),
		sleep: async (ms: number): Promise<void> => {
			assert.ok(ms >= 1, 'time passes');
			now += ms;
		},
	};
	const membership = new Membership(clock, memoryMetrics());
	membership.replace([peer]);
	const pace = new RequestPacer(clock, membership, PULL_BYTES_PACE);
	const quota = new TokenBucket(clock, limits.quotas['pull-bytes']);
	for (let i = 0; i < 100; i++) {
		await pace.turn(peer, PARTITION, AbortSignal.abort());
		assert.ok(quota.take(PARTITION), `partition ${i} at ${now} ms`);
		if (i === 6) assert.equal(now, 0, 'the first ones do not wait');
	}
	assert.ok(now < 100 * 3_000, `${now} ms`);
});

test('an aborted wait rejects with the abort reason', async () => {
	const membership = new Membership(systemClock, memoryMetrics());
	membership.replace([peer]);
	const pace = new RequestPacer(systemClock, membership, PULL_BYTES_PACE);
	await pace.turn(peer, PULL_BYTES_PACE.burst, AbortSignal.abort());
	const reason = new Error('given up');
	await assert.rejects(pace.turn(peer, PULL_BYTES_PACE.burst, AbortSignal.abort(reason)), reason);
});
