import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrowingSource } from '../../../../../src/node/proving/storage/growing-source.ts';
import { memoryLog } from '../../../../support/memory-log.ts';

function setUp(listPaths) {
	const closed = [];
	const log = memoryLog();
	const open = (paths) => ({
		holdings: async () => paths,
		generate: () => paths,
		close: async () => closed.push(paths.length),
	});
	return { source: new GrowingSource({ listPaths, open, log }, ['/a']), closed, log };
}

test('a new storage path is added, and the old worker first finishes its reads', async () => {
	const { source, closed } = setUp(async () => ['/b']);
	const reading = source.generate();
	await reading.next();
	await source.holdings();
	assert.deepEqual(await source.holdings(), ['/a', '/b']);
	assert.deepEqual(await Array.fromAsync(source.generate()), ['/a', '/b']);
	assert.deepEqual(closed, []);
	await reading.next();
	await source.holdings();
	assert.deepEqual(closed, [1]);
	await source.close();
	assert.deepEqual(closed, [1, 2]);
});

test('a listing that fails or hangs leaves the known paths in service', async (t) => {
	const hanging = t.mock.fn(() => Promise.withResolvers().promise);
	const failing = setUp(() => Promise.reject(new Error('unreadable')));
	for (const { source } of [failing, setUp(hanging)]) {
		for (let scan = 0; scan < 3; scan++) assert.deepEqual(await source.holdings(), ['/a']);
	}
	assert.deepEqual([failing.log.entries.length, hanging.mock.callCount()], [1, 1]);
});
