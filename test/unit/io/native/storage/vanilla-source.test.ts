import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { VanillaRequest } from '../../../../../src/codec/mesh/vanilla.ts';
import { actorId, hex32, monoMs, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { SilenceWatch } from '../../../../../src/io/native/storage/silence-watch.ts';
import { NativeVanillaSource, VANILLA_SILENCE_MS } from '../../../../../src/io/native/storage/vanilla-source.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';
import { fakeManifest } from '../../../../support/work-items.ts';
import { fakeChild, WORKER } from '../fake-child.ts';

/** The silence timeout expires after 30 ms. */
const hasty: Clock = {
	...systemClock,
	now: () => monoMs(systemClock.now() * (VANILLA_SILENCE_MS / 30)),
	after: (ms, run) => systemClock.after((ms * 30) / VANILLA_SILENCE_MS, run),
};

const request: VanillaRequest = {
	proofType: 10,
	miner: actorId(1000),
	randomness: hex32(`${'5b'.repeat(31)}1b`),
	sectors: fakeManifest(1, 2),
};

function opened(t: TestContext, behaviour: string, clock: Clock, childClock = systemClock) {
	const { child } = fakeChild([process.execPath, WORKER, behaviour], childClock);
	const source = new NativeVanillaSource(child, clock);
	t.after(() => source.close());
	return { child, source };
}

test('a silent worker is killed and restarted, and its jobs fail', async (t) => {
	const { child, source } = opened(t, 'mute', hasty);
	await child.start();
	const { pid } = child;
	const waiting = [1, 2].map(() => Array.fromAsync(source.generate(request, new AbortController().signal)));
	for (const failed of await Promise.allSettled(waiting)) {
		assert.equal(failed.status, 'rejected');
		assert.equal(failed.reason.code, 'vanilla-unavailable');
		assert.equal(failed.reason.cause.code, 'native-stuck');
	}
	await until('another one runs', () => child.pid !== undefined && child.pid !== pid);
});

test('a scan may take minutes without the worker being killed', async (t) => {
	const clock = new ManualClock();
	const { child, source } = opened(t, 'mute', clock, clock);
	await child.start();
	const { pid } = child;
	const looked = assert.rejects(source.holdings(actorId(1000)), { code: 'vanilla-unavailable' });
	await until('the answer is waited for', () => clock.timers > 0);
	clock.advance(limits.nativeAnswerMs);
	assert.equal(clock.timers, 1, 'still waited for');
	assert.equal(child.pid, pid);
	clock.advance(limits.holdingsAnswerMs);
	await looked;
});

test('any reply resets the silence timeout, and only waiting jobs are notified', () => {
	const clock = new ManualClock();
	const watch = new SilenceWatch(clock, 100);
	const told: string[] = [];
	clock.advance(1_000);
	const [first] = ['first', 'second'].map((name) => watch.wait(() => told.push(name)));
	clock.advance(60);
	watch.recordActivity();
	clock.advance(60);
	assert.deepEqual(told, []);
	first?.();
	clock.advance(40);
	assert.deepEqual(told, ['second']);
	clock.advance(1_000);
	assert.deepEqual(told, ['second']);
});

test('a slow consumer does not get a finished worker killed', async (t) => {
	const clock = new ManualClock();
	const { child, source } = opened(t, 'sector-5-missing', clock);
	await child.start();
	const { pid } = child;
	const sectors = request.sectors.slice(0, 1).map((sector) => ({ ...sector, number: sectorNumber(5) }));
	const answers = source.generate({ ...request, sectors }, new AbortController().signal)[Symbol.asyncIterator]();
	assert.deepEqual((await answers.next()).value, { sector: 5, failure: 'missing', detail: 'no file' });
	// This round trip ensures that the `done` frame has arrived.
	await child.request({ type: 'ask' }, new Uint8Array(0));
	clock.advance(2 * VANILLA_SILENCE_MS);
	assert.deepEqual(await answers.next(), { done: true, value: undefined });
	assert.equal(child.pid, pid);
});
