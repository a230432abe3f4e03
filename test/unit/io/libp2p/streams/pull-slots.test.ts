/** Eviction of slow bulk readers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { nodeId } from '../../../../../src/domain/ids.ts';
import {
	BULK_SLOW_BYTES,
	BULK_SLOW_MS,
	PullSlots,
	type ServedPull,
} from '../../../../../src/io/libp2p/streams/pull-slots.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const SLOW_SECONDS = BULK_SLOW_MS / 1_000;

interface Begun {
	readonly abort: AbortController;
	readonly pull: Promise<ServedPull>;
}

/** Starts one pull per named member, in order. */
function setUp() {
	const clock = new ManualClock();
	const slots = new PullSlots(clock);
	const begin = (name: string): Begun => {
		const abort = new AbortController();
		const pull = slots.begin(nodeId(name), abort);
		// Mirrors StreamServer.
		abort.signal.addEventListener('abort', () => void pull.then(({ end }) => end()).catch(() => undefined));
		return { abort, pull };
	};
	/** The reader accepts one frame of this size per second. */
	const read = async (readers: readonly (readonly [begun: Begun, bytes: number])[], seconds: number): Promise<void> => {
		for (let second = 0; second < seconds; second++) {
			const frames = readers.map(async ([{ pull }, bytes]) => {
				const writing = Promise.withResolvers<void>();
				const taken = (await pull).taken(bytes, writing.promise);
				return { taken, finish: writing.resolve };
			});
			const begun = await Promise.all(frames);
			clock.advance(1_000);
			for (const { finish } of begun) finish();
			await Promise.all(begun.map(({ taken }) => taken));
		}
	};
	return { clock, begin, read };
}

const isLost = ({ abort }: Begun): boolean => abort.signal.aborted;

test('each waiting peer evicts the slowest reader, if it is below the minimum rate', async () => {
	const { begin, read } = setUp();
	const running = ['a', 'a', 'b', 'c'].map(begin) as [Begun, Begun, Begun, Begun];
	const [slow, slowest, slower, fast] = running;
	const rates = [
		[slow, BULK_SLOW_BYTES / 2],
		[slowest, 1],
		[slower, 2],
		[fast, 2 * BULK_SLOW_BYTES],
	] as const;
	await read(rates, 2 * SLOW_SECONDS);
	assert.ok(!running.some(isLost), 'nobody waits');
	const waiting = begin('d');
	await read(rates, 1);
	await waiting.pull;
	assert.deepEqual(running.map(isLost), [false, true, false, false]);
	assert.ok(isPosterError(slowest.abort.signal.reason, 'stream-slow'));
	const more = ['e', 'f', 'g'].map(begin);
	await read([rates[0], rates[2], rates[3]], 3);
	assert.deepEqual(running.map(isLost), [true, true, true, false]);
	for (const { abort } of more) abort.abort();
});

test('a reader gets a grace period that excludes disk time', async () => {
	const { clock, begin, read } = setUp();
	const running = ['a', 'a', 'b', 'b'].map(begin);
	const waiting = begin('c');
	const reading = running.map((each) => [each, 1] as const);
	await read(reading, SLOW_SECONDS - 1);
	clock.advance(10 * BULK_SLOW_MS);
	assert.ok(!running.some(isLost));
	await read(reading, 1);
	await waiting.pull;
	assert.equal(running.filter(isLost).length, 1);
});

test('no reader is evicted for a member that has as many pulls', async () => {
	const { begin, read } = setUp();
	const running = ['a', 'b', 'c', 'd'].map(begin);
	const waiting = begin('a');
	await read(
		running.map((each) => [each, 1] as const),
		2 * SLOW_SECONDS,
	);
	assert.ok(!running.some(isLost));
	waiting.abort.abort(new Error('over'));
	await assert.rejects(waiting.pull, /over/);
});
